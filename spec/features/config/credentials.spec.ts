import { expect } from 'chai';
import { inspect } from 'node:util';
import { ConnectionException } from 'pip-services4-commons-node';
import { ConfigParams, Descriptor, References, type IReferences, type RedisLock } from '../../../lib';
import { closeAndRelease } from '../../support/closeAndRelease';
import { MasterConnection } from '../../support/MasterConnection';
import { RedisServer } from '../../support/RedisServer';
import { FAILING_OPEN, LONG, thrownBy, useLocks } from '../../support/locks';

/** The connect_timeout for an open that is expected to fail. It leaves time for the masters to reply. */
const CONNECT_TIMEOUT_MS = 2000;
const PASSWORD = 'hunter2 /?#%@:"';
const APP_PASSWORD = 'app-hunter2';

describe('The credentials of a lock', () => {
  const locks = useLocks();
  let servers: readonly RedisServer[] = [];

  before(async () => {
    // The ACL user `app` has every permission that a lock needs. The user `guest` can only connect.
    const app = ['--user', 'app', 'on', `>${APP_PASSWORD}`, '~*', '&*', '+@all'];
    const guest = ['--user', 'guest', 'on', `>${APP_PASSWORD}`, '~*', '+ping', '+hello', '+info', '+select', '+auth'];
    servers = await Promise.all(
      [0, 1, 2].map(() => RedisServer.start({ args: ['--requirepass', PASSWORD, ...app, ...guest] })),
    );
  });
  afterEach(async () => {
    await Promise.all(servers.map((server) => server.command('FLUSHALL')));
  });
  after(async () => {
    await Promise.all(servers.map((server) => server.stop()));
  });

  /** Opens a lock with timeouts that are long enough for a busy machine. */
  const open = (config: object, references?: IReferences): Promise<RedisLock> => locks.open({ ...config }, references);
  /** Returns connections named `m0`, `m1` and `m2`. */
  const connections = (extraFields: (index: number) => object = () => ({})): Record<string, object> =>
    Object.fromEntries(servers.map(({ host, port }, index) => [`m${index}`, { host, port, ...extraFields(index) }]));
  /** Returns the ACL user of each connection to the server, except the test's own connection. */
  const usersOn = async (server: RedisServer | undefined): Promise<readonly string[]> => {
    const lines = String(await server?.command('CLIENT', 'LIST'))
      .trim()
      .split('\n');
    const others = lines.filter((line) => !line.includes('cmd=client'));
    return others.map((line) => / user=(\S+)/.exec(line)?.[1] ?? '');
  };
  const withWrongPasswords = (count: number): object =>
    connections((index) => ({ password: index < count ? 'bad-guess' : PASSWORD }));

  it('can be one password for every master', async () => {
    const lock = await open({ connections: connections(), credential: { password: PASSWORD } });
    expect(await lock.tryAcquireLock('123', 'key', LONG)).to.equal(true);
    expect(lock.getStatus().masters.map(({ state }) => state)).to.deep.equal(['ready', 'ready', 'ready']);
    expect(await usersOn(servers[0])).to.deep.equal(['default']);
  });

  it('can be a user with a password', async () => {
    const lock = await open({
      connections: connections(),
      credential: { username: 'app', password: APP_PASSWORD },
    });
    expect(await lock.tryAcquireLock('123', 'key', LONG)).to.equal(true);
    for (const server of servers) expect(await usersOn(server)).to.deep.equal(['app']);
  });

  it('can be different for each master, by the name of its connection', async () => {
    const credentials = {
      m2: { username: 'app', password: APP_PASSWORD },
      m1: { password: PASSWORD },
      m0: { username: 'default', password: PASSWORD },
    };
    await open({ connections: connections(), credentials });
    expect(await Promise.all(servers.map(usersOn))).to.deep.equal([['default'], ['default'], ['app']]);
  });

  it('can come from a credential store', async () => {
    const store = { lookup: async () => ConfigParams.fromTuples('username', 'app', 'password', APP_PASSWORD) };
    const references = References.fromTuples(new Descriptor('app', 'credential-store', 'x', 'y', '1.0'), store);
    await open({ connections: connections(), credential: { store_key: 'redis' } }, references);
    for (const server of servers) expect(await usersOn(server)).to.deep.equal(['app']);
  });

  it('can be part of a URI that also names a database', async () => {
    const [server] = servers;
    const uris = [`redis://app:${APP_PASSWORD}@127.0.0.1:${server?.port}/3`];
    uris.push(`redis://:${encodeURIComponent(PASSWORD)}@127.0.0.1:${server?.port}/3`);
    for (const uri of uris) {
      const lock = await open({ uri });
      await lock.acquireLock('123', 'key', LONG);
      const client = new MasterConnection({ host: '127.0.0.1', port: server?.port ?? 0, password: PASSWORD });
      expect(await client.call('EXISTS', 'key')).to.equal(0);
      await client.call('SELECT', 3);
      expect(await client.call('EXISTS', 'key')).to.equal(1);
      client.close();
      await closeAndRelease(lock);
    }
  });

  it('may be wrong for a minority of masters, which then cannot vote and report why', async () => {
    const lock = await open({ connections: withWrongPasswords(1) });
    expect(await lock.tryAcquireLock('123', 'key', LONG)).to.equal(true);
    const [rejected, ...others] = lock.getStatus().masters;

    expect(rejected)
      .to.include({ state: 'unavailable' })
      .with.property('lastError')
      .that.matches(/^wrong-password: /);
    expect(others.map(({ state, lastError }) => [state, lastError])).to.deep.equal(Array(2).fill(['ready', null]));
    expect(inspect(lock.getStatus())).not.to.include('bad-guess');
  });

  const causes: readonly (readonly [title: string, cause: string, config: () => object])[] = [
    ['a wrong password', 'wrong-password', () => ({ connections: withWrongPasswords(2) })],
    ['no password', 'no-password', () => ({ connections: connections() })],
    [
      'a user without the required ACL permissions',
      'no-permission',
      () => ({ connections: connections(), credential: { username: 'guest', password: APP_PASSWORD } }),
    ],
    [
      'an unknown user',
      'wrong-password',
      () => ({ connections: connections(), credential: { username: 'nobody', password: APP_PASSWORD } }),
    ],
  ];
  for (const [title, cause, config] of causes) {
    it(`cause NO_QUORUM with ${title}`, async () => {
      const lock = locks.create({ ...config(), options: { ...FAILING_OPEN, connect_timeout: CONNECT_TIMEOUT_MS } });
      const thrown = await thrownBy(lock.open('123'), ConnectionException, 'NO_QUORUM');

      const reasons = thrown.details.getAsString('masters');
      for (const { port } of servers.slice(0, 2)) expect(reasons).to.include(`127.0.0.1:${port}: ${cause} (`);
      const shown = inspect(thrown, { depth: 20, showHidden: true }) + JSON.stringify(thrown) + thrown.message;
      expect(shown).not.to.include('bad-guess').and.not.to.include('hunter2');
    });
  }
});
