/** The synchronous callback of another call can block the event loop between a grant and the start of its work. */
import { expect } from 'chai';
import { type SinonSpy, spy } from 'sinon';
import { campaign, oncePer, RedisLock, resetMemoryLocks, singleFlight } from '../../../lib';
import { GUARD_MS, useVirtualMasters } from '../../support/virtualMasters';
import { rejectionOf } from '../../support/waiting';

const TTL_MS = 2_000;

for (const isInMemory of [false, true]) {
  describe(`If a lease ${isInMemory ? 'in memory' : 'on three masters'} expires before its work has started,`, () => {
    const masters = useVirtualMasters();
    let lock: RedisLock;
    let work: SinonSpy<[], string>;
    /** How many more grants pass before the one after which the process is blocked. */
    let grantsToSkip: number;

    beforeEach(async () => {
      [work, grantsToSkip] = [spy(() => 'done'), 0];
      const increment = (name: string, count: number): void => {
        if (name !== 'redlock.acquired' || count === 0) return;
        if (grantsToSkip === 0) masters.blockProcess(TTL_MS);
        grantsToSkip -= 1;
      };
      const options = { ttl: TTL_MS, counters: { increment }, logger: { warn(): void {} } };
      lock = isInMemory ? new RedisLock('memory://expired', options) : await masters.open(options);
      await masters.run(lock.open());
    });
    const run = <T>(call: Promise<T>): Promise<T> => masters.run(call, GUARD_MS);
    const test = (title: string, body: () => Promise<void>): unknown =>
      it(title, () => body().finally(() => run(lock.close()).then(resetMemoryLocks)));

    for (const [name, call] of Object.entries({
      'a mutex': () => lock.mutex('key').withLock(work),
      'a semaphore': () => lock.semaphore('key', 2).withLock(work),
      'withLock with a context': () => lock.withLock('123', 'key', TTL_MS, work),
    })) {
      test(`${name} throws LOCK_LOST with the status 500, and starts no callback`, async () => {
        expect(await run(rejectionOf(call()))).to.include({ code: 'LOCK_LOST', status: 500 });
        expect(work.callCount).to.equal(0);
      });
    }

    for (const [moment, skipped] of [
      ['its grant', 0],
      ['the grant of its run marker', 1],
    ] as const) {
      test(`oncePer throws LOCK_LOST after ${moment}, and leaves the period unused`, async () => {
        grantsToSkip = skipped;
        const job = (): Promise<unknown> => oncePer(lock.mutex('key'), GUARD_MS, work);

        expect(await run(rejectionOf(job()))).to.include({ code: 'LOCK_LOST' });
        expect(work.callCount).to.equal(0);
        await masters.advance(100);
        expect(await run(job())).to.equal('done');
      });
    }

    test('a campaign leads after the next election', async () => {
      const stop = new AbortController();
      await run(campaign(lock.mutex('key'), () => stop.abort(), stop.signal));

      expect(grantsToSkip).to.equal(-2);
    });

    test('a flight computes under a new lock', async () => {
      const compute = (signal: AbortSignal): string => (signal.aborted ? 'unprotected' : 'protected');

      expect(await run(singleFlight(lock)('key', { get: () => null, compute }))).to.equal('protected');
    });
  });
}
