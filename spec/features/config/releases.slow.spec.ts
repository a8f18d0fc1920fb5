/** Takes a lock with each configuration of a table, on the last release and on the current code. */
import { mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect } from 'chai';
import { Redis } from 'ioredis';
import { type SinonStub, stub } from 'sinon';
import * as current from '../../../lib';
import { isRedisClient } from '../../../lib/contract/ConfigParams';
import { RedisCluster } from '../../support/cluster/RedisCluster';
import { freePort } from '../../support/freePort';
import { GENEROUS_TIMEOUTS, LONG } from '../../support/locks';
import { RedisServer } from '../../support/RedisServer';
import { removeFolder } from '../../support/removeFolder';
import { SentinelServer } from '../../support/SentinelServer';
import { lastRelease } from '../../upgrades/releasedVersions';
import { type Arguments, CA_FILE, CONFIGURATIONS, PASSWORD, type Row, type Servers, setupOf } from './configurations';

type Library = typeof current;

/** The members that the clients of all packages have between them. */
interface Client {
  on(event: 'error', listener: () => void): unknown;
  destroy?(): unknown;
  disconnect?(): unknown;
  end?(flush: boolean): unknown;
}

/** Adds the timeouts to the options, wherever the configuration has those. */
function withTimeouts(config: unknown, options?: object): [unknown, object?] {
  const { options: section } = config as { readonly options?: object };
  if (section !== undefined && !isRedisClient(config))
    return [{ ...(config as object), options: { ...GENEROUS_TIMEOUTS, ...section } }];
  return [config, { ...GENEROUS_TIMEOUTS, ...options }];
}

describe('A configuration', () => {
  const clients: Client[] = [];
  const observers = new Map<string, Redis>();
  const running: { stop(): Promise<void> }[] = [];
  let folder: string;
  let servers: Servers;
  let consoleWarn: SinonStub;
  let keyCount = 0;

  async function start(name: string, args: readonly string[] = []): Promise<number> {
    const server = await RedisServer.start({ args });
    running.push(server);
    observers.set(name, new Redis(server.uri));
    return server.port;
  }

  before(async () => {
    // `ioredis` prints a warning when a server needs no password.
    consoleWarn = stub(console, 'warn');
    folder = mkdtempSync(join(tmpdir(), 'configurations-'));
    const socketPath = join(folder, 'redis.sock');
    const login = ['--requirepass', PASSWORD];
    const plain = await start('plain', ['--unixsocket', socketPath]);
    const [second, third] = [await start('second'), await start('third')];
    const auth = await start('auth', [...login, '--user', 'app', 'on', '>apppw', '~*', '&*', '+@all']);
    const tls = await freePort();
    const file = (name: string): string => join(dirname(CA_FILE), name);
    const certificate = ['--tls-cert-file', file('server.crt'), '--tls-key-file', file('server.key')];
    await start('tls', [...login, '--tls-port', String(tls), ...certificate, '--tls-auth-clients', 'no']);
    const sentinel = await SentinelServer.start([{ name: 'main', port: auth, quorum: 1, password: PASSWORD }]);
    running.push(sentinel);
    const cluster = await RedisCluster.start({ primaries: 1 });
    running.push(cluster);
    const nodePort = cluster.nodes[0]?.port ?? 0;
    observers.set('cluster', new Redis(nodePort, '127.0.0.1'));
    const keep = <T extends object>(client: T): T => {
      clients.push(client as Client);
      (client as Client).on('error', () => {});
      return client;
    };
    servers = {
      ports: { plain, second, third, auth, tls, cluster: nodePort, sentinel: sentinel.port },
      socketPath,
      keep,
    };
  });

  afterEach(async () => {
    for (const client of clients.splice(0)) {
      await (client.destroy ?? client.disconnect ?? (() => client.end?.(true))).call(client);
    }
  });

  after(async () => {
    consoleWarn.restore();
    for (const observer of observers.values()) observer.disconnect();
    await Promise.all(running.map((server) => server.stop()));
    removeFolder(folder);
  });

  async function placesOf(key: string): Promise<readonly string[]> {
    const places: string[] = [];
    for (const [name, observer] of observers) {
      for (const db of name === 'cluster' ? [0] : [0, 1, 2, 3]) {
        await observer.select(db);
        const [found] = await observer.keys(`*${key}`);
        if (found !== undefined)
          places.push(name === 'cluster' ? name : `${name}/${db}/${found.slice(0, -key.length)}`);
      }
    }
    return places;
  }

  /** Takes a lock, and returns the places that have its key. */
  async function lockWith(library: Library, args: Arguments, key: string): Promise<readonly string[]> {
    if ('clients' in args) {
      const redlock = new library.Redlock(args.clients as current.RedisClient[], {
        ...args.settings,
        options: GENEROUS_TIMEOUTS,
      });
      return redlock.using([key], LONG, () => placesOf(key));
    }
    const lock = new library.RedisLock(...(withTimeouts(...args) as ConstructorParameters<Library['RedisLock']>));
    try {
      return await lock.mutex(key).withLock(() => placesOf(key));
    } finally {
      await lock.close(null);
    }
  }

  /** Returns the expected place if the lock is stored there, or else what has happened instead. */
  async function outcomeOf(library: Library, [, place, make]: Row): Promise<string> {
    const args = await make(setupOf(servers));
    let places: readonly string[];
    try {
      places = await lockWith(library, args, `key-${(keyCount += 1)}-`);
    } catch (error) {
      return `failed: ${(error as Error).message}`;
    }
    // A lock is granted as soon as a majority has it, so the last master may not have it yet.
    const expected = place.split(',');
    const isThere = places.length > expected.length / 2 && places.every((found) => expected.includes(found));
    return isThere ? place : places.join();
  }

  for (const row of CONFIGURATIONS) {
    const [title, place] = row;
    it(`locks in ${place} with ${title}`, async () => {
      expect(await outcomeOf(lastRelease(), row), 'the last release').to.equal(place);
      expect(await outcomeOf(current, row)).to.equal(place);
    });
  }
});
