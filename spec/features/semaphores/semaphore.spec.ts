import { expect } from 'chai';
import type { RedisLock } from '../../../lib';
import { LONG, useLocks, useMasters } from '../../support/locks';

const TTL_MS = LONG;
const PERMITS = 3;
const CLIENTS = 8;
const ROUNDS = 20;

for (const size of [1, 3, 5]) {
  describe(`A semaphore on ${size} masters`, () => {
    const masters = useMasters(size);
    const locks = useLocks();
    const open = locks.opener(masters);

    it('has as many holders as permits, and never more', async () => {
      const clients = await Promise.all(Array.from({ length: CLIENTS }, open));
      let [holders, maxHolders, grants] = [0, 0, 0];
      const callback = async (client: RedisLock): Promise<void> => {
        for (let round = 0; round < ROUNDS; round += 1) {
          const lease = await client.acquireLease(null, 'reports', TTL_MS, { places: PERMITS, timeout: TTL_MS });
          holders += 1;
          maxHolders = Math.max(maxHolders, holders);
          await new Promise((resolve) => setTimeout(resolve, 2));
          holders -= 1;
          grants += 1;
          await lease.release();
        }
      };
      await Promise.all(clients.map(callback));

      expect({ maxHolders, grants }).to.eql({ maxHolders: PERMITS, grants: CLIENTS * ROUNDS });
    });
  });
}
