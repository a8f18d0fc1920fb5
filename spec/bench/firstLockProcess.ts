/** A new process that acquires one lock, reports how long that took, and exits without a release. */
import { createRequire } from 'node:module';
import { join } from 'node:path';
import type * as ioredis from 'ioredis';
import type * as semaphore from 'redis-semaphore';
import type Redlock from 'redlock';
import type * as library from '../../lib';
import type { Endpoint } from './Endpoint';
import { clientOptionsOf, type Competitor, libraryOf } from './messages';

const TTL_MS = 10_000;

/** Loads the packages from disk, as an application does. An import would put them into the bundle of this file. */
const load = createRequire(join(__dirname, '../../package.json'));

async function acquire(side: Competitor, masters: readonly Endpoint[], key: string): Promise<void> {
  if (side === 'this library') {
    const { RedisLock } = load('./dist') as typeof library;
    await new RedisLock({ connections: [...masters] }).mutex(key, { ttl: TTL_MS }).acquire();
    return;
  }
  const { Redis } = load('ioredis') as typeof ioredis;
  const connect = (): ioredis.Redis[] => masters.map((master) => new Redis({ ...master, ...clientOptionsOf(side) }));
  if (libraryOf(side) === 'redis-semaphore') {
    const { Mutex, RedlockMutex } = load('redis-semaphore') as typeof semaphore;
    const options = { lockTimeout: TTL_MS };
    const clients = connect();
    await (
      clients.length === 1
        ? new Mutex(clients[0] as ioredis.Redis, key, options)
        : new RedlockMutex(clients, key, options)
    ).acquire();
  } else {
    const Alone = (load('redlock') as { readonly default: typeof Redlock }).default;
    // The cast is needed because redlock's types refer to an older ioredis.
    await new Alone(connect() as never).acquire([key], TTL_MS);
  }
}

const [side, masters] = JSON.parse(process.argv[2] ?? '') as [Competitor, readonly Endpoint[]];
const startedMs = performance.now();
void acquire(side, masters, `bench:first:${process.pid}`).then(() => {
  process.send?.(performance.now() - startedMs, () => process.exit());
});
