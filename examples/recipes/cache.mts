/**
 * One process loads a missing value while the others wait for it. If Redis is down, the requests of each process share one
 * load instead, so the database gets one query per process and not one per request.
 *
 * A request falls back after `commandTimeout` and `outage_timeout`. Without `commandTimeout`, an ioredis read would take much
 * longer to fail. Without `outage_timeout`, the flight would wait for Redis until its `timeout`.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { Redis } from 'ioredis';
import { isRefusal, RedisLock, singleFlight } from 'pip-services4-redlock-node';

let queries = 0;

/** Stands in for the database. */
async function load(id: string): Promise<string> {
  queries += 1;
  return await sleep(500, `price of ${id}`);
}

/** The loads that this process is running without the lock. */
const localLoads = new Map<string, Promise<string>>();

function loadOncePerProcess(id: string): Promise<string> {
  const running = localLoads.get(id) ?? load(id).finally(() => localLoads.delete(id));
  localLoads.set(id, running);
  return running;
}

function cacheOf(redis: Redis): (id: string) => Promise<string> {
  // A cache evicts keys, which the library refuses by default. Here an evicted lock only costs a second computation.
  const lock = new RedisLock(redis, { allow_eviction: true, connect_timeout: 1_000, outage_timeout: 1_000 });
  const flight = singleFlight(lock, { ttl: 5_000, timeout: 10_000 });
  return async (id) => {
    const key = `prices/${id}`;
    const get = (): Promise<string | null> => redis.get(key).catch(() => null);
    const compute = async (): Promise<string> => {
      const value = await load(id);
      await redis.set(key, value, 'PX', 60_000).catch(() => null);
      return value;
    };
    try {
      return await flight(key, { get, compute });
    } catch (error) {
      if (isRefusal(error, 'NO_QUORUM', 'LOCK_TIMEOUT')) return await loadOncePerProcess(id);
      throw error;
    }
  };
}

async function serveThreeRequests(redis: Redis): Promise<string> {
  const price = cacheOf(redis);
  queries = 0;
  const prices = await Promise.all([price('17'), price('17'), price('17')]);
  return `${prices.length} x ${[...new Set(prices)].join()}, ${queries} query`;
}

const redis = new Redis(6381, { commandTimeout: 500 });
console.log(await serveThreeRequests(redis)); // 3 x price of 17, 1 query
await redis.del('prices/17');
redis.disconnect();

const dead = new Redis(1, { commandTimeout: 500 }).on('error', () => {});
console.log(await serveThreeRequests(dead)); // 3 x price of 17, 1 query
dead.disconnect();
