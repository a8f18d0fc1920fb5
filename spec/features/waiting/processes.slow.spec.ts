import type { RedisLock } from '../../../lib';
import { until } from '../../support/until';
import { addressesOf, LONG, useLocks, useMasters } from '../../support/locks';
import { OtherProcess } from './fixtures/OtherProcess';
import { acquireEverywhere, inBackground, NO_POLLING, promptly, untilWaiting, waitersOn } from '../../support/waiting';

describe('A waiter for a lock that another process holds', () => {
  const locks = useLocks();
  const masters = useMasters(3);
  let other: OtherProcess;
  let lock: RedisLock;

  const configOf = (options: object = {}): Readonly<Record<string, unknown>> => ({
    connections: addressesOf(masters),
    options: { ...NO_POLLING, ...options },
  });

  beforeEach(async () => {
    lock = await locks.open(configOf());
    other = await OtherProcess.start(configOf());
  });
  afterEach(() => other.kill());

  it('acquires it after its release', async () => {
    await other.acquire(LONG, LONG);
    const acquired = inBackground(lock.acquireLock('123', 'key', LONG, LONG));
    await untilWaiting(masters, 'key');
    await other.release();

    await promptly(acquired, 'the waiter has the lock');
  });

  it('acquires it after the TTL if the other process was killed', async () => {
    // The TTL leaves time to see the waiter in the queue.
    await other.acquire(3000, LONG);
    const acquired = inBackground(lock.acquireLock('123', 'key', LONG, LONG));
    await untilWaiting(masters, 'key');
    await other.kill();

    await promptly(acquired, 'the waiter has retried at the expiry');
  });

  it('acquires it when an earlier waiter was killed', async () => {
    await acquireEverywhere(lock, masters);
    other.startWaiting(LONG, LONG);
    await untilWaiting(masters, 'key');
    const next = await locks.open(configOf());
    const acquired = inBackground(next.acquireLock('123', 'key', LONG, LONG));
    await untilWaiting(masters, 'key', 2);
    await other.kill();
    await untilWaiting(masters, 'key');
    await lock.releaseLock('123', 'key');

    await promptly(acquired, 'the waiter has the lock');
  });

  it('acquires it on its next retry if the earlier waiter is suspended', async () => {
    await acquireEverywhere(lock, masters);
    other.startWaiting(LONG, LONG);
    await untilWaiting(masters, 'key');
    const next = await locks.open(configOf({ retry_timeout: 200 }));
    const acquired = inBackground(next.acquireLock('123', 'key', LONG, LONG));
    await untilWaiting(masters, 'key', 2);
    other.pause();
    await lock.releaseLock('123', 'key');
    const isDequeued = async (): Promise<boolean> =>
      (await Promise.all(masters.map((master) => waitersOn(master, 'key')))).every(({ length }) => length < 2);
    await until(isDequeued, 'the suspended waiter has been notified and dequeued');
    await other.kill();

    await promptly(acquired, 'the next waiter has the lock');
  });
});
