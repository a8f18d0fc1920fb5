import type { LookupFunction } from 'node:net';
import { expect } from 'chai';
import { Cluster, Redis } from 'ioredis';
import { ConnectionException } from 'pip-services4-commons-node';
import type { createSentinel } from 'redis';
import { createClient } from 'redis';
import { RedisLock } from '../../../lib';
import { parseConfig } from '../../../lib/config/LockConfig';
import { RedisCluster } from '../../support/cluster/RedisCluster';
import { freePort } from '../../support/freePort';
import { GENEROUS_TIMEOUTS, thrownBy } from '../../support/locks';
import { RedisServer } from '../../support/RedisServer';
import { SentinelServer } from '../../support/SentinelServer';
import { resolveMasters } from '../../support/resolveMasters';

/** Loads a package without its types, because the declarations of different versions conflict. */
// eslint-disable-next-line @typescript-eslint/no-require-imports
const load = <T>(name: string): T => require(name) as T;

const host = '127.0.0.1';
const lazyConnect = true;

/** Resolves every name to the loopback address, after a delay. */
const lookupAfter =
  (delayMs: number): LookupFunction =>
  (_name, { all }, done) =>
    void setTimeout(() => (all === true ? done(null, [{ address: host, family: 4 }]) : done(null, host, 4)), delayMs);

describe('A lock that is created from a client', () => {
  const cleanups: (() => unknown)[] = [];
  let server: RedisServer;
  let sentinel: SentinelServer;
  let cluster: RedisCluster;

  before(async () => {
    server = await RedisServer.start({ args: ['--requirepass', 'one'] });
    const group = { name: 'locks', port: server.port, quorum: 1, password: 'one' };
    [sentinel, cluster] = await Promise.all([SentinelServer.start([group], ['requirepass two']), RedisCluster.start()]);
  });
  afterEach(async () => {
    for (const cleanup of cleanups.splice(0).reverse()) await cleanup();
  });
  after(() => Promise.all([sentinel.stop(), server.stop(), cluster.stop()]));

  const lockFrom = (client: ConstructorParameters<typeof RedisLock>[0], options: object = GENEROUS_TIMEOUTS) => {
    const lock = new RedisLock(client, options);
    cleanups.push(() => lock.close());
    return lock;
  };
  const expectToLock = async (lock: RedisLock): Promise<void> => {
    expect(await lock.mutex('key').withLock(() => 'done')).to.equal('done');
  };

  it('uses the password of a later auth() of redis 3', async () => {
    type Client = { auth(password: string): void; end(flush: boolean): void; duplicate(): unknown };
    const client = load<{ createClient(port: number, host: string): Client }>('redis3').createClient(server.port, host);
    client.auth('one');
    cleanups.push(() => client.end(false));
    await expectToLock(lockFrom(client));
  });

  it('names auth() if the client does not keep its password', async () => {
    const client = await createClient({ socket: { host, port: server.port }, disableClientInfo: true }).connect();
    cleanups.push(() => client.destroy());
    await client.auth({ password: 'one' });
    const { message } = await thrownBy(lockFrom(client).open(), ConnectionException, 'NO_QUORUM');
    expect(message).to.include('auth()');
  });

  it('uses socket.lookup of redis', async () => {
    const socket = { host: 'redis.test', port: server.port, lookup: lookupAfter(0) };
    await expectToLock(lockFrom(createClient({ socket, password: 'one' })));
  });

  it("allows the client's time to connect", async () => {
    const socket = { host: 'redis.test', port: server.port, lookup: lookupAfter(2_500), connectTimeout: 60_000 };
    const lock = lockFrom(createClient({ socket, password: 'one' }), { node_timeout: 2_000 });
    await lock.open();
    await expectToLock(lock);
  });

  const timeouts: [client: object, options: object, nodeTimeoutMs: number, connectTimeoutMs: number][] = [
    [{}, {}, 500, 2_000],
    [{ connectTimeout: 100, commandTimeout: 100 }, {}, 500, 2_000],
    [{ connectTimeout: 7_000 }, {}, 500, 7_000],
    [{ commandTimeout: 900 }, {}, 900, 10_000],
    [{ commandTimeout: 60_000 }, {}, 2_000, 10_000],
    [{ connectTimeout: 7_000, commandTimeout: 900 }, { node_timeout: 50, connect_timeout: 60 }, 50, 60],
  ];
  for (const [settings, options, nodeTimeoutMs, connectTimeoutMs] of timeouts) {
    it(`takes its timeouts from ${JSON.stringify(settings)} and ${JSON.stringify(options)}`, () => {
      const client = new Redis({ host, port: server.port, lazyConnect, ...settings });
      expect(parseConfig(client, options).options).to.include({ nodeTimeoutMs, connectTimeoutMs });
    });
  }

  it('uses dnsLookup of an ioredis cluster', async () => {
    const nodes = cluster.nodes.map(({ port }) => ({ host: 'redis.test', port }));
    await expectToLock(lockFrom(new Cluster(nodes, { lazyConnect, dnsLookup: (_name, done) => done(null, host) })));
  });

  it('finds a cluster of which only the last startup node is up', async () => {
    const dead = await Promise.all([1, 2, 3, 4, 5, 6].map(async () => ({ port: await freePort() })));
    const nodes = [...dead, ...cluster.nodes.slice(0, 1)].map(({ port }) => ({ host, port }));
    await expectToLock(
      lockFrom(new Cluster(nodes, { lazyConnect }), { node_timeout: 10_000, connect_timeout: 10_000 }),
    );
  });

  for (const name of ['redis', 'redis6']) {
    const create = (options: object = {}) =>
      load<{ createSentinel: typeof createSentinel }>(name).createSentinel({
        name: 'locks',
        sentinelRootNodes: [{ host, port: sentinel.port }],
        nodeClientOptions: { password: 'one', database: 3 },
        sentinelClientOptions: { password: 'two' },
        ...options,
      });

    it(`uses the Sentinels, passwords and database of createSentinel() of ${name}`, async () => {
      const client = await create().connect();
      cleanups.push(() => client.destroy());
      const lock = lockFrom(client);
      expect(await lock.mutex('key').withLock(() => client.exists('key'))).to.equal(1);
      expect(lock.getStatus().masters[0]?.address).to.equal(`locks@${host}:${sentinel.port}`);
    });

    it(`keeps apart unconnected Sentinel clients of ${name} that are read at the same time`, async () => {
      const addressOf = async (group: string): Promise<unknown> =>
        (await resolveMasters(null, parseConfig(create({ name: group })), null))[0]?.address.split('@')[0];
      expect(await Promise.all(['a', 'b', 'c'].map(addressOf))).to.deep.equal(['a', 'b', 'c']);
    });
  }
});
