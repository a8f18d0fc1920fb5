import { expect } from 'chai';
import { ConnectionException } from 'pip-services4-commons-node';
import type { RedisLock } from '../../../lib';
import { LONG, thrownBy, useLocks, collectWarnings } from '../../support/locks';
import { RedisServer } from '../../support/RedisServer';
import { TcpProxy } from '../../support/TcpProxy';
import { until } from '../../support/until';
import { useWording } from '../../support/wording';

const expectWording = useWording(__filename);
const NODE_TIMEOUT_MS = 1200;
/** With this much latency, the connection gets the full node_timeout for a reply even after it has been idle. */
const DELAY_MS = 60;
const PASSWORD = 'held-back';

describe('An acquire that the network delays', () => {
  const locks = useLocks();
  let server: RedisServer;
  let proxy: TcpProxy;
  let alias: TcpProxy;
  let warnings: string[] = [];

  before(async () => {
    const user = (name: string, ...rules: readonly string[]): readonly string[] =>
      ['--user', name, 'on', `>${PASSWORD}`, '~*', '+@all', ...rules] as const;
    server = await RedisServer.start({ args: [...user('full'), ...user('few', '-client|kill')] });
    proxy = await TcpProxy.start(server.port);
    alias = await TcpProxy.start(proxy.port);
  });
  beforeEach(async () => {
    warnings = [];
    proxy.delay(DELAY_MS);
    alias.redirectTo(proxy.port);
    await server.command('FLUSHALL');
  });
  after(async () => {
    await alias.close();
    await proxy.close();
    await server.stop();
  });

  const open = (username: string): Promise<RedisLock> => {
    return locks.open(
      {
        connection: { host: '127.0.0.1', port: alias.port },
        credential: { username, password: PASSWORD },
        options: { node_timeout: NODE_TIMEOUT_MS, connect_timeout: LONG },
      },
      collectWarnings(warnings),
    );
  };
  const isReady = (lock: RedisLock): boolean => lock.getStatus().masters[0]?.state === 'ready';
  const idsOf = async (username: string): Promise<readonly string[]> => {
    const lines = String(await server.command('CLIENT', 'LIST')).split('\n');
    return lines.filter((line) => line.includes(`user=${username} `)).map((line) => /^id=(\d+)/.exec(line)?.[1] ?? '');
  };
  /** Holds an acquire back in the network, and lets the instance reconnect over another route. */
  const reconnectPastAcquire = async (lock: RedisLock): Promise<void> => {
    proxy.hold('up');
    const attempt = thrownBy(lock.tryAcquireLock('123', 'key', LONG), ConnectionException, 'NO_QUORUM');
    alias.redirectTo(server.port);
    expect((await attempt).message).to.match(new RegExp(`: timeout \\(\\D*${NODE_TIMEOUT_MS} ms\\)`));
    await until(() => isReady(lock), 'the lock has reconnected');
  };
  /** Delivers the delayed acquire, and waits until its connection is closed. */
  const deliver = async (username: string, previousIds: readonly string[]): Promise<void> => {
    proxy.pass();
    await until(
      async () => !(await idsOf(username)).some((id) => previousIds.includes(id)),
      'the connection is closed',
    );
  };
  const clientKillWarnings = (): readonly string[] => warnings.filter((message) => message.includes('CLIENT KILL'));

  it('has no effect once the instance has reconnected', async () => {
    const lock = await open('full');
    await until(async () => (await idsOf('full')).length === 1, 'the user has one connection');
    const previousIds = await idsOf('full');
    await reconnectPastAcquire(lock);
    await deliver('full', previousIds);

    expect(await server.command('EXISTS', 'key')).to.equal(0);
    expect(await lock.tryAcquireLock('123', 'key', LONG)).to.equal(true);
    expect(clientKillWarnings()).to.deep.equal([]);
  });

  it('may take effect if CLIENT KILL is not allowed, and one warning says so', async () => {
    const lock = await open('few');
    expect(clientKillWarnings()).to.deep.equal([]);
    const previousIds = await idsOf('few');
    await reconnectPastAcquire(lock);
    expectWording(clientKillWarnings()).to.include(`127.0.0.1:${alias.port}`);
    await deliver('few', previousIds);
    expect(await server.command('EXISTS', 'key')).to.equal(1);

    alias.cut();
    await until(() => !isReady(lock), 'the lock has lost its connection');
    await until(() => isReady(lock), 'the lock has reconnected');
    expect(clientKillWarnings()).to.have.length(1);
  });
});
