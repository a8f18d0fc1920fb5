import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'chai';
import type { RedisLock } from '../../../lib';
import { DELETE_ORPHAN } from '../../../lib/protocol/release';
import { SINGLE_MASTER_SCRIPTS } from '../../../lib/protocol/scripts';
import { GENEROUS_TIMEOUTS, LONG, useLocks } from '../../support/locks';
import { MasterConnection } from '../../support/MasterConnection';
import { RedisServer } from '../../support/RedisServer';
import { TcpProxy } from '../../support/TcpProxy';
import { until } from '../../support/until';

/** A handshake without an upload stays below this, and the scripts are many times larger. */
const HANDSHAKE_BYTES = 5000;

/** The rules of a user who lacks `+script|exists`. */
const RULES = (
  'on >secret ~* &* +eval +evalsha +exists +get +set +del +type +pttl +hget +hmget +hset +time +hello +info ' +
  '+client|id +client|info +client|kill +script|load'
).split(' ');

describe('A new connection', () => {
  const locks = useLocks();
  let server: RedisServer;
  let proxy: TcpProxy;
  let admin: MasterConnection;

  beforeEach(async () => {
    server = await RedisServer.start();
    proxy = await TcpProxy.start(server.port);
    admin = await MasterConnection.open({ host: server.host, port: server.port });
  });
  afterEach(async () => {
    admin.close();
    await proxy.close();
    await server.stop();
  });

  const statistic = async (name: string): Promise<number> =>
    Number(new RegExp(`${name}(\\d+)`).exec(String(await admin.call('INFO', 'everything')))?.[1] ?? 0);

  const increaseOf = async (name: string, work: () => Promise<unknown>): Promise<number> => {
    const before = await statistic(name);
    await work();
    return (await statistic(name)) - before;
  };
  const bytesOf = (work: () => Promise<unknown>): Promise<number> => increaseOf('total_net_input_bytes:', work);

  const open = (credential: object = {}, options: object = {}): Promise<RedisLock> =>
    locks.open({
      connection: { host: '127.0.0.1', port: proxy.port },
      credential,
      options: { ...GENEROUS_TIMEOUTS, notify: false, ...options },
    });

  async function acquireAndRelease(lock: RedisLock): Promise<void> {
    expect(await lock.tryAcquireLock(null, 'key', LONG)).to.equal(true);
    await lock.releaseLock(null, 'key');
  }

  function reconnect(lock: RedisLock): Promise<void> {
    proxy.cut();
    return acquireAndRelease(lock);
  }

  async function createUser(...moreRules: readonly string[]): Promise<object> {
    await admin.call('ACL', 'SETUSER', 'app', ...RULES, ...moreRules);
    return { username: 'app', password: 'secret' };
  }

  for (const [user, credentialOf] of [
    ['the default user', async () => ({})],
    ['a user without SCRIPT EXISTS', () => createUser()],
  ] as const) {
    describe(`of ${user}`, () => {
      it('sends no scripts to a server that has them, and is denied nothing', async () => {
        const credential = await credentialOf();
        const first = await open(credential);

        expect(await bytesOf(() => reconnect(first))).to.be.below(HANDSHAKE_BYTES);
        expect(await bytesOf(async () => acquireAndRelease(await open(credential)))).to.be.below(HANDSHAKE_BYTES);
        expect(await admin.call('ACL', 'LOG')).to.deep.equal([]);
      });

      it('loads the scripts again after they were flushed', async () => {
        const lock = await open(await credentialOf());
        await admin.call('SCRIPT', 'FLUSH');
        await reconnect(lock);

        expect(await admin.call('SCRIPT', 'EXISTS', ...SINGLE_MASTER_SCRIPTS.map(({ sha }) => sha))).not.to.include(0);
      });
    });
  }

  it('loads only the scripts that the server lacks', async () => {
    for (const { source } of SINGLE_MASTER_SCRIPTS.filter((script) => script !== DELETE_ORPHAN))
      await admin.call('SCRIPT', 'LOAD', source);

    expect(await bytesOf(open)).to.be.below(HANDSHAKE_BYTES + DELETE_ORPHAN.source.length);
  });

  it('does not repeat a SCRIPT EXISTS that the default user was denied', async () => {
    await admin.call('ACL', 'SETUSER', 'default', '-script|exists');
    const lock = await open();

    expect(await bytesOf(() => reconnect(lock))).to.be.below(HANDSHAKE_BYTES);
    expect(await statistic('cmdstat_script\\|exists:.*rejected_calls=')).to.equal(1);
  });

  it('does not upload scripts that it may not load, and tries only once', async () => {
    const credential = await createUser('-script|load');
    let lock!: RedisLock;

    expect(await bytesOf(async () => (lock = await open(credential, { restart_guard: 0 })))).to.be.below(
      HANDSHAKE_BYTES,
    );
    await acquireAndRelease(lock);
    expect(await bytesOf(() => reconnect(lock))).to.be.below(HANDSHAKE_BYTES);
    expect(await statistic('cmdstat_script\\|load:.*rejected_calls=')).to.equal(1);
  });

  it('adds no entry to the ACL LOG of a user who may lock only some keys', async () => {
    const credential = await createUser('resetkeys', '~key', '~redlock:guard');
    const entryCount = async (): Promise<number> => ((await admin.call('ACL', 'LOG', 128)) as unknown[]).length;
    const lock = await open(credential);
    const firstCount = await entryCount();
    await reconnect(lock);
    await reconnect(lock);
    await open(credential);

    expect(firstCount).to.be.above(0);
    expect(await entryCount()).to.equal(firstCount);
  });

  it('outlasts node_timeout, although the master is reported as unavailable by then', async () => {
    const lock = await open({}, { node_timeout: 1000 });
    const master = () => lock.getStatus().masters[0];

    const connections = await increaseOf('total_connections_received:', async () => {
      proxy.hold('down');
      proxy.cut();
      await until(() => master()?.lastError?.startsWith('timeout') === true, 'the master has timed out');
      // A connection that had been dropped would be replaced within this time.
      await sleep(100);
      proxy.pass();
      await until(() => master()?.state === 'ready', 'the master is ready');
    });
    expect(connections).to.equal(1);
  });
});
