/** Faults of access that cost no master its vote, or that one server of a group has, so that only a message can reveal them. */
import { expect } from 'chai';
import { ConnectionException } from 'pip-services4-commons-node';
import { createSandbox } from 'sinon';
import type { RedisLock } from '../../../lib';
import { SentinelSource } from '../../../lib/master/topology/SentinelSource';
import { serverAt, useServers } from '../../support/admission';
import { freePort } from '../../support/freePort';
import { addressesOf, collectWarnings, LONG, thrownBy, useLocks } from '../../support/locks';
import { untilReady } from '../../support/readiness';
import { SentinelServer } from '../../support/SentinelServer';
import { until } from '../../support/until';

const APP = ['--user', 'app', 'on', '>secret', '~app:*', '~redlock:*', '&*', '+@all'];
const SERVER_ARGS = ['--maxmemory-policy', 'noeviction', ...APP];
const credential = { username: 'app', password: 'secret' };

describe('A key that the ACL user may not use', () => {
  const servers = useServers(3, SERVER_ARGS);
  const locks = useLocks();

  it('causes one warning while a call waits for it, and other keys are still granted', async () => {
    const warnings: string[] = [];
    const lock = await locks.open({ connections: addressesOf(servers), credential }, collectWarnings(warnings));
    await untilReady(lock);
    const cancel = new AbortController();
    const waiting = lock.mutex('deploy').acquire({ ttl: LONG, timeout: Infinity, signal: cancel.signal });
    await until(() => lock.getStatus().masters.every(({ lastError }) => lastError !== null), 'all masters deny it');
    cancel.abort();
    await waiting.catch(() => {});

    expect(await lock.tryAcquireLock('123', 'app:deploy', LONG)).to.equal(true);
    await thrownBy(lock.tryAcquireLock('123', 'deploy', LONG), ConnectionException, 'NO_QUORUM');
    expect(warnings).to.have.lengthOf(1);
    expect(warnings[0]).to.include('NOPERM').and.to.include('key_prefix');
  });

  it('is not the warning for a command that is denied', async () => {
    const warnings: string[] = [];
    const lock = await locks.open({ connections: addressesOf(servers), credential }, collectWarnings(warnings));
    await untilReady(lock);
    for (const server of servers) await server.command('ACL', 'SETUSER', 'app', '-evalsha');
    await thrownBy(lock.tryAcquireLock('123', 'app:key', LONG), ConnectionException, 'NO_QUORUM');

    expect(warnings.filter((warning) => warning.includes('key_prefix'))).to.deep.equal([]);
  });
});

describe('A source of passwords that starts to fail', () => {
  const servers = useServers(3, SERVER_ARGS);
  const locks = useLocks();
  let warnings: string[];
  let failure: unknown;
  let reads: number;
  beforeEach(() => ([warnings, failure, reads] = [[], null, 0]));

  async function password(): Promise<string> {
    reads += 1;
    if (failure !== null) throw failure as Error;
    return 'secret';
  }

  async function open(config: object): Promise<RedisLock> {
    const lock = await locks.open({ ...config }, collectWarnings(warnings));
    await untilReady(lock);
    return lock;
  }

  async function reconnect(lock: RedisLock, nextFailure: unknown): Promise<void> {
    [failure, reads] = [nextFailure, 0];
    await Promise.all(servers.map((server) => server.command('CLIENT', 'KILL', 'USER', 'app')));
    await until(() => reads >= lock.getStatus().masters.length, 'each master has asked for the password');
    await untilReady(lock);
  }

  it('causes one warning for all masters, and another only after it has worked again', async () => {
    const lock = await open({ connections: addressesOf(servers), credential: { username: 'app', password } });
    await reconnect(lock, new RangeError('the vault is sealed'));
    await reconnect(lock, new TypeError('the vault is still sealed'));
    await reconnect(lock, null);
    await reconnect(lock, Object.assign(new Error('the role has expired'), { code: 'EXPIRED' }));

    expect(warnings).to.have.lengthOf(2);
    expect(warnings[0]).to.include('credential').and.to.include('RangeError').and.not.include('sealed');
    expect(warnings[1]).to.include('EXPIRED').and.not.include('role');
  });

  for (const [title, thrown] of [
    ['a SyntaxError', new SyntaxError('"hunter2" is not valid JSON')],
    ['an object that is no error', { toString: () => 'hunter2' }],
  ] as const) {
    it(`is not quoted if it throws ${title}, which may contain the secret`, async () => {
      const lock = await open({ connections: addressesOf(servers), credential: { username: 'app', password } });
      await reconnect(lock, thrown);

      expect(warnings).to.have.lengthOf(1);
      expect(warnings[0]).not.to.include('hunter2');
    });
  }

  it('causes a warning if it belongs to an injected client', async () => {
    const { host, port } = serverAt(servers, 0);
    const credentialsProvider = {
      type: 'async-credentials-provider',
      credentials: async () => ({ username: 'app', password: await password() }),
    };
    const lock = await open({
      connections: [
        { options: { socket: { host, port }, credentialsProvider }, sendCommand() {}, duplicate() {}, connect() {} },
      ],
    });
    await reconnect(lock, new RangeError('the vault is sealed'));

    expect(warnings).to.have.lengthOf(1);
    expect(warnings[0]).to.include('RangeError').and.not.include('sealed');
  });
});

