import { expect } from 'chai';
import { ConfigException, ConnectionException } from 'pip-services4-commons-node';
import { ConfigParams, Descriptor, References } from '../../../lib';
import { closeAndRelease } from '../../support/closeAndRelease';
import { MasterConnection } from '../../support/MasterConnection';
import { RedisServer } from '../../support/RedisServer';
import { until } from '../../support/until';
import { addressesOf, existsOnAll, LONG, thrownBy, useLocks, valuesOn } from '../../support/locks';

/** The connect_timeout for an open that is expected to fail. It leaves time for the masters to reply. */
const CONNECT_TIMEOUT_MS = 2000;

describe('The connections of a lock', () => {
  const locks = useLocks();
  let servers: readonly RedisServer[] = [];
  let [first, folder] = [{ host: '', port: 0 }, ''];

  before(async () => {
    servers = await Promise.all([0, 1, 2].map(() => RedisServer.start({ args: ['--unixsocket', 'redis.sock'] })));
    first = { host: '127.0.0.1', port: servers[0]?.port ?? 0 };
    folder = ((await servers[0]?.command('CONFIG', 'GET', 'dir')) as string[])[1] ?? '';
  });
  afterEach(async () => {
    await Promise.all(servers.map((server) => server.command('FLUSHALL')));
  });
  after(async () => {
    await Promise.all(servers.map((server) => server.stop()));
  });

  /** Returns which of the databases 0 to 3 on the first server contain the key. */
  const databasesOf = async (key: string): Promise<readonly number[]> => {
    const client = new MasterConnection(first);
    const found: number[] = [];
    for (const db of [0, 1, 2, 3]) {
      await client.call('SELECT', db);
      if ((await client.call('EXISTS', key)) === 1) found.push(db);
    }
    client.close();
    return found;
  };

  it('are read from each form of the configuration', async () => {
    const [a, b, c] = addressesOf(servers);
    const configs: readonly (readonly [config: object, quorum: number])[] = [
      [{ connection: a }, 1],
      [ConfigParams.fromTuples('connection.ip', a?.host, 'connection.port', a?.port), 1],
      [{ connections: { x: a, y: b, z: c } }, 2],
      [{ connections: servers.map(({ uri }) => ({ uri })) }, 2],
      [ConfigParams.fromString(`connections.0.uri=${servers[0]?.uri};connections.1.uri=${servers[1]?.uri}`), 2],
    ];
    for (const [config, quorum] of configs) {
      // These configurations are overlapping sets of the same masters, which the restart guard would treat as data
      // loss.
      const lock = await locks.open({ ...config, 'options.restart_guard': 0 });
      expect(lock.getStatus().quorum).to.equal(quorum);
      expect(await lock.tryAcquireLock('123', 'key', LONG)).to.equal(true);
      await closeAndRelease(lock);
    }
  });

  it('use the configured database', async () => {
    for (const [db, config] of [
      [3, { ...first, db: 3 }],
      [2, { uri: `redis://127.0.0.1:${first.port}/2` }],
      [1, { uri: `unix://${folder}/redis.sock?db=1` }],
      [0, first],
    ] as const) {
      const lock = await locks.open({ connection: config });
      await lock.acquireLock('123', `key ${db}`, LONG);
      expect(await databasesOf(`key ${db}`)).to.deep.equal([db]);
      await lock.releaseLock('123', `key ${db}`);
      expect(await databasesOf(`key ${db}`)).to.deep.equal([]);
    }
  });

  it('use that database after a reconnection', async () => {
    const lock = await locks.open({ connection: { ...first, db: 3 } });
    await servers[0]?.command('CLIENT', 'KILL', 'TYPE', 'normal');
    await until(() => lock.tryAcquireLock('123', 'key', LONG), 'the lock is connected again');
    expect(await databasesOf('key')).to.deep.equal([3]);
  });

  it('fail for a database that does not exist, instead of using database 0', async () => {
    const lock = locks.create({ connection: { ...first, db: 99 }, options: { connect_timeout: CONNECT_TIMEOUT_MS } });
    const thrown = await thrownBy(lock.open('123'), ConnectionException, 'NO_QUORUM');
    expect(thrown.message).to.include(`127.0.0.1:${first.port}: `).and.include('DB index is out of range');
  });

  it('leave a master without a vote if its database does not exist', async () => {
    const lock = await locks.open({ connections: [{ ...first, db: 99 }, ...addressesOf(servers.slice(1))] });
    await lock.acquireLock('123', 'key', LONG);
    await until(
      async () => !(await valuesOn(servers.slice(1), 'key')).includes(null),
      'the other masters have the lock',
    );

    expect(await databasesOf('key')).to.deep.equal([]);
    expect(lock.getStatus().masters[0]).to.include({ state: 'unavailable' });
    expect(lock.getStatus().masters[0]?.lastError).to.include('DB index is out of range');
  });

  it('can use a Unix socket, and the status shows its path as the address', async () => {
    const lock = await locks.open({ connection: { uri: `unix://${folder}/redis.sock` } });
    expect(await lock.tryAcquireLock('123', 'key', LONG)).to.equal(true);
    expect(lock.getStatus().masters[0]).to.include({ address: `${folder}/redis.sock`, state: 'ready' });

    const nowhere = locks.create({
      uri: `unix://${folder}/none.sock`,
      options: { connect_timeout: CONNECT_TIMEOUT_MS },
    });
    const thrown = await thrownBy(nowhere.open('123'), ConnectionException, 'NO_QUORUM');
    expect(thrown.message).to.include(`${folder}/none.sock: unreachable (`).and.include('ENOENT');
  });

  it('cannot include the same server twice', async () => {
    for (const duplicates of [
      [first, first],
      [first, { uri: `redis://127.0.0.1:${first.port}/5` }],
      [{ uri: `unix://${folder}/redis.sock` }, { uri: `unix://${folder}/redis.sock?db=1` }],
    ]) {
      const lock = locks.create({ connections: [...duplicates, ...addressesOf(servers.slice(1))] });
      const thrown = await thrownBy(lock.open('123'), ConfigException, 'DUPLICATE_MASTER');
      expect(thrown.details.getAsString('connections')).to.equal('0, 1');
    }
  });

  it('include all addresses that discovery returns for a key', async () => {
    const found = addressesOf(servers).map((address) => ConfigParams.fromValue(address));
    const discovery = { resolveAll: async (_: unknown, key: string) => (key === 'masters' ? found : []) };
    const references = References.fromTuples(new Descriptor('app', 'discovery', 'x', 'y', '1.0'), discovery);
    const lock = await locks.open({ connection: { discovery_key: 'masters' } }, references);
    await lock.acquireLock('123', 'key', LONG);

    expect(lock.getStatus().quorum).to.equal(2);
    await until(() => existsOnAll(servers, 'key'), 'every master has the lock');
    const unknown = locks.create({ connection: { discovery_key: 'nobody' } }, references);
    await thrownBy(unknown.open('123'), ConfigException, 'BAD_CONNECTION');
  });

  it('are requested from discovery at each open', async () => {
    let lookups = 0;
    const resolveAll = async (): Promise<readonly object[]> => {
      const { host, port } = servers[lookups++] ?? first;
      return [ConfigParams.fromTuples('host', host, 'port', port)];
    };
    const references = References.fromTuples(new Descriptor('app', 'discovery', 'x', 'y', '1.0'), { resolveAll });
    const lock = locks.create({ discovery_key: 'masters' }, references);
    for (const { port } of servers) {
      await lock.open('123');
      expect(lock.getStatus().masters.map(({ address }) => address)).to.deep.equal([`127.0.0.1:${port}`]);
      await lock.close('123');
    }
  });
});
