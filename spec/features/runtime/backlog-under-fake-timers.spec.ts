/** An application's test may fake the timers and leave the clock alone, or never advance them. */
import { expect } from 'chai';
import { useFakeTimers } from 'sinon';
import { MAX_CONCURRENT_ROUNDS } from '../../../lib/quorum/limits/RoundLimiter';
import { codeOf } from '../../support/codeOf';
import { nextTick, TIMERS } from '../../support/fakeTimers';
import { useLocks, useMasters } from '../../support/locks';
import { until } from '../../support/until';

const CALL_COUNT = MAX_CONCURRENT_ROUNDS + 50;
const TIMEOUT_MS = 30_000;

describe('A backlog of calls in an outage, under fake timers,', () => {
  const masters = useMasters(1);
  const open = useLocks().opener(masters, { logger: { warn(): void {} } });

  /** Returns the codes of the calls that have ended once the timers have been advanced by this much. */
  async function codesAfter(advancedMs: number, timeout: number): Promise<readonly unknown[]> {
    const lock = await open();
    await masters[0]?.kill();
    await until(() => lock.getStatus().masters[0]?.lastError?.includes('ECONNREFUSED') === true, 'the master is down');
    const clock = useFakeTimers({ toFake: [...TIMERS] });
    try {
      const codes: unknown[] = [];
      for (let index = 0; index < CALL_COUNT; index += 1)
        void codeOf(lock.mutex(`order/${index}`).acquire({ timeout })).then((code) => codes.push(code));
      if (advancedMs > 0) await clock.tickAsync(advancedMs);
      await nextTick();
      return [...codes];
    } finally {
      clock.restore();
    }
  }

  it('ends its single attempts although the timers stand still', async () => {
    expect(await codesAfter(0, 0)).to.eql(Array(CALL_COUNT).fill('NO_QUORUM'));
  });

  it('ends at its timeout although the clock has not moved', async () => {
    expect(await codesAfter(2 * TIMEOUT_MS, TIMEOUT_MS)).to.eql(Array(CALL_COUNT).fill('NO_QUORUM'));
  });
});
