import { expect } from 'chai';
import type { RedisLock } from '../../../lib';
import type { Master } from '../../support/Master';
import { until } from '../../support/until';
import { existsOnNone, LONG, useLocks, useMasters } from '../../support/locks';
import {
  acquireEverywhere,
  inBackground,
  NO_POLLING,
  rejectionOf,
  promptly,
  untilWaiting,
  waitersOn,
} from '../../support/waiting';

class Cancelled extends Error {}

for (const size of [1, 3]) {
  describe(`An acquire that its caller cancels, on ${size} masters`, () => {
    const locks = useLocks();
    const masters = useMasters(size);
    let lock: RedisLock;
    let controller: AbortController;
    const reason = new Cancelled('by the caller');

    beforeEach(async () => {
      lock = await open();
      controller = new AbortController();
    });

    const open = locks.opener(masters, NO_POLLING);
    const acquire = (signal?: AbortSignal, timeout?: number): Promise<void> =>
      lock.acquireLock('123', 'key', LONG, timeout, signal);
    const master = (): Master => masters[0] ?? expect.fail('no master');
    const isFree = (): Promise<boolean> => existsOnNone(masters, 'key');

    it("rejects with the signal's reason anywhere in the local queue, and the other callers keep waiting", async () => {
      await acquire();
      const served: number[] = [];
      const calls = [true, false, true, true, false, true].map((isCancelled, index) =>
        inBackground(
          acquire(isCancelled ? controller.signal : undefined, LONG).then(async () => {
            served.push(index);
            await lock.releaseLock('123', 'key');
          }),
        ),
      );
      controller.abort(reason);
      for (const call of calls.filter((_, index) => ![1, 4].includes(index))) {
        expect(await rejectionOf(call)).to.equal(reason);
      }
      expect(lock.getStatus().waiters).to.equal(2);
      await lock.releaseLock('123', 'key');
      await promptly(Promise.all(calls.filter((_, index) => [1, 4].includes(index))), 'the other callers are served');

      expect(served).to.eql([1, 4]);
    });

    it('rejects at the head of the local queue, and the next caller takes over', async () => {
      const other = await open();
      await acquireEverywhere(other, masters);
      const cancelled = inBackground(rejectionOf(acquire(controller.signal, LONG)));
      const next = inBackground(acquire(undefined, LONG));
      await untilWaiting(masters, 'key');
      controller.abort(reason);

      expect(await cancelled).to.equal(reason);
      await untilWaiting(masters, 'key');
      await other.releaseLock('123', 'key');
      await promptly(next, 'the next caller has the lock');
    });

    it('leaves no lock behind when it is cancelled during a successful attempt', async () => {
      const cancelled = inBackground(rejectionOf(acquire(controller.signal, LONG)));
      const next = inBackground(acquire(undefined, LONG));
      controller.abort(reason);

      expect(await cancelled).to.equal(reason);
      await promptly(next, 'the next caller has the lock');
      expect(lock.getStatus()).to.include({ held: 1, waiters: 0 });
      await lock.releaseLock('123', 'key');
      await until(isFree, 'the key is free');
    });

    it('leaves the wait queue when it is cancelled during a contended attempt', async () => {
      const other = await open();
      await acquireEverywhere(other, masters);
      const cancelled = inBackground(rejectionOf(acquire(controller.signal, LONG)));
      controller.abort(reason);

      expect(await cancelled).to.equal(reason);
      await until(async () => (await waitersOn(master(), 'key')).length === 0, 'the queue is empty');
    });

    it('rejects together with all callers that share the signal', async () => {
      await acquire();
      const calls = Array.from({ length: 50 }, () => inBackground(rejectionOf(acquire(controller.signal, LONG))));
      expect(lock.getStatus().waiters).to.equal(50);
      controller.abort(reason);

      expect(new Set(await Promise.all(calls))).to.eql(new Set([reason]));
      expect(lock.getStatus()).to.include({ held: 1, waiters: 0 });
    });
  });
}
