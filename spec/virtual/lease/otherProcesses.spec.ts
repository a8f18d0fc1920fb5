import { expect } from 'chai';
import { Redis } from 'ioredis';
import { closeSharedLocks } from '../../../lib/compat/sharedLocks';
import Redlock, { Lock } from '../../../lib/redlock';
import { GUARD_MS, hasKey, SETTLING_MS, useVirtualMasters } from '../../support/virtualMasters';

describe('A lock that another process acts on', () => {
  const masters = useVirtualMasters();
  const holders = (): readonly boolean[] => masters.all.map((server) => hasKey(server, 'key'));

  /** Lets the holder's extension overtake a forced release on the first two masters. Returns which masters end up with the lock. */
  async function extendDuringForcedRelease(isOnLastMaster: boolean): Promise<readonly boolean[]> {
    const [holder, operator] = [await masters.open(), await masters.open()];
    const lease = await masters.run(holder.acquireLease(null, 'key', GUARD_MS, { autoRenew: false }));
    await masters.advanceUntil(() => !holders().includes(false));
    if (!isOnLastMaster) masters.all[2].keyspace.delete('key');
    const unreached = masters.all.slice(0, 2).map(({ keyspace }) => ({ keyspace, data: keyspace.snapshot() }));
    await masters.run(operator.forceRelease('key'));
    await masters.advanceUntil(() => !holders().includes(true));
    for (const { keyspace, data } of unreached) keyspace.restore(data);
    await masters.run(lease.extend(GUARD_MS));
    await masters.advance(SETTLING_MS);
    return holders();
  }

  it('is not repaired on a master where it was released by force', async () => {
    expect(await extendDuringForcedRelease(true)).to.eql([true, true, false]);
  });

  it('is not repaired on a master where the forced release found nothing to delete', async () => {
    expect(await extendDuringForcedRelease(false)).to.eql([true, true, false]);
  });

  it('stays when the lease of the drop-in class expires, because it may have been extended by its value', async () => {
    const newRedlock = (): Redlock =>
      new Redlock(['m0', 'm1', 'm2'].map((host) => new Redis({ host, lazyConnect: true })));
    const [first, second] = [newRedlock(), newRedlock()];
    try {
      const acquired = await masters.run(first.acquire(['key'], GUARD_MS));
      // A master misses this shortening, so an ordinary lease would release the lock when it expires.
      masters.all[2].crash();
      const { resources, value, expiration } = await masters.run(acquired.extend(SETTLING_MS));
      await masters.run(new Lock(second, resources, value, [], expiration).extend(GUARD_MS));
      await masters.advance(2 * SETTLING_MS);

      expect(holders().slice(0, 2)).to.eql([true, true]);
    } finally {
      await masters.run(Promise.all([first, second].map(({ clients }) => closeSharedLocks(clients))));
    }
  });
});
