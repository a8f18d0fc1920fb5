/** The client is the judge: a lock must be where a key that is written through the client is, or be refused. */
import { randomUUID } from 'node:crypto';
import { rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect } from 'chai';
import { RedisLock } from '../../../lib';
import { RedisCluster } from '../../support/cluster/RedisCluster';
import { configMessageOf } from '../../support/configErrorOf';
import { GENEROUS_TIMEOUTS } from '../../support/locks';
import { RedisServer } from '../../support/RedisServer';
import { SentinelServer } from '../../support/SentinelServer';
import { until } from '../../support/until';
import { type Client, load, type Scene, WAYS } from './ways';

const host = '127.0.0.1';
/** Returns the databases that have a key which ends in the argument. A cluster node may reject SELECT. */
const FIND = `
  local found = {}
  for db = 0, 3 do
    if not redis.pcall('SELECT', db).err and redis.call('KEYS', '*' .. ARGV[1])[1] then found[#found + 1] = db end
  end
  return found`;

describe('The place of a lock that is created from a client', () => {
  const path = join(tmpdir(), `redlock-placement-${process.pid}.sock`);
  const cleanups: (() => unknown)[] = [];
  let main: RedisServer;
  let other: RedisServer;
  let sentinel: SentinelServer;
  let cluster: RedisCluster;

  before(async () => {
    [main, other] = await Promise.all([RedisServer.start({ args: ['--unixsocket', path] }), RedisServer.start()]);
    sentinel = await SentinelServer.start([{ name: 'locks', port: main.port, quorum: 2 }]);
    cluster = await RedisCluster.start();
  });
  afterEach(async () => {
    for (const cleanup of cleanups.splice(0).reverse()) await cleanup();
  });
  after(async () => {
    await Promise.all([main, other, sentinel, cluster].map((server) => server.stop()));
    rmSync(path, { force: true });
  });

  const servers = () => [main, other, ...cluster.nodes];

  async function placeOf(key: string): Promise<string> {
    const places = new Set<string>();
    for (const server of servers()) {
      const databases = (await server.command('EVAL', FIND, 0, key)) as readonly number[];
      const name = server === main || server === other ? server.port : 'cluster';
      for (const db of databases) places.add(`${name}/${db}`);
    }
    expect(places).to.have.lengthOf(1);
    return [...places].join();
  }

  function sceneFor(name: string): Scene {
    const api = load(name);
    return {
      api,
      create: (...args) => (name.startsWith('io') ? new api.default(...args) : api.createClient(...args)),
      url: `redis://${host}:${main.port}`,
      port: main.port,
      path,
      otherUrl: `redis://${host}:${other.port}`,
      otherPort: other.port,
      sentinels: [{ host, port: sentinel.port }],
      node: { host, port: cluster.nodes[0]?.port ?? 0 },
    };
  }

  async function placeOfClient(name: string, client: Client): Promise<string> {
    const key = randomUUID();
    const set = name === 'redis3' ? promisify(client.set.bind(client)) : client.set.bind(client);
    // ioredis 4 and 5 send a command that was queued during a reconnection to the database of their options.
    await until(() => client.status?.includes('connect') !== true, 'the client has connected');
    // Some clients reject a command while they reconnect.
    await until(() => Promise.resolve(set(key, '1')).then(Boolean, () => false), 'the client has written its key');
    return placeOf(key);
  }

  for (const [name, ways] of Object.entries(WAYS)) {
    for (const [title, way] of Object.entries(ways)) {
      it(`${name}: ${title}`, async () => {
        const scene = sceneFor(name);
        const client = way.make(scene).on('error', () => {});
        cleanups.push(() =>
          name === 'redis3' ? client.end(true) : client.destroy ? client.destroy() : client.disconnect(),
        );
        if (client.isOpen === false && !way.isLazy) await client.connect();
        await way.before?.(client, scene);
        const warnings: string[] = [];
        // The other warnings are about the servers, and the connections that the test closes.
        const warn = (line: string): unknown => line.includes('client in') && warnings.push(line);
        const open = async (): Promise<RedisLock> => {
          const lock = new RedisLock(client, { ...GENEROUS_TIMEOUTS, logger: { warn } });
          cleanups.push(() => lock.close());
          await lock.open();
          if (way.isLazy) await client.connect();
          await way.after?.(client, scene);
          return lock;
        };
        const compare = async (lock: RedisLock): Promise<string> => {
          const [key, expected] = [randomUUID(), await placeOfClient(name, client)];
          const place = await lock.mutex(key, { timeout: 20_000 }).withLock(() => placeOf(key));
          expect(warnings).to.eql([]);
          if (way.isUnnoticed) expect(place).not.to.equal(expected);
          else expect(place).to.equal(expected);
          return place;
        };
        if (way.refusal) return void expect(await configMessageOf(() => open().then(compare))).to.match(way.refusal);
        const lock = await open();
        const first = await compare(lock);
        await Promise.all(servers().map((server) => server.command('CLIENT', 'KILL', 'TYPE', 'normal')));
        expect(await compare(lock), 'the place after a reconnection').to.equal(first);
      });
    }
  }
});
