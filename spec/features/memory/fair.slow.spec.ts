import { expect } from 'chai';
import type { SinonFakeTimers } from 'sinon';
import type { Lease, Locker, RedisLock } from '../../../lib';
import { sleep } from '../../../lib/runtime/sleep';
import { TIMERS, useFakeTimerScope } from '../../support/fakeTimers';
import { useLocks } from '../../support/locks';

let serverCount = 0;

/** These tests run on a fake clock, so a busy machine cannot change their outcome. */
describe('Many callers that compete on memory://', () => {
  const withFakeTimers = useFakeTimerScope();
  const locks = useLocks();

  /** Runs `test` under fake timers with `count` instances, each of which stands for one process. */
  const withInstances = <T>(
    count: number,
    test: (locks: readonly RedisLock[], clock: SinonFakeTimers) => Promise<T>,
  ): Promise<T> =>
    withFakeTimers({ toFake: [...TIMERS, 'Date', 'performance'], now: Date.now() }, async (clock) => {
      const connections = [`memory://fair-${(serverCount += 1)}`];
      const opened = await Promise.all(Array.from({ length: count }, () => locks.open({ connections })));
      const result = await test(opened, clock);
      await Promise.all(opened.map((lock) => lock.close(null)));
      return result;
    });

  const kinds: Readonly<Record<string, (lock: RedisLock, index: number) => Locker<Lease>>> = {
    'a mutex': (lock) => lock.mutex('key'),
    'a semaphore': (lock) => lock.semaphore('key', 2),
    'a read-write lock': (lock, index) => lock.readWriteLock('key')[index % 4 === 0 ? 'write' : 'read'],
  };
  for (const [kind, lockerOf] of Object.entries(kinds)) {
    for (const [hosts, heldMs] of [
      [1, 200],
      [5, 25],
      [5, 200],
    ] as const) {
      it(`all get ${kind} without a timeout, on ${hosts} hosts, if it is released every ${heldMs} ms`, () =>
        withInstances(hosts, async (opened, clock) => {
          const call = async (index: number): Promise<string> =>
            lockerOf(opened[index % hosts] as RedisLock, index)
              .withLock(() => sleep(heldMs))
              .then(
                () => 'served',
                (error: unknown) => String(error),
              );
          const calls = Promise.all(Array.from({ length: 40 }, (_, index) => call(index)));
          await clock.tickAsync(60_000);

          expect([...new Set(await calls)]).to.eql(['served']);
        }));
    }
  }

  it('serve a writer before later readers, even after a long wait for a reader', () =>
    withInstances(6, async ([report, writer, ...services], clock) => {
      const prices = (lock: RedisLock | undefined) => (lock as RedisLock).readWriteLock('prices');
      const order: string[] = [];
      const reading = prices(report).read.withLock(() => sleep(13_000));
      const writing = sleep(500)
        .then(() => prices(writer).write.withLock(async () => order.push('writer'), { timeout: 35_000 }))
        .catch((error: unknown) => order.push(String(error)));
      await clock.tickAsync(1000);
      const later: Promise<unknown>[] = [];
      for (let index = 0; index < 400; index += 1) {
        const read = prices(services[index % services.length]).read;
        later.push(read.withLock(() => (order.push('reader'), sleep(400)), { timeout: 60_000 }));
        await clock.tickAsync(60);
      }
      await clock.tickAsync(60_000);
      await Promise.all([reading, writing, ...later]);

      expect(order.indexOf('writer')).to.equal(0);
    }));
});
