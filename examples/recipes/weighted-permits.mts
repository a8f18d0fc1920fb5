/**
 * A large job takes several permits of a semaphore, one by one inside a mutex. Without the mutex, two jobs could each get half of
 * their permits, and then wait for each other.
 *
 * Every caller must go through the mutex, even for one permit, and no weight may exceed the size of the semaphore. To notice the loss
 * of any permit, combine their signals with `AbortSignal.any`. If all jobs have the same weight, use a smaller semaphore instead.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { RedisLock, type Lease } from 'pip-services4-redlock-node';

const lock = new RedisLock('redis://127.0.0.1:6379');
const cores = lock.semaphore('cores', 4, { timeout: 30_000, autoRenew: true });
const turn = lock.mutex('cores/turn', { timeout: 30_000 });

let [inUse, peak] = [0, 0];

const results = [3, 3, 2].map(async (weight) => {
  const permits: Lease[] = [];
  try {
    await turn.withLock(async () => {
      while (permits.length < weight) permits.push(await cores.acquire());
    });
    peak = Math.max(peak, (inUse += weight));
    await sleep(50); // the job
    inUse -= weight;
  } finally {
    await Promise.all(permits.map((permit) => permit.release()));
  }
});
await Promise.all(results);

console.log(peak); // 3
await lock.close();
