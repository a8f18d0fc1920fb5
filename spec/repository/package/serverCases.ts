/**
 * Cases in which server versions and forks behave differently. Each case gets one empty master, and rejects if the
 * library does not work with it.
 */
import assert from 'node:assert/strict';
import { RedisLock } from '../../../lib';
import { GUARD_KEY } from '../../../lib/protocol/constants';
import { checkAclFile } from '../../support/aclFile';
import { LOCK_USES } from '../../support/lockUses';
import { MasterConnection } from '../../support/MasterConnection';
import { RedisServer } from '../../support/RedisServer';
import { until } from '../../support/until';

/** Opens a RedisLock for the duration of the callback. */
async function withLock(uri: string, callback: (lock: RedisLock) => Promise<void>): Promise<void> {
  const lock = new RedisLock();
  lock.configure({ uri, options: { retries: 0 } });
  try {
    await lock.open(null);
    await callback(lock);
  } finally {
    await lock.close(null);
  }
}

const messageOf = (result: Promise<unknown>): Promise<string> =>
  result.then(
    (value) => `no error, returned ${String(value)}`,
    (error: Error) => error.message,
  );

type Case = (server: RedisServer, binary: string) => Promise<void>;

export const CASES: Readonly<Record<string, Case>> = {
  /** The ACL user can authenticate even if the default user has no permissions. */
  async 'ACL user'(server) {
    await server.command('ACL', 'SETUSER', 'app', 'on', '>secret', '~*', '+@all');
    await server.command('ACL', 'SETUSER', 'default', 'reset');
    await withLock(`redis://app:secret@127.0.0.1:${server.port}`, async (lock) => {
      assert.equal(await lock.tryAcquireLock(null, 'key', 9_000), true);
    });
  },

  'ACL file': (_server, binary) => checkAclFile(binary),

  /** `open` reports every missing ACL permission, and its probes do not disconnect other clients. */
  async 'missing permissions'(server) {
    const bystander = await MasterConnection.open({ host: server.host, port: server.port });
    await server.command('ACL', 'SETUSER', 'app', 'on', '>secret', '~app:*', '+@all');
    const opened = withLock(`redis://app:secret@127.0.0.1:${server.port}`, async () => {});
    assert.match(await messageOf(opened), /ACL SETUSER app .*~redlock:guard/);
    assert.equal(await bystander.call('PING'), 'PONG');
    bystander.close();
  },

  /** With this setting, Redis 6 rejects a script's writes after TIME or PTTL. Later versions ignore it. */
  async 'script replication'(server) {
    await server.command('CONFIG', 'SET', 'lua-replicate-commands', 'no').catch((error: Error) => {
      assert.match(error.message, /Unknown option/);
    });
    await withLock(server.uri, (first) =>
      withLock(server.uri, async (second) => {
        for (const use of Object.values(LOCK_USES)) await use(first, second);
      }),
    );
  },

  /** No command of a new connection fails, except CLIENT INFO before Redis 6.2, which keeps no error statistics. */
  async 'no failed commands'(server) {
    // The second connection finds a guard record, and the first does not.
    await withLock(server.uri, () => withLock(server.uri, async () => {}));
    assert.doesNotMatch(String(await server.command('INFO', 'errorstats')), /errorstat_/);
    assert.equal(await server.command('HEXISTS', GUARD_KEY, 'rights'), 0);
  },

  /** `list` relies on the TYPE option of SCAN, so that the application's other keys cause no errors. */
  async 'list among hashes'(server) {
    await server.command('HSET', 'session', 'user', 17);
    await withLock(server.uri, async (lock) => {
      await lock.acquireLock(null, 'key', 9_000);
      assert.deepEqual(
        (await lock.list()).map(({ key }) => key),
        ['key'],
      );
      assert.doesNotMatch(String(await server.command('INFO', 'errorstats')), /errorstat_WRONGTYPE/);
    });
  },

  async 'out of memory'(server) {
    await withLock(server.uri, async (lock) => {
      await server.command('CONFIG', 'SET', 'maxmemory', 1);
      assert.match(await messageOf(lock.tryAcquireLock(null, 'key', 9_000)), /: out-of-memory \(OOM/);
    });
  },

  /** A master that is demoted to a replica stops voting. */
  async demoted(server, binary) {
    const newMaster = await RedisServer.start({ binary });
    try {
      await withLock(server.uri, async (lock) => {
        await server.command('REPLICAOF', newMaster.host, newMaster.port);
        const isUnavailable = async (): Promise<boolean> => {
          await messageOf(lock.tryAcquireLock(null, 'key', 9_000));
          return lock.getStatus().masters[0]?.state === 'unavailable';
        };
        await until(isUnavailable, 'the master is reported as unavailable', 9_000);
      });
    } finally {
      await newMaster.stop();
    }
  },
};
