import { expect } from 'chai';
import { Redis } from 'ioredis';
import { stub } from 'sinon';
import { type RedisClient, RedisLock } from '../../../lib';
import { RedisServer } from '../../support/RedisServer';
import { configMessageOf } from '../../support/configErrorOf';
import { collectWarnings, GENEROUS_TIMEOUTS } from '../../support/locks';
import { until } from '../../support/until';

/** The members of the `redis` clients that these specs use. The types of the versions are incompatible. */
interface NodeRedis extends RedisClient, NodeJS.EventEmitter {
  connect(): Promise<unknown>;
  disconnect(): Promise<unknown>;
  select(db: number | string, callback?: () => void): Promise<unknown>;
  sendCommand(args: string[]): Promise<unknown>;
}

interface Package {
  createClient(options: object): NodeRedis;
}

// eslint-disable-next-line @typescript-eslint/no-require-imports
const load = (name: string): Package => require(name) as Package;

describe('A client that has selected another database', () => {
  let server: RedisServer;
  let url = '';
  let warnings: string[] = [];
  const cleanups: (() => unknown)[] = [];

  before(async () => {
    server = await RedisServer.start();
    url = `redis://127.0.0.1:${server.port}`;
    await server.command('ACL', 'SETUSER', 'limited', 'on', '>secret', '~*', '&*', '+@all', '-client');
  });
  afterEach(async () => {
    for (const cleanup of cleanups.splice(0).reverse()) await cleanup();
    await server.command('FLUSHALL');
    warnings = [];
  });
  after(() => server.stop());

  async function open(client: RedisClient): Promise<RedisLock> {
    const lock = new RedisLock(client, GENEROUS_TIMEOUTS);
    cleanups.push(() => lock.close(null));
    lock.setReferences(collectWarnings(warnings));
    await lock.open(null);
    return lock;
  }

  /** Acquires a lock with the client's settings, and returns the databases that then contain keys. */
  async function databasesUsedBy(client: RedisClient): Promise<string[]> {
    await (await open(client)).mutex('orders/17', { ttl: 60_000 }).acquire();
    return String(await server.command('INFO', 'keyspace')).match(/^db\d+/gm) ?? [];
  }

  async function connect(name: string, options: object = {}): Promise<NodeRedis> {
    const client = load(name).createClient({ url, ...options });
    cleanups.push(() => client.disconnect());
    await client.connect();
    return client;
  }

  it('causes no warning if it cannot report its database during an outage', async () => {
    const ownServer = await RedisServer.start();
    cleanups.push(() => ownServer.stop());
    const client = await connect('redis', { url: `redis://127.0.0.1:${ownServer.port}` });
    await open(client);
    // Only the lock loses its connection, because the client's attempts to reconnect would leave a timer behind.
    await client.sendCommand(['CONFIG', 'SET', 'requirepass', 'unknown']);
    await client.sendCommand(['CLIENT', 'KILL', 'USER', 'default']);
    const sendCommand = stub(client, 'sendCommand').rejects();
    await until(() => sendCommand.callCount > 1, 'the client has been asked twice');

    expect(warnings.join()).not.to.include('CLIENT INFO');
  });

  it('locks in database 0, without a warning, if its db is NaN', async () => {
    const client = new Redis(url, { db: NaN, lazyConnect: true });

    expect(await databasesUsedBy(client)).to.deep.equal(['db0']);
    expect(warnings).to.deep.equal([]);
  });

  it('is refused with redis4 in legacy mode', async () => {
    const client = await connect('redis4', { legacyMode: true });
    await new Promise<void>((resolve) => void client.select(2, resolve));

    expect(await configMessageOf(() => open(client))).to.include('has selected database 2');
  });

  it('falls back to the configured database with a warning while a command blocks the client', async () => {
    const client = await connect('redis');
    client.sendCommand(['BLPOP', 'jobs', '0']).catch(() => {});

    expect(await databasesUsedBy(client)).to.deep.equal(['db0']);
    expect(warnings.join()).to.include('CLIENT INFO');
  });

  it('warns if CLIENT INFO is denied, unless the options of the client name a database', async () => {
    const credentials = { username: 'limited', password: 'secret' };
    const count = (): number => warnings.filter((warning) => warning.includes('which database')).length;
    await open(await connect('redis', { ...credentials, database: 0 }));
    expect(count()).to.equal(0);
    await open(await connect('redis', credentials));
    expect(count()).to.equal(1);
  });

  it('is refused if its URL has a ?db= that it ignores, and accepted with that database in the path', async () => {
    const client = await connect('redis', { url: `${url}?db=2` });

    expect(await configMessageOf(() => open(client))).to.match(/\?db=.*Stop all processes/);
    expect(await databasesUsedBy(await connect('redis', { url: `${url}/2` }))).to.deep.equal(['db2']);
  });

  it('is refused by an open lock only until it is back, and can still release', async () => {
    const client = new Redis(url);
    cleanups.push(() => client.disconnect());
    const mutex = (await open(client)).mutex('key');
    const lease = await mutex.acquire();
    await client.select(2);

    await lease.release();
    expect(await configMessageOf(() => mutex.acquire())).to.include('has since selected database 2');
    await client.select(0);
    expect(await mutex.tryAcquire()).not.to.equal(null);
  });

  it('makes an open lock warn once, and report that it is not ready, until it is back', async () => {
    const client = new Redis(url);
    cleanups.push(() => client.disconnect());
    const lock = await open(client);
    await client.select(2);
    for (const key of ['a', 'b']) await configMessageOf(() => lock.mutex(key).tryAcquire());

    expect(warnings).to.have.lengthOf(1);
    expect(warnings[0]).to.include('has since selected database 2');
    expect([lock.isReady(), lock.getStatus().canLock]).to.deep.equal([false, false]);
    await client.select(0);
    expect(lock.isReady()).to.equal(true);
  });

  for (const name of ['redis', 'redis6']) {
    for (const [state, login] of [
      ['connected', {}],
      ['not connected', null],
      ['denied CLIENT INFO', { username: 'limited', password: 'secret' }],
    ] as const) {
      it(`is refused with a database beside a URL with /0, with advice that works, if ${name} is ${state}`, async () => {
        const databasesWith = async (path: string): Promise<string[]> => {
          const options = { url: url + path, database: 2, ...login };
          return databasesUsedBy(login ? await connect(name, options) : load(name).createClient(options));
        };
        expect(await configMessageOf(() => databasesWith('/0'))).to.include('connects to database 2');
        await cleanups.pop()?.();
        await server.command('FLUSHALL');
        warnings = [];

        expect(await databasesWith('/2')).to.deep.equal(['db2']);
        expect(warnings.join()).not.to.include('database');
      });
    }
  }
});