describe('Access to a Sentinel group', () => {
  const servers = useServers(1, SERVER_ARGS);
  const locks = useLocks();
  let sentinel: SentinelServer;
  beforeEach(async () => {
    const group = { name: 'locks', port: serverAt(servers, 0).port, quorum: 1 };
    sentinel = await SentinelServer.start([group], ['user watcher on >old &* +@all']);
  });
  const sandbox = createSandbox();
  afterEach(async () => {
    sandbox.restore();
    await sentinel.stop();
  });

  const connectionTo = (...ports: readonly number[]): object => ({
    sentinels: ports.map((port) => `127.0.0.1:${port}`),
    master_name: 'locks',
    sentinel_username: 'watcher',
    sentinel_password: 'old',
    ...credential,
  });

  /** Resolves to the warnings of the next two polls. They have ended when the third begins. */
  async function warningsOfTwoPolls(warnings: string[]): Promise<readonly string[]> {
    const query = sandbox.spy(SentinelSource.prototype, 'query');
    await until(() => query.callCount >= 3, 'the Sentinels have been polled');
    return warnings.filter((warning) => !warning.includes('min-replicas-to-write'));
  }

  it('causes no warning while the Sentinels are merely down', async () => {
    const warnings: string[] = [];
    await locks.open({ connection: connectionTo(sentinel.port) }, collectWarnings(warnings));
    await sentinel.kill();

    expect(await warningsOfTwoPolls(warnings)).to.deep.equal([]);
  });

  it('causes one warning if the Sentinels that are up reject the process, and locking goes on', async () => {
    const warnings: string[] = [];
    const connection = connectionTo(await freePort(), sentinel.port);
    const lock = await locks.open({ connection }, collectWarnings(warnings));
    await sentinel.command('ACL', 'SETUSER', 'watcher', 'resetpass', '>new');
    await sentinel.command('CLIENT', 'KILL', 'USER', 'watcher');
    await until(() => warnings.some((warning) => warning.includes('WRONGPASS')), 'the process warns');
    const reported = await warningsOfTwoPolls(warnings);

    expect(await lock.tryAcquireLock('123', 'app:key', LONG)).to.equal(true);
    expect(reported).to.have.lengthOf(1);
    expect(reported[0]).to.include(`127.0.0.1:${sentinel.port}: WRONGPASS`).and.to.include('sentinel_password');
  });

  for (const [lack, command, cause] of [
    ['the user', ['DELUSER', 'app'], 'wrong-password'],
    ['a permission', ['SETUSER', 'app', '-pttl'], 'no-permission'],
  ] as const) {
    it(`fails with an error that names the server if that lacks ${lack}`, async () => {
      const server = serverAt(servers, 0);
      await server.command('ACL', ...command);
      const opening = locks.create({ connection: connectionTo(sentinel.port) }).open('123');

      const { message } = await thrownBy(opening, ConnectionException, 'NO_QUORUM');
      expect(message).to.include(`${cause} (server 127.0.0.1:${server.port}: `);
    });
  }
});
