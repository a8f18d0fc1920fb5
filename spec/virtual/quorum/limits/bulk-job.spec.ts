/** The calls of a bulk job must leave their process the time to reconnect, and must end at a drain. */
import { expect } from 'chai';
import { createSandbox } from 'sinon';
import type { Lease, RedisLock } from '../../../../lib';
import { CallBudget } from '../../../../lib/acquire/retries/CallBudget';
import { MAX_CONCURRENT_ROUNDS } from '../../../../lib/quorum/limits/RoundLimiter';
import { codeOf } from '../../../support/codeOf';
import { useVirtualMasters } from '../../../support/virtualMasters';

const CALL_COUNT = 3 * MAX_CONCURRENT_ROUNDS;
const TIMEOUT_MS = 60_000;

describe('A bulk job', () => {
  const masters = useVirtualMasters();
  const sandbox = createSandbox();
  afterEach(() => sandbox.restore());
  let lock: RedisLock;
  let attempts: number;
  let codes: unknown[];
  let onAttempt: () => void;

  beforeEach(async () => {
    [attempts, codes, onAttempt] = [0, [], () => {}];
    masters.setRoundTrips(40, 40, 40);
    lock = await openCounting();
  });

  function openCounting(options: object = {}): Promise<RedisLock> {
    const incrementOne = (name: string): void => {
      if (name !== 'redlock.attempted') return;
      attempts += 1;
      onAttempt();
    };
    return masters.open({ counters: { incrementOne }, logger: { warn(): void {} }, ...options });
  }

  function startJob(): void {
    for (let index = 0; index < CALL_COUNT; index += 1) {
      const call = lock.mutex(`order/${index}`, { timeout: TIMEOUT_MS }).withLock(() => {});
      void codeOf(call).then((code) => codes.push(code));
    }
  }

  /** The masters return one after another. */
  function hang(...durationsMs: readonly number[]): void {
    for (const [index, ms] of durationsMs.entries()) masters.at(index).hang(ms);
  }

  /** Keeps the throttle active, with a limit that lets few calls through. */
  async function startThrottledJob(): Promise<void> {
    hang(3_000, 3_000, 3_000);
    startJob();
    await masters.advance(1_500);
    void codeOf(lock.mutex('later').acquire({ timeout: 0 }));
    await masters.advanceUntil(() => codes.length > 0, TIMEOUT_MS);
  }

  it('does not fail all of its attempts in one turn of the event loop', async () => {
    masters.disguiseTimers();
    let [inThisTurn, mostInOneTurn] = [0, 0];
    onAttempt = () => {
      if (inThisTurn === 0) setImmediate(() => (inThisTurn = 0));
      inThisTurn += 1;
      mostInOneTurn = Math.max(mostInOneTurn, inThisTurn);
    };
    hang(3_000, 3_000, 3_000);
    startJob();
    await masters.advanceUntil(() => attempts >= CALL_COUNT);

    expect(mostInOneTurn).to.be.below(CALL_COUNT / 2);
  });

  it('sleeps while only one master is back, and is served when the second returns', async () => {
    await masters.run(lock.mutex('busy').withLock(() => {}));
    hang(4_000, 8_000, 8_000);
    startJob();
    await masters.advance(3_900);
    const earlier = attempts;
    await masters.advance(4_000);

    expect(lock.getStatus().masters.map(({ state }) => state === 'ready')).to.eql([true, false, false]);
    expect(attempts).to.equal(earlier);
    await masters.advanceUntil(() => codes.length === CALL_COUNT, 10_000);
    expect(new Set(codes)).to.eql(new Set([undefined]));
  });

  for (const [count, sendsRetries] of [
    [MAX_CONCURRENT_ROUNDS, true],
    [MAX_CONCURRENT_ROUNDS + 1, false],
  ] as const) {
    it(`of ${count} calls ${sendsRetries ? 'sends' : 'only counts'} its limited retries in an outage`, async () => {
      const counting = await openCounting({ retries: 20, retry_jitter: 0 });
      for (const server of masters.all) server.crash();
      await masters.advance(1_000);
      const startedMs = performance.now();
      const calls = Array.from({ length: count }, (_, index) => codeOf(counting.mutex(`order/${index}`).acquire()));

      expect(new Set(await masters.run(Promise.all(calls)))).to.eql(new Set(['NO_QUORUM']));
      expect(performance.now() - startedMs).to.be.within(2_000, 2_100);
      expect(Math.round(attempts / count)).to.equal(sendsRetries ? 21 : 3);
    });
  }

  it('sends all of its retries for keys that another process holds', async () => {
    const keys = Array.from({ length: MAX_CONCURRENT_ROUNDS + 1 }, (_, index) => `order/${index}`);
    await masters.run((await masters.open()).mutex(keys).acquire());
    const counting = await openCounting({ retries: 10 });
    await masters.run(Promise.all(keys.map((key) => codeOf(counting.mutex(key).acquire()))));

    expect(attempts).to.be.at.least(10 * keys.length);
  });

  it('ends at its outage_timeout, however many retries it has left', async () => {
    const limited = await openCounting({ outage_timeout: 1_000, retries: 100_000 });
    for (const server of masters.all) server.crash();
    const calls = Array.from({ length: CALL_COUNT / 2 }, (_, index) => codeOf(limited.mutex(`${index}`).acquire()));
    // A loop that never sleeps would hang the test. Each skipped retry reports a backlog.
    const onBacklog = sandbox.stub(CallBudget.prototype, 'onBacklog').callsFake(() => {
      if (onBacklog.callCount > 20 * calls.length) throw new Error('The calls skip retries without sleeping');
    });

    expect(new Set(await masters.run(Promise.all(calls)))).to.eql(new Set(['NO_QUORUM']));
  });

  for (const [place, start] of [
    ['for capacity', async (): Promise<void> => startJob()],
    ['after a hang', startThrottledJob],
  ] as const) {
    it(`stops waiting ${place} at a drain, which still serves a holder's call`, async () => {
      const holder: Lease = await masters.run(lock.mutex('holder').acquire({ ttl: TIMEOUT_MS / 2 }));
      await start();
      const timeout = place === 'for capacity' ? 0 : TIMEOUT_MS;
      const nested = lock.mutex('nested', { within: holder, timeout }).withLock(() => 'served');
      await masters.advance(0);
      const waitingCount = CALL_COUNT - codes.length;
      const closed = lock.close({ drain: TIMEOUT_MS });
      await masters.advance(0);

      expect(waitingCount).to.be.above(2 * MAX_CONCURRENT_ROUNDS);
      expect(CALL_COUNT - codes.length, 'the calls that have not ended').to.be.at.most(MAX_CONCURRENT_ROUNDS);
      expect(await masters.run(nested)).to.equal('served');
      await masters.run(Promise.all([holder.release(), closed]));
    });
  }
});
