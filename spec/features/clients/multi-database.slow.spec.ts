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
  const warnings: string[] = [];
  const options = { ...GENEROUS_TIMEOUTS, logger: { warn: (text: string) => void warnings.push(text) } };
  afterEach(() => {
    warnings.length = 0;
    sinon.restore();
  });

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
    it(`works with ${name}, which warns that it does not follow a switch`, async () => {
      const settings = { url: urisOf(masters) };
      await lockOnce(createClient(settings));
      expect(warnings.join()).not.to.include('multi-database');

      await lockOnce(createMultiDbClient({ databases: [{ options: settings }] }).client);
      expect(warnings.filter((text) => text.includes('multi-database'))).to.have.length(1);
    });

    it(`is rejected by ${name} without a connection if it uses Sentinels`, async () => {
      const connect = sinon.stub(net.Socket.prototype, 'connect').throws(new Error('no connection is expected'));
      const databases = [{ options: { name: 'locks', sentinelRootNodes: [...addressesOf(masters)] } }];
      await thrownBy(lockOnce(createMultiDbSentinel({ databases }).client), ConfigException, 'BAD_CONNECTION');

      expect(connect.callCount).to.equal(0);
    });
  }
});
