import { expect } from 'chai';
import { ConflictException } from 'pip-services4-commons-node';
import type { RedisLock } from '../../../lib';
import { addressesOf, LONG, setForeignLock, thrownBy, useLocks } from '../../support/locks';
import { RedisServer } from '../../support/RedisServer';

const PASSWORD = 'no-lines';

describe('A master on which the ACL user cannot maintain a wait queue', () => {
  const locks = useLocks();
  let server: RedisServer;

  before(async () => {
    server = await RedisServer.start();
  });
  afterEach(async () => {
    await server.command('ACL', 'DELUSER', 'app');
    await server.command('FLUSHALL');
  });
  after(() => server.stop());

  for (const command of ['zrank', 'pexpire']) {
    it(`reports a held lock as usual without ${command.toUpperCase()}, and leaves no queue that never expires`, async () => {
      const rules = ['reset', 'on', `>${PASSWORD}`, '~*', '&*', '+@all', `-${command}`];
      await server.command('ACL', 'SETUSER', 'app', ...rules);
      await setForeignLock(server, 'key');
      const credential = { username: 'app', password: PASSWORD };
      const lock: RedisLock = await locks.open({
        connections: addressesOf([server]),
        credential,
        options: { retry_timeout: 15 },
      });
      await thrownBy(lock.acquireLock('123', 'key', LONG, 60), ConflictException, 'LOCK_TIMEOUT');

      expect(await server.command('PTTL', 'redlock:waiting:key')).not.to.equal(-1);
    });
  }
});
