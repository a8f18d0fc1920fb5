import { expect } from 'chai';
import { spy, stub } from 'sinon';
import { AcquireLoop } from '../../../../lib/acquire/AcquireLoop';
import type { AcquireSession } from '../../../../lib/acquire/AcquireSession';
import { buildAcquireRequest } from '../../../../lib/api/arguments/acquireRequest';
import { LONG } from '../../../support/until';
import { stubSession } from '../stubSession';

describe('A call after timeouts', () => {
  function call(session: AcquireSession, options: { readonly timeout?: number }): Promise<unknown> {
    const request = buildAcquireRequest(null, ['key'], LONG, options, { maxTtlMs: LONG });
    return Promise.allSettled([new AcquireLoop(session, request).tryAcquire()]);
  }

  it('bypasses the throttle only if it makes a single attempt', async () => {
    const session = stubSession(async () => ({ kind: 'taken', masterVotes: [] }));
    stub(session.throttle, 'isActive').get(() => true);
    const run = spy(session.throttle, 'run');

    await call(session, { timeout: 0 });
    expect(run.called).to.equal(false);
    await call(session, { timeout: 1 });
    expect(run.called).to.equal(true);
  });

  for (const [kind, hasSeenOverload, leaves] of [
    ['no-quorum', true, false],
    ['no-quorum', false, true],
    ['taken', true, true],
  ] as const) {
    const situation = `"${kind}" ${hasSeenOverload ? 'in' : 'without'} an overload`;
    it(`${leaves ? 'asks' : 'does not ask'} to leave the wait queues after ${situation}`, async () => {
      const session = stubSession(async () => ({ kind, masterVotes: [] }));
      stub(session.throttle, 'hasSeenOverload').get(() => hasSeenOverload);
      const leaveWaitQueues = spy(session.masterSet.rounds, 'leaveWaitQueues');

      await call(session, {});
      expect(leaveWaitQueues.called).to.equal(leaves);
    });
  }
});
