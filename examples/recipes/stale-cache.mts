/**
 * Serves a stale value while one caller refreshes it. An entry stays in Redis for longer than it is fresh. A request that finds
 * a stale entry returns it at once, and starts a flight without awaiting it. Only a request that finds nothing has to wait.
 */
import { Redis } from 'ioredis';
import { RedisLock, singleFlight } from 'pip-services4-redlock-node';

const FRESH_MS = 60_000;
const KEEP_MS = 3_600_000;

interface Entry {
  readonly price: number;
  readonly freshUntil: number;
}

const redis = new Redis(6381);
// A cache evicts keys, which the library refuses by default. Here an evicted lock only costs a second computation.
const lock = new RedisLock('redis://127.0.0.1:6381', { allow_eviction: true });
const flight = singleFlight(lock);

let queries = 0;
const load = async (): Promise<number> => ((queries += 1), 43); // stands in for the database

async function read(key: string): Promise<Entry | null> {
  return JSON.parse((await redis.get(key)) ?? 'null') as Entry | null;
}

/** To the flight, a stale entry is a missing one. Otherwise it would return that entry and compute nothing. */
function refresh(key: string): Promise<Entry> {
  return flight(key, {
    get: async () => {
      const entry = await read(key);
      return entry !== null && Date.now() < entry.freshUntil ? entry : null;
    },
    compute: async () => {
      const entry = { price: await load(), freshUntil: Date.now() + FRESH_MS };
      await redis.set(key, JSON.stringify(entry), 'PX', KEEP_MS);
      return entry;
    },
  });
}

async function price(id: string): Promise<number> {
  const key = `prices/${id}`;
  const entry = (await read(key)) ?? (await refresh(key));
  // Nobody awaits this refresh, so its error must be handled here. The next request tries again.
  if (Date.now() >= entry.freshUntil)
    refresh(key).catch((error: unknown) => console.error('The refresh failed:', error));
  return entry.price;
}

await redis.set('prices/17', JSON.stringify({ price: 42, freshUntil: 0 }), 'PX', KEEP_MS);
console.log(await Promise.all([price('17'), price('17'), price('17')])); // [ 42, 42, 42 ]
await refresh('prices/17'); // joins the refresh that is under way, so that this example can show its result
console.log(await price('17'), queries); // 43 1

await redis.del('prices/17');
await lock.close({ drain: 5_000 });
redis.disconnect();
