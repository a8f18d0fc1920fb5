/**
 * After a burst of calls, many permits are held on only two of three masters. Each master then suggests the permits
 * that it lacks, and those must neither hide a free permit nor be taken for one.
 */
import { expect } from 'chai';
import type { RedisLock } from '../../../lib';
import { FREE_PERMIT_HINT_MS, MAX_PERMITS_WITHOUT_HINTS } from '../../../lib/protocol/constants';
import { permitKey, semaphoreOf } from '../../../lib/protocol/lockKinds';
import { tokenFactory } from '../../../lib/protocol/token';
import { useVirtualMasters } from '../../support/virtualMasters';

const TRIALS = 20;
/** Any further permits are held on all masters. */
const PARTIAL_COUNT = 12;

describe('A semaphore whose held permits are missing on different masters', () => {
  const masters = useVirtualMasters();

  async function openWithHolders(heldCount: number, permitCount: number): Promise<RedisLock> {
    const lock = await masters.open();
    for (let permit = 1; permit <= heldCount; permit += 1) {
      const token = tokenFactory('worker')(semaphoreOf(permitCount));
      const servers = masters.all.filter((_, index) => permit > PARTIAL_COUNT || index !== permit % 3);
      for (const { keyspace } of servers) keyspace.set(permitKey('pool', permit), token, Number.MAX_SAFE_INTEGER);
    }
    return lock;
  }

  // With a master down, each such permit causes a split vote, so an attempt has time for only a few of them.
  for (const [downCount, permitCount] of [
    [0, 12],
    [0, MAX_PERMITS_WITHOUT_HINTS + 10],
    [1, 4],
  ] as const) {
    it(`grants the only free one of ${permitCount} permits to every single attempt, while ${downCount} masters are down`, async () => {
      const lock = await openWithHolders(permitCount - 1, permitCount);
      for (const server of masters.all.slice(0, downCount)) server.crash();
      await masters.advance(100);

      for (let trial = 0; trial < TRIALS; trial += 1) {
        const lease = await masters.run(lock.semaphore('pool', permitCount).tryAcquire());
        expect(lease, `trial ${trial}`).not.to.equal(null);
        await masters.run(Promise.resolve(lease?.release()));
        // Otherwise the hint at the released permit would lead the next trial straight to it.
        await masters.advance(2 * FREE_PERMIT_HINT_MS);
      }
    });
  }

  it('names a holder in its timeout if it is full', async () => {
    const lock = await openWithHolders(12, 12);

    const message = await masters.run(lock.semaphore('pool', 12).acquire({ timeout: 0 }).catch(String));

    expect(message).to.contain('whose 12 permits all seem to be held, one of them by worker');
  });
});
