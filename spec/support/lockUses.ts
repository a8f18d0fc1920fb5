/** One short use of each kind of lock, to find out whether a server supports them all. */
import assert from 'node:assert/strict';
import { oncePer, type Lease, type RedisLock } from '../../lib';

/** Takes two open instances on the same masters, and rejects if the use does not work. */
export type LockUse = (first: RedisLock, second: RedisLock) => Promise<void>;

async function releaseAll(leases: readonly (Lease | null)[]): Promise<void> {
  for (const lease of leases) assert.equal((await lease?.release())?.kind, 'released');
}

export const LOCK_USES = {
  async mutex(first, second) {
    const lease = await first.mutex('orders/17').acquire();
    assert.equal(await second.mutex('orders/17').tryAcquire(), null);
    await lease.extend(20_000);
    await releaseAll([lease]);
    await releaseAll([await second.mutex('orders/17').acquire()]);
  },

  async semaphore(first, second) {
    const leases = [];
    for (const lock of [first, second, first, second, first]) leases.push(await lock.semaphore('jobs', 5).acquire());
    assert.equal(await second.semaphore('jobs', 5).tryAcquire(), null);
    await releaseAll(leases);
  },

  async permitsAndInspection(first, second) {
    const [mutex, pool] = [second.mutex('pool'), second.semaphore('pool', 2)];
    assert.deepEqual((await pool.inspect()).permits, { total: 2, free: 2 });
    const leases = [await first.semaphore('pool', 2).acquire(), await pool.acquire()];
    assert.deepEqual(leases.map(({ permit }) => permit).sort(), [1, 2]);
    for (const { permits } of [await pool.inspect(), await second.inspect('pool')]) {
      assert.deepEqual(permits, { total: 2, free: 0 });
    }
    assert.equal((await mutex.inspect()).isHeld, false);
    leases.push(await first.mutex('pool').acquire());
    assert.equal((await mutex.inspect()).isHeld, true);
    await releaseAll(leases);
  },

  /** There are enough readers for their list to get an index. */
  async readers(first, second) {
    const leases = [];
    for (let count = 0; count < 40; count++) leases.push(await first.readWriteLock('prices').read.acquire());
    assert.equal(await second.readWriteLock('prices').write.tryAcquire(), null);
    await releaseAll(leases);
    await releaseAll([await second.readWriteLock('prices').write.acquire()]);
  },

  async fencing(first, second) {
    let previous = 0;
    for (const lock of [first, second, first]) {
      const token = await lock.mutex('ledger', { fencing: true }).withLock((lease) => lease.fencingToken);
      assert.ok(token > previous, 'the fencing token increases');
      previous = token;
    }
  },

  async oncePer(first, second) {
    let runs = 0;
    for (const lock of [first, second]) await oncePer(lock.mutex('nightly'), 30_000, () => runs++);
    assert.equal(runs, 1);
  },

  async severalKeys(first, second) {
    const lease = await first.mutex(['accounts/ann', 'accounts/bob']).acquire();
    assert.equal(await second.mutex('accounts/bob').tryAcquire(), null);
    await releaseAll([lease]);
  },

  async list(first) {
    const leases = await Promise.all(['a', 'b', 'c', 'd'].map((name) => first.mutex(`listed/${name}`).acquire()));
    assert.equal((await first.list({ pattern: 'listed/*' })).length, 4);
    await releaseAll(leases);
  },
} satisfies Readonly<Record<string, LockUse>>;
