import { RedisLock } from '../../../lib';

/**
 * A program that opens a lock with the configuration in its first argument, uses it, closes it and prints `closed`. It
 * should then exit by itself, unless the lock has left a timer or socket behind. On failure, it prints the error code.
 */
async function main(): Promise<void> {
  const lock = new RedisLock();
  lock.configure(JSON.parse(process.argv[2] ?? '{}') as Record<string, unknown>);
  try {
    await lock.open('123');
    await lock.acquireLock('123', 'key', 60_000);
    await lock.releaseLock('123', 'key');
    await lock.acquireLock('123', 'never released', 60_000);
    await lock.close('123');
    console.log('closed');
  } catch (error) {
    console.log((error as { readonly code: string }).code);
  }
}

void main();
