/**
 * Invalidates a key while a flight may be computing it. Deleting the cached value is not enough: a computation that has already
 * read the old row stores it afterwards, and later requests join that computation. A forced release is not enough either,
 * because the computation notices it only after a delay.
 *
 * So the key contains a version, and an invalidation raises it. Later requests then use another cache entry and another lock.
 * The outdated computation serves the requests that came before the invalidation, and nobody else reads what it stores.
 */
import { Redis } from 'ioredis';
import { RedisLock, singleFlight } from 'pip-services4-redlock-node';

const redis = new Redis(6381);
// A cache evicts keys, which the library refuses by default. Here an evicted lock only costs a second computation.
const lock = new RedisLock('redis://127.0.0.1:6381', { allow_eviction: true });
const flight = singleFlight(lock);

async function price(id: string, load: () => Promise<string>): Promise<string> {
  const key = `prices/${id}/v${(await redis.get(`versions/prices/${id}`)) ?? 0}`;
  return await flight(key, {
    get: () => redis.get(key),
    compute: async () => {
      const value = await load();
      await redis.set(key, value, 'PX', 60_000); // the TTL also removes the entries of previous versions
      return value;
    },
  });
}

/**
 * Call this after the database has committed the change. The version has no TTL, so that it never returns to an earlier
 * one. An `allkeys-*` policy can still evict it, so give the cache a `volatile-*` policy.
 */
async function invalidate(id: string): Promise<void> {
  await redis.incr(`versions/prices/${id}`);
}

let row = 'old price'; // stands in for the database
const query = async (): Promise<string> => row;

/** A query that is overtaken: after it has read the row, the price changes and another request arrives. */
async function slowQuery(): Promise<string> {
  const value = await query();
  row = 'new price';
  await invalidate('17');
  console.log('during the flight:', await price('17', query)); // during the flight: new price
  return value;
}

console.log('the first request:', await price('17', slowQuery)); // the first request: old price
console.log('after the flight:', await price('17', query)); // after the flight: new price

await redis.del('versions/prices/17', 'prices/17/v0', 'prices/17/v1');
await lock.close();
redis.disconnect();
