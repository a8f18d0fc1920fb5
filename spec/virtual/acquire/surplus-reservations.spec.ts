/**
 * A permit that is reserved for a caller that will not ask for it splits the votes of other callers. While a master is
 * down or far away, no third vote decides those, so a busy semaphore would serve only a part of its calls.
 */
import { expect } from 'chai';
import type { Lease, RedisLock } from '../../../lib';
import { QUEUE_PREFIX, RESERVATION_MS, RESERVED_PREFIX } from '../../../lib/protocol/constants';
import { permitKey } from '../../../lib/protocol/lockKinds';
import type { SimulatedServer } from '../../simulation/server/SimulatedServer';
import { GUARD_MS, hasKey, useVirtualMasters } from '../../support/virtualMasters';
import { inBackground } from '../../support/waiting';

const OPTIONS = { ttl: GUARD_MS, timeout: GUARD_MS, autoRenew: false } as const;

describe('A semaphore while one of three masters is down', () => {
  const masters = useVirtualMasters();

  function reservedPermits({ keyspace }: SimulatedServer): readonly string[] {
    return keyspace.keys().filter((key) => {
      const value = keyspace.get(key)?.value;
      return typeof value === 'string' && value.startsWith(RESERVED_PREFIX);
    });
  }

  it('does not queue a caller that goes on to a suggested permit after a split vote', async () => {
    const permits = 20;
    const [host, rival] = [await masters.open(), await masters.open()];
    // A host joins the wait queues only once it has found a lock busy.
    await masters.run(rival.mutex('busy', { ttl: RESERVATION_MS, autoRenew: false }).acquire());
    await masters.run(host.mutex('busy', OPTIONS).acquire());
    const [first, second, third] = masters.all;
    third.crash();

    for (const name of ['mail', 'partner', 'reports']) {
      // The attempts of other hosts have won all permits but the last on the second master, and have the lowest id.
      for (let permit = 1; permit < permits; permit += 1) second.keyspace.set(permitKey(name, permit), '00000000');
      let [wasQueued, hasEnded] = [false, false];
      const acquiring = host.semaphore(name, permits, OPTIONS).acquire();
      void inBackground(acquiring.finally(() => (hasEnded = true)));
      await masters.advanceUntil(() => {
        wasQueued ||= [first, second].some((server) => hasKey(server, QUEUE_PREFIX + name));
        return hasEnded;
      });

      expect((await acquiring).permit).to.equal(permits);
      expect(wasQueued, `${name} had a wait queue`).to.equal(false);
    }
  });

  it('passes on the permit that one master has reserved in vain, although other local calls wait', async () => {
    const permits = 8;
    const host = await masters.open();
    // Each holder has its own connections, so the masters see the releases in different orders.
    const holders: RedisLock[] = [];
    while (holders.length < permits) holders.push(await masters.open());
    const [first, second, third] = masters.all;
    third.crash();

    for (let turn = 0; turn < 10; turn += 1) {
      const acquireOn = (lock: RedisLock): Promise<Lease> => lock.semaphore(`pool ${turn}`, permits, OPTIONS).acquire();
      const leases: Lease[] = [];
      for (const holder of holders) leases.push(await masters.run(acquireOn(holder)));
      const calls = [acquireOn(host), acquireOn(host), acquireOn(host)];
      await masters.advance(RESERVATION_MS / 2);

      for (const lease of leases) void lease.release();
      await masters.run(Promise.all(calls.slice(0, 2)));

      expect([first, second].flatMap(reservedPermits)).to.deep.equal([]);
      await masters.run(Promise.all(calls));
    }
  });
});
