import fs from 'node:fs';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { isLockError, RedisLock, resetMemoryLocks } from '../../../lib';

/**
 * A program that imports the library, and then stubs the file system and empties the module registry, as a test would. It uses
 * every kind of connection, and prints the results and the modules that were loaded meanwhile.
 */
async function main(port: string): Promise<void> {
  // tsx loads one of its own files in the first turn of the event loop.
  await nextTurn();
  for (const file of Object.keys(require.cache)) delete require.cache[file];
  Object.assign(fs, { readFileSync: () => '41' });
  const results: unknown[] = [];
  const address = `127.0.0.1:${port}`;
  const sentinel = { sentinels: [address], master_name: 'locks' };
  for (const connection of ['memory://late', `redis://${address}`, `redis-cluster://${address}`, sentinel]) {
    const lock = new RedisLock({ connection }, { node_timeout: 30_000, connect_timeout: 60_000 });
    const result = lock.mutex('key').withLock(() => 'held');
    results.push(await result.catch((error: unknown) => (isLockError(error) ? 'refused' : String(error))));
    await lock.close();
  }
  resetMemoryLocks();
  console.log(JSON.stringify({ results, loaded: Object.keys(require.cache) }));
}

void main(process.argv[2] ?? '');
