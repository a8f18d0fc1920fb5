import Module from 'node:module';
import RedisMock from 'ioredis-mock';
import type * as library from '../../../lib';

/** A program that replaces `ioredis` with a mock before importing the library, as `jest.mock` does, and then locks. */
async function main(): Promise<void> {
  const path = require.resolve('ioredis');
  const mocked = new Module(path);
  mocked.exports = RedisMock;
  mocked.loaded = true;
  require.cache[path] = mocked;
  // eslint-disable-next-line @typescript-eslint/no-require-imports
  const { RedisLock } = require('../../../lib') as typeof library;
  const lock = new RedisLock(new RedisMock());
  const lease = await lock.mutex('key').acquire();
  const secondLease = await new RedisLock(new RedisMock()).mutex('key').tryAcquire();
  await lease.release();
  console.log(secondLease === null ? 'one holder' : 'two holders');
  const refused = new RedisLock('redis://127.0.0.1:1').mutex('key').acquire();
  await refused.catch(({ code, message }: Error & { readonly code: string }) => console.log(code, message));
}

void main();
