import { expect } from 'chai';
import sinon from 'sinon';
import { RedisLock } from '../../../../lib';
import { Rounds } from '../../../../lib/quorum/Rounds';
import { GUARD_MS, useVirtualMasters } from '../../../support/virtualMasters';
import { NO_POLLING } from '../../../support/waiting';

const PATIENT = { ttl: GUARD_MS, timeout: GUARD_MS };

/** Enough for a call to join the wait queue on every master. */
const ARRIVAL_GAP_MS = 200;

for (const target of [1, 3, 5, 'memory://turns'] as const) {
  describe(`The waiters of several instances, on ${typeof target === 'number' ? `${target} masters` : target}`, () => {
    const inMemory: RedisLock[] = [];
    // This hook needs the virtual time, so it is registered before the one that ends it.
    afterEach(async () => {
      sinon.restore();
      await masters.run(Promise.all(inMemory.splice(0).map((lock) => lock.close())));
    });
    const masters = useVirtualMasters();

    async function open(options: object = {}): Promise<RedisLock> {
      if (typeof target === 'number') return masters.open(options, target);
      const lock = new RedisLock(target, options);
      inMemory.push(lock);
      return lock;
    }

    it('are woken in the order of arrival, and need one attempt each', async () => {
      const held = await masters.run((await open()).mutex('key', PATIENT).acquire());
      const served: number[] = [];
      const visits: Promise<unknown>[] = [];
      for (const index of [0, 1, 2, 3]) {
        visits.push((await open(NO_POLLING)).mutex('key', PATIENT).withLock(() => served.push(index)));
        await masters.advance(ARRIVAL_GAP_MS);
      }
      const attempts = sinon.spy(Rounds.prototype, 'acquire');
      await masters.run(Promise.all([held.release(), ...visits]));

      expect(served).to.eql([0, 1, 2, 3]);
      expect(attempts.callCount).to.equal(visits.length);
    });

    it('serve a writer before a reader that arrives after it', async () => {
      const reading = await masters.run((await open()).readWriteLock('key', PATIENT).read.acquire());
      const served: string[] = [];
      const visits: Promise<unknown>[] = [];
      for (const side of ['write', 'read'] as const) {
        visits.push((await open()).readWriteLock('key', PATIENT)[side].withLock(() => served.push(side)));
        await masters.advance(ARRIVAL_GAP_MS);
      }
      await masters.run(Promise.all([reading.release(), ...visits]));

      expect(served).to.eql(['write', 'read']);
    });
  });
}
