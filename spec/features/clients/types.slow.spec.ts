/** `npm run types` checks that these options compile without a cast. */
import { expect } from 'chai';
import type { RedisOptions } from 'ioredis';
import type { RedisOptions as RedisOptions5 } from 'ioredis5';
import type { RedisOptions as ValkeyOptions } from 'iovalkey';
import type { RedisClientOptions } from 'redis';
import type { RedisClientOptions as RedisClientOptions4 } from 'redis4';
import type { RedisClientOptions as RedisClientOptions6 } from 'redis6';
import { RedisLock } from '../../../lib';
import { existsOnAll, GENEROUS_TIMEOUTS, useMasters } from '../../support/locks';

type Options = [
  RedisOptions,
  RedisOptions5,
  ValkeyOptions,
  RedisClientOptions4,
  RedisClientOptions,
  RedisClientOptions6,
];

describe("Options that have the type of a client's options", () => {
  const masters = useMasters(1);

  it('work as a connection', async () => {
    const socket = { host: '127.0.0.1', port: masters[0]?.port ?? 0 };
    const all: Options = [socket, socket, socket, { socket }, { socket }, { socket }];
    for (const config of all.flatMap((options) => [options, [options], { connection: options }])) {
      await using lock = new RedisLock(config, GENEROUS_TIMEOUTS);
      expect(await lock.mutex('key').withLock(() => existsOnAll(masters, 'key'))).to.equal(true);
    }
  });
});
