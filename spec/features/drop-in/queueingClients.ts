import { createRequire } from 'node:module';
import { join } from 'node:path';
import type * as ioredis from 'ioredis';

/** The supported packages for whose clients a call of the drop-in class waits. `ioredis` is version 6. */
export const QUEUEING_PACKAGES = ['ioredis', 'ioredis5', 'ioredis4', 'iovalkey'] as const;

/** Loads the classes of one of those packages. They are alike enough to share the types of `ioredis`. */
export function classesOf(name: string): Pick<typeof ioredis, 'Redis' | 'Cluster'> {
  // In a bundle, only `__dirname` still points into the project.
  const loaded = createRequire(join(__dirname, 'index.js'))(name) as Pick<typeof ioredis, 'Cluster'> & {
    readonly default: typeof ioredis.Redis;
  };
  return { Redis: loaded.default, Cluster: loaded.Cluster };
}
