import { expect } from 'chai';
import { ConnectionException } from 'pip-services4-commons-node';
import type { RedisLock } from '../../../lib';
import type { ConfigSource } from '../../../lib/contract/ConfigParams';
import { GUARD_KEY } from '../../../lib/protocol/constants';
import { HostileMaster } from '../../support/HostileMaster';
import { collectWarnings, GENEROUS_TIMEOUTS, LONG, thrownBy, useLocks } from '../../support/locks';
import { LOCK_USES } from '../../support/lockUses';
import { untilReady } from '../../support/readiness';
import { RedisServer } from '../../support/RedisServer';
import { RestrictedServer, startOneNodeCluster } from '../../support/RestrictedServer';
import { until } from '../../support/until';
import { useYoungServers } from '../../support/youngServers';

interface Server {
  readonly host: string;
  readonly port: number;
  stop(): Promise<void>;
}

describe('A server that restricts scripts', () => {
  const locks = useLocks();
  const running: Server[] = [];
  let warnings: string[] = [];
  afterEach(async () => {
    warnings = [];
    await Promise.all(running.splice(0).map((server) => server.stop()));
  });

  async function start<S extends Server>(count: number, startOne: () => Promise<S>): Promise<readonly S[]> {
    const servers = await Promise.all(Array.from({ length: count }, startOne));
    running.push(...servers);
    return servers;
  }

  /** A waiter that is not notified does not retry before the test times out. */
  const OPTIONS = { ...GENEROUS_TIMEOUTS, retry_timeout: 10 * LONG, retry_jitter: 0, ttl: 10 * LONG };
  const configOf = (servers: readonly Server[], keyPrefix: string) => ({
    connections: servers.map(({ host, port }) => ({ host, port })),
    options: { ...OPTIONS, restart_guard: 10 * LONG, key_prefix: keyPrefix },
  });

  async function open(config: ConfigSource): Promise<RedisLock> {
    const lock = await locks.open(config, collectWarnings(warnings));
    await untilReady(lock, LONG);
    return lock;
  }

  async function expectAllUsesToWork(config: ConfigSource): Promise<void> {
    const [first, second] = [await open(config), await open(config)];
    for (const use of Object.values(LOCK_USES)) await use(first, second);

    const lease = await first.mutex('stock').acquire();
    const waiting = second.mutex('stock').acquire({ timeout: 10 * LONG });
    await until(async () => (await first.inspect('stock')).waiters.length === 1, 'the second instance waits');
    await lease.release();
    await (await waiting).release();
    expect(warnings.filter((warning) => warning.includes('key_prefix'))).to.deep.equal([]);
  }

  const sameSlot = (): Promise<RestrictedServer> => RestrictedServer.sameSlot();
  const strictest = (): Promise<RestrictedServer> => RestrictedServer.sameSlot(['time', 'info', 'scan']);
  const sharded = (): Promise<RestrictedServer> => RestrictedServer.sharded();

  // The tags {locks} and {a} are on different shards of the sharded stand-in.
  for (const [title, startOne, count, keyPrefix] of [
    ['to declared keys', () => RestrictedServer.declaredKeys(), 3, ''],
    ['to one slot', sameSlot, 1, '{locks}'],
    ['to one slot, without TIME, INFO and SCAN', strictest, 3, "it's $& \\ {zámky}:"],
    ['to one shard', sharded, 1, '{locks}'],
    ['to one shard', sharded, 1, '{a}'],
    ['to one shard', sharded, 3, '{locks}'],
    ['to one shard', sharded, 3, '{a}'],
  ] as const) {
    it(`${title} supports every kind of lock, with ${count} master(s) and the prefix "${keyPrefix}"`, async () => {
      await expectAllUsesToWork(configOf(await start(count, startOne), keyPrefix));
    });
  }

  it("to commands other than SCAN lists the locks without reading the application's hashes", async () => {
    const [server] = (await start(1, strictest)) as [RestrictedServer];
    const lock = await open(configOf([server], '{locks}'));
    await lock.acquireLock(null, 'key', LONG);
    await server.backend.command('HSET', '{locks}session', 'user', 17);

    expect((await lock.list()).map(({ key }) => key)).to.eql(['key']);
    expect(await server.backend.command('INFO', 'errorstats')).not.to.include('WRONGTYPE');
  });

  it('to one slot supports every kind of lock over a cluster connection, without a prefix', async () => {
    const [server] = await start(1, strictest);
    const { options } = configOf([], '');
    await expectAllUsesToWork({ connection: { cluster: `127.0.0.1:${server?.port}` }, options });
  });

  it('to one slot gets its locks back after it loses data, although it has locks in other slots', async () => {
    const servers = await start(3, strictest);
    const [lock, otherService] = [await open(configOf(servers, '{locks}')), await open(configOf(servers, '{a}'))];
    await otherService.mutex('key').acquire();
    await lock.mutex('key').acquire();
    const isOn = async (server?: RestrictedServer): Promise<boolean> =>
      (await server?.backend.command('EXISTS', '{locks}key')) === 1;
    await until(async () => (await Promise.all(servers.map(isOn))).every(Boolean), 'all masters have the lock');

    await servers[0]?.backend.command('FLUSHALL');
    expect(await lock.mutex('key').tryAcquire()).to.equal(null);
    await until(() => isOn(servers[0]), 'the lock has been copied', LONG);
    await untilReady(lock, LONG);
  });

  describe('and has just been started', () => {
    useYoungServers();

    /** The guard record may have a hash tag, and each shard of a stand-in is a database. */
    const HAS_GRACE_END = `
      for db = 0, 1 do
        redis.pcall('select', db)
        for _, key in ipairs(redis.call('keys', '*guard*')) do
          if redis.call('hexists', key, 'graceEnd') == 1 then return 1 end
        end
      end`;

    async function startsGracePeriod(server: Server, backend: RedisServer): Promise<boolean> {
      await open(configOf([server], '{locks}'));
      return (await backend.command('EVAL', HAS_GRACE_END, 0)) === 1;
    }

    for (const [title, startOne] of [
      ['no uptime', sameSlot],
      ['no run id', () => RestrictedServer.declaredKeys()],
      ['no INFO', sharded],
    ] as const) {
      it(`has no grace period if its scripts get ${title}, unlike the server behind it`, async () => {
        const [server = expect.fail('there is no server')] = await start(1, startOne);

        expect(await startsGracePeriod(server, server.backend)).to.equal(false);
        expect(await startsGracePeriod(server.backend, server.backend)).to.equal(true);
      });
    }
  });

  describe('without a hash tag in the prefix', () => {
    for (const [title, startOne] of [
      ['one slot', sameSlot],
      ['one shard', sharded],
    ] as const) {
      it(`supports mutexes on ${title}, and open names the remedy for the rest`, async () => {
        const config = configOf(await start(1, startOne), 'app:');
        const first = await open(config);
        expect(warnings.filter((warning) => /key_prefix.*hash tag/.test(warning))).to.have.length(1);
        await LOCK_USES.mutex(first, await open(config));
      });
    }

    for (const [title, startOne, count] of [
      ['votes cannot read the guard record', sameSlot, 3],
      ['scripts cannot read the time', strictest, 1],
    ] as const) {
      it(`fails to open if ${title}, and names the remedy`, async () => {
        const lock = locks.create(configOf(await start(count, startOne), ''));
        const { message } = await thrownBy(lock.open(null), ConnectionException, 'NO_QUORUM');
        expect(message).to.match(/unsupported \(.*key_prefix.*hash tag/);
      });
    }

    it('supports every lock on one key if it is a real cluster node, and leaves no reader index behind', async () => {
      const [server] = await start(1, startOneNodeCluster);
      const config = configOf([server ?? expect.fail('there is no server')], '');
      const [first, second] = [await open(config), await open(config)];
      await LOCK_USES.semaphore(first, second);
      await LOCK_USES.readers(first, second);
      await LOCK_USES.fencing(first, second);
      expect(await server?.command('KEYS', '*prices*')).to.deep.equal([]);
    });
  });

  it('is refused if it is Garnet', async () => {
    const info = 'garnet_version:1.0.0\r\n';
    const reply = Buffer.from(`$${info.length}\r\n${info}\r\n`);
    const [backend] = await start(1, () => RedisServer.start());
    const garnet = await start(1, () => HostileMaster.start((name) => (name === 'INFO' ? reply : null), backend?.port));
    const { message } = await thrownBy(locks.create(configOf(garnet, '')).open(null), ConnectionException, 'NO_QUORUM');
    expect(message).to.match(/unsupported \(.*Garnet/);
  });

  describe('is told from an ordinary server without a failed command', () => {
    for (const keyPrefix of ['', '{locks}']) {
      it(`with the prefix "${keyPrefix}"`, async () => {
        const servers = await start(3, () => RedisServer.start());
        await open(configOf(servers, keyPrefix));
        for (const server of servers) {
          expect(await server.command('INFO', 'errorstats')).not.to.include('errorstat_');
          expect(await server.command('KEYS', '*')).to.deep.equal([GUARD_KEY]);
        }
      });
    }

    it('over a cluster connection', async () => {
      const [server] = await start(1, startOneNodeCluster);
      await open({ connection: { cluster: `127.0.0.1:${server?.port}` }, options: GENEROUS_TIMEOUTS });
      expect(await server?.command('INFO', 'errorstats')).not.to.include('errorstat_');
    });
  });
});
