/**
 * A large job takes several permits of a semaphore, one by one inside a mutex. Without the mutex, two jobs could each get half of
 * their permits, and then wait for each other.
 *
 * Every caller must go through the mutex, even for one permit, and no weight may exceed the size of the semaphore. If all jobs have
 * the same weight, use a smaller semaphore instead.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { RedisLock, type Lease } from 'pip-services4-redlock-node';

const lock = new RedisLock('redis://127.0.0.1:6381');
const cores = lock.semaphore('cores', 4, { timeout: 30_000 });
const turn = lock.mutex('cores/turn', { timeout: 30_000 });

/** @param job receives a signal that aborts if any of its permits is lost */
async function withCores<T>(weight: number, job: (signal: AbortSignal) => Promise<T>): Promise<T> {
  const permits: Lease[] = [];
  try {
    const signal = await turn.withLock(async () => {
      while (permits.length < weight - 1) permits.push(await cores.acquire());
      // The signal of the last permit follows those of the others.
      const last = await cores.acquire({ stopOn: permits.map((permit) => permit.signal) });
      permits.push(last);
      return last.signal;
    });
    return await job(signal);
  } finally {
    await Promise.all(permits.map((permit) => permit.release()));
  }
}

// This example starts three jobs, no two of which fit together.
let [inUse, peak] = [0, 0];
const jobs = [3, 3, 2].map((weight) =>
  withCores(weight, async (signal) => {
    peak = Math.max(peak, (inUse += weight));
    await sleep(50, null, { signal });
    inUse -= weight;
  }),
);
await Promise.all(jobs);

console.log(peak); // 3
await lock.close();
