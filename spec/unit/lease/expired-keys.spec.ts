/** What a service keeps in memory of the locks that it leaves to expire. */
import { expect } from 'chai';
import { type SinonFakeTimers, useFakeTimers } from 'sinon';
import { Context, RedisLock, resetMemoryLocks } from '../../../lib';
import { MAX_EXPIRED_LOCKS } from '../../../lib/lease/KeyBindings';
import { collectGarbage } from '../../support/collectGarbage';

const TTL_MS = 1_000;

/** The registry of leases is swept when it has this many, so up to as many expired ones can still be in it. */
const SWEEP_SIZE = 1_024;

describe('A service that leaves a new key to expire for each request', () => {
  let clock: SinonFakeTimers;
  let lock: RedisLock;
  beforeEach(async () => {
    clock = useFakeTimers({ now: Date.now(), toFake: ['Date', 'performance'] });
    lock = new RedisLock('memory://expired-keys', { logger: { warn() {} } });
    await lock.open();
  });
  afterEach(async () => {
    clock.tick(TTL_MS);
    await lock.close();
    clock.restore();
    resetMemoryLocks();
  });

  it('retains no more requests after ten times as many keys as the overrun rule remembers', async () => {
    const requests: WeakRef<Context>[] = [];
    async function retainedAfter(keyCount: number): Promise<number> {
      while (requests.length < keyCount) {
        const context = new Context();
        await lock.acquireLock(context, `mail/${requests.push(new WeakRef(context))}`, TTL_MS);
        if (requests.length % 100 === 0) clock.tick(TTL_MS);
      }
      await new Promise(setImmediate);
      collectGarbage();
      return requests.filter((request) => request.deref() !== undefined).length;
    }

    for (const factor of [3, 10]) {
      const retained = await retainedAfter(factor * MAX_EXPIRED_LOCKS);
      expect(retained).to.be.within(MAX_EXPIRED_LOCKS, MAX_EXPIRED_LOCKS + SWEEP_SIZE);
    }
  });
});
