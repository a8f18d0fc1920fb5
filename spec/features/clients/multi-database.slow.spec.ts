import net from 'node:net';
import { expect } from 'chai';
import { ConfigException } from 'pip-services4-commons-node';
import { createClient, createMultiDbClient, createMultiDbSentinel } from 'redis6';
import sinon from 'sinon';
import { RedisLock, Redlock } from '../../../lib';
import { closeSharedLocks } from '../../../lib/compat/sharedLocks';
import type { RedisClient } from '../../../lib/config/RedisLockConfig';
import { urisOf } from '../../support/command';
import { addressesOf, GENEROUS_TIMEOUTS, LONG, thrownBy, useMasters } from '../../support/locks';

describe('A multi-database client of the redis package', () => {
  const masters = useMasters(1);
  const options = GENEROUS_TIMEOUTS;
  afterEach(() => sinon.restore());

  for (const [name, lockOnce] of Object.entries<(client: RedisClient) => Promise<void>>({
    RedisLock: async (client) => {
      await using lock = new RedisLock(client, options);
      await lock.mutex('key').withLock(() => {});
    },
    Redlock: async (client) => {
      const redlock = new Redlock([client], { options });
      await redlock.using(['key'], LONG, async () => {}).finally(() => closeSharedLocks(redlock.clients));
    },
  })) {
    it(`is rejected by ${name}, which accepts a client for one of its databases`, async () => {
      const settings = { url: urisOf(masters) };
      const { client } = createMultiDbClient({ databases: [{ options: settings }] });

      expect((await thrownBy(lockOnce(client), ConfigException, 'BAD_CONNECTION')).message).to.include(
        'multi-database',
      );
      await lockOnce(createClient(settings));
    });

    it(`is rejected by ${name} without a connection if it uses Sentinels`, async () => {
      const connect = sinon.stub(net.Socket.prototype, 'connect').throws(new Error('no connection is expected'));
      const databases = [{ options: { name: 'locks', sentinelRootNodes: [...addressesOf(masters)] } }];
      await thrownBy(lockOnce(createMultiDbSentinel({ databases }).client), ConfigException, 'BAD_CONNECTION');

      expect(connect.callCount).to.equal(0);
    });
  }
});
