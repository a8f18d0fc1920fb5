/** Exercises examples/redis/users.acl. `check:examples` does so on one server, and `check:servers` on many. */
import assert from 'node:assert/strict';
import { untilReady } from './readiness';
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { RedisLock } from '../../lib';
import { takeFromYoungerList } from './crossedReservations';
import { LOCK_USES } from './lockUses';
import { MasterConnection } from './MasterConnection';
import { RedisServer } from './RedisServer';
import { removeFolder } from './removeFolder';
import { PATIENT_MS, until } from './until';
import { ROOT } from './pages';

export const ACL_FILE = join(ROOT, 'examples', 'redis', 'users.acl');

/** Time limits for a busy machine. The retry delay is so long that only a notification can wake a waiter. */
const OPTIONS = { key_prefix: 'app:', node_timeout: 5000, connect_timeout: 20_000, retry_timeout: 60_000, ttl: 50_000 };

/** A lock that connects as the file's user `app`. */
export function lockAsApp(servers: readonly RedisServer[], options: { readonly durable?: boolean } = {}): RedisLock {
  const uris = servers.map(({ host, port }) => `redis://app:APP_PASSWORD@${host}:${port}`);
  return new RedisLock(uris, { ...OPTIONS, ...options, logger: { warn() {} } });
}

/** The text of the file. Redis 6.0 has no channel permissions, so there the manual says to remove them. */
export function aclTextFor(binary: string): string {
  const text = readFileSync(ACL_FILE, 'utf8');
  return isRedis60(binary) ? text.replaceAll(/ (resetchannels|&\S+)/g, '') : text;
}

/** Rejects unless every kind of lock, a restart and a recovery work without a single denied command. */
export async function checkAclFile(binary: string): Promise<void> {
  const folder = mkdtempSync(join(tmpdir(), 'acl-'));
  const file = join(folder, 'users.acl');
  writeFileSync(file, aclTextFor(binary));
  // Redis 6.2 gives a new user all channels, and then rejects a rule that adds one. This makes later versions do so too.
  const likeRedis62 = isRedis60(binary) ? [] : ['--acl-pubsub-default', 'allchannels'];
  const args = ['--aclfile', file, '--appendonly', 'yes', '--appendfsync', 'always', ...likeRedis62];
  const servers: RedisServer[] = [];
  try {
    while (servers.length < 3) servers.push(await RedisServer.start({ binary, args }));
    await checkUsers(servers);
  } finally {
    await Promise.all(servers.map((server) => server.stop()));
    removeFolder(folder);
  }
}

async function checkUsers(servers: readonly RedisServer[]): Promise<void> {
  const [restarted, emptied] = servers as readonly [RedisServer, RedisServer];
  const [first, second] = [lockAsApp(servers), lockAsApp(servers)];
  try {
    await Promise.all([first.open(), second.open()]);
    await untilReady([first, second]);
    for (const use of Object.values(LOCK_USES)) await use(first, second);
    await waitInspectAndForce(first, second, restarted);
    const admins = servers.map((server) => ({
      command: (name: string, ...args: string[]) => asAdmin(server, name, ...args),
    }));
    await takeFromYoungerList(first, second, admins);
    await assertNothingDenied(servers);

    await first.mutex('kept').acquire();
    await restartWithData(restarted);
    await untilReady([first, second]);
    await asAdmin(emptied, 'CLIENT', 'KILL', 'USER', 'app');
    await until(async () => String(await asAdmin(emptied, 'CLIENT', 'LIST')).includes('user=app'), 'a client is back');
    await untilReady([first, second]);
    await assertNothingDenied(servers);

    await emptied.restartEmpty();
    await until(async () => (await asAdmin(emptied, 'EXISTS', 'app:kept')) === 1, 'the lock is restored');
    await untilReady([first, second]);
    assert.equal(await second.mutex('kept').tryAcquire(), null);
  } finally {
    await Promise.all([first.close(), second.close()]);
  }
  await assertNothingDenied(servers);
  await assert.rejects(restarted.command('GET', 'app:kept'), /NOAUTH/);
  await assert.rejects(as('app', restarted, 'GET', 'other:key'), /NOPERM/);
  await assert.rejects(as('probe', restarted, 'GET', 'app:kept'), /NOPERM/);
}

/** The uses that {@link LOCK_USES} leaves out. */
async function waitInspectAndForce(first: RedisLock, second: RedisLock, server: RedisServer): Promise<void> {
  const held = await first.mutex('awaited').acquire();
  const awaited = second.mutex('awaited', { timeout: 30_000 }).acquire();
  await until(async () => String(await asAdmin(server, 'PUBSUB', 'CHANNELS')) !== '', 'the waiter has subscribed');
  await held.release();
  await awaited;
  assert.notEqual(await first.inspect('awaited'), null);
  await first.forceRelease('awaited');
  await (await first.mutex('awaited').acquire()).release();
}

/**
 * A script with several writes is stored as a transaction. Redis 7.0 and Valkey replay those with the permissions of the
 * default user, even if it is off, and silently skip what that user may not do.
 */
async function restartWithData(server: RedisServer): Promise<void> {
  const keys = ['app:one', 'app:two'];
  await asAdmin(server, 'EVAL', "redis.call('set', KEYS[1], 1) redis.call('set', KEYS[2], 1)", '2', ...keys);
  await server.restart();
  await until(async () => (await as('probe', server, 'PING')) === 'PONG', 'the data is loaded', PATIENT_MS);
  assert.equal(await asAdmin(server, 'EXISTS', ...keys), 2, 'the writes of a script survive a restart');
}

export async function assertNothingDenied(servers: readonly RedisServer[]): Promise<void> {
  for (const server of servers) assert.deepEqual(await asAdmin(server, 'ACL', 'LOG'), []);
}

export const asAdmin = (server: RedisServer, ...command: readonly string[]): Promise<unknown> =>
  as('admin', server, ...command);

async function as(user: string, { host, port }: RedisServer, ...command: readonly string[]): Promise<unknown> {
  const connection = await MasterConnection.open({ host, port });
  try {
    await connection.call('AUTH', user, `${user.toUpperCase()}_PASSWORD`);
    return await connection.call(...command);
  } finally {
    connection.close();
  }
}

function isRedis60(binary: string): boolean {
  return execFileSync(binary, ['--version'], { encoding: 'utf8' }).includes(' v=6.0.');
}
