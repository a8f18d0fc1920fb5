import { expect } from 'chai';
import { RedisLock } from '../../../lib';
import { closeAndRelease } from '../../support/closeAndRelease';
import { GUARD_MS, useVirtualMasters } from '../../support/virtualMasters';
import { rejectionOf } from '../../support/waiting';

for (const isInMemory of [false, true]) {
  describe(`A call that waits long for several keys ${isInMemory ? 'in memory' : 'on three masters'}`, () => {
    const masters = useVirtualMasters();
    let holder: RedisLock;
    let waiter: RedisLock;

    beforeEach(async () => {
      const open = async (): Promise<RedisLock> => (isInMemory ? new RedisLock('memory://several') : masters.open());
      [holder, waiter] = [await open(), await open()];
      await masters.run(holder.open());
      await masters.run(holder.acquireLock(null, 'b', GUARD_MS));
    });
    const closeBoth = (): Promise<unknown> => masters.run(Promise.all([holder, waiter].map(closeAndRelease)));

    it('backs off, because it will be notified', async () => {
      const error = await masters.run(rejectionOf(waiter.mutex(['a', 'b'], { timeout: 5_000 }).acquire()), GUARD_MS);
      await closeBoth();

      expect(Number((error as { details: { attempts: string } }).details.attempts)).to.be.below(10);
    });

    it('queues for the next key as soon as the first one expires', async () => {
      await masters.run(holder.acquireLock(null, 'a', 6_500));
      const acquired = waiter.mutex(['a', 'b'], { timeout: 2 * GUARD_MS }).acquire();
      await masters.advance(6_800);
      await masters.run(holder.releaseLock(null, 'b'));
      const freeMs = performance.now();
      await masters.run(acquired, GUARD_MS);
      const delayMs = performance.now() - freeMs;
      await closeBoth();

      expect(delayMs).to.be.below(50);
    });
  });
}
