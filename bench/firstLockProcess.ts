/** A new process that acquires one lock, reports how long that took, and exits without a release. */
import { createRequire } from 'node:module';
import { join } from 'node:path';
import type * as ioredis from 'ioredis';
import type Redlock from 'redlock';
import type * as library from '../lib';
import type { Endpoint } from './Endpoint';
import type { Side } from './messages';

const TTL_MS = 10_000;

/** Loads the packages from disk, as an application does. An import would put them into the bundle of this file. */
const load = createRequire(join(__dirname, '..', 'package.json'));

async function acquire(side: Side, masters: readonly Endpoint[], key: string): Promise<void> {
  if (side === 'this library') {
    const { RedisLock } = load('./dist') as typeof library;
    await new RedisLock({ connections: [...masters] }).mutex(key, { ttl: TTL_MS }).acquire();
  } else {
    const { Redis } = load('ioredis') as typeof ioredis;
    const Alone = (load('redlock') as { readonly default: typeof Redlock }).default;
    // The cast is needed because redlock's types refer to an older ioredis.
    await new Alone(masters.map((master) => new Redis(master)) as never).acquire([key], TTL_MS);
  }
}

const [side, masters] = JSON.parse(process.argv[2] ?? '') as [Side, readonly Endpoint[]];
const startedMs = performance.now();
void acquire(side, masters, `bench:first:${process.pid}`).then(() => {
  process.send?.(performance.now() - startedMs, () => process.exit());
});
