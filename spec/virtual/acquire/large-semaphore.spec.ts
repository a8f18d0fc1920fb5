import { expect } from 'chai';
import type { Locker, RedisLock } from '../../../lib';
import { GUARD_MS, useVirtualMasters } from '../../support/virtualMasters';

const PERMITS = 100;
const WORKERS = 10;
const LOOPS = 6;
const ATTEMPTS = 20;

describe('A large semaphore whose permits are reused by many processes', () => {
  const masters = useVirtualMasters();
  const pool = (lock: RedisLock): Locker => lock.semaphore('pool', PERMITS, { ttl: GUARD_MS, timeout: GUARD_MS });

  it('leads single attempts to the permits that stay free', async () => {
    // A single attempt follows suggestions for one `node_timeout`, which here is about seven round trips.
    const web = await masters.open({ node_timeout: 60 }, 1);
    await masters.run(web.mutex('busy').acquire());
    const workers: RedisLock[] = [];
    while (workers.length < WORKERS) workers.push(await masters.open({}, 1));
    // A process reuses its permits only once it has waited for a lock, and is therefore subscribed.
    await masters.run(Promise.allSettled(workers.map((worker) => worker.mutex('busy', { timeout: 50 }).acquire())));
    let isWorking = true;
    const work = (): Promise<void> => new Promise((resolve) => setTimeout(resolve, 50 + 100 * Math.random()));
    const loop = async (worker: RedisLock): Promise<void> => {
      while (isWorking) await pool(worker).withLock(work);
    };
    const loops = workers.flatMap((worker) => Array.from({ length: LOOPS }, () => loop(worker)));
    await masters.advance(300);

    let refusals = 0;
    for (let attempt = 0; attempt < ATTEMPTS; attempt += 1) {
      if ((await masters.run(pool(web).tryAcquire())) === null) refusals += 1;
    }
    isWorking = false;
    await masters.run(Promise.all(loops));

    expect(refusals).to.equal(0);
  });
});
