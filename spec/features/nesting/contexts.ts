import { AsyncLocalStorage } from 'node:async_hooks';
import { RedisLock } from '../../../lib';

/**
 * A program that creates its first reentrant mutex inside the callback of a plain one. It reports how many
 * AsyncLocalStorage contexts were entered before and after that.
 */
async function main(): Promise<void> {
  let contexts = 0;
  const { prototype } = AsyncLocalStorage;
  const run = Reflect.get(prototype, 'run') as (...args: unknown[]) => unknown;
  const counted = function (this: unknown, ...args: unknown[]): unknown {
    contexts += 1;
    return run.apply(this, args);
  };
  Object.assign(prototype, { run: counted });
  const lock = new RedisLock('memory://contexts');
  const [result, before] = await lock.mutex('key').withLock(async () => {
    const contextsSoFar = contexts;
    return [await lock.mutex('key', { reentrant: true }).withLock(async () => 42), contextsSoFar];
  });
  process.send?.({ result, before, after: contexts });
  await lock.close(null);
}

void main();
