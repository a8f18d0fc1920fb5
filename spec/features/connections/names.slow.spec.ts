import { spawn } from 'node:child_process';
import dns, { type LookupAddress } from 'node:dns';
import { once } from 'node:events';
import net, { type Socket } from 'node:net';
import { expect } from 'chai';
import { createSandbox } from 'sinon';
import type { RedisLock } from '../../../lib';
import { collectWarnings, LONG, useLocks } from '../../support/locks';
import { onProcessExit } from '../../support/onProcessExit';
import { RedisServer } from '../../support/RedisServer';
import { until } from '../../support/until';

const NODE_TIMEOUT_MS = 1_000;

/** Listens on each address with a short backlog, and never accepts. Once the backlog is full, packets are ignored. */
const NEVER_ACCEPT = `
  const [port, ...hosts] = process.argv.slice(1);
  const listen = (host) => new Promise((resolve) => net.createServer().listen({ host, port, backlog: 1 }, resolve));
  Promise.all(hosts.map(listen)).then(() => {
    fs.writeSync(1, 'listening');
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 120000);
    process.exit();
  });`;

/** Some tests use several addresses of 127.0.0.0/8, all of which Linux treats as loopback. */
describe('A master with a host name', () => {
  const locks = useLocks();
  const sandbox = createSandbox();
  const cleanups: (() => unknown)[] = [];
  let server: RedisServer;
  let resolver: { hosts: readonly string[]; delayMs: number; errorCode: string | null };
  let warnings: string[];
  /** Each test has a name of its own, because the last answer is kept for the whole process. */
  let nameCount = 0;

  beforeEach(async () => {
    server = await RedisServer.start();
    resolver = { hosts: ['127.0.0.1'], delayMs: 0, errorCode: null };
    warnings = [];
    nameCount += 1;
    const lookup = (_name: string, _options: object, callback: (...reply: unknown[]) => void): void => {
      const { hosts, delayMs, errorCode: code } = resolver;
      const addresses = hosts.map((address): LookupAddress => ({ address, family: 4 }));
      const reply = code === null ? [null, addresses] : [Object.assign(new Error(`getaddrinfo ${code}`), { code })];
      const timer = setTimeout(() => callback(...reply), delayMs);
      cleanups.push(() => clearTimeout(timer));
    };
    const stub = sandbox.stub(dns, 'lookup').callThrough();
    stub.withArgs(`master-${nameCount}.test`).callsFake(lookup as never);
  });
  afterEach(async () => {
    sandbox.restore();
    for (const cleanup of cleanups.splice(0)) await cleanup();
    await server.stop();
  });

  function open(): Promise<RedisLock> {
    const connection = { host: `master-${nameCount}.test`, port: server.port };
    const options = { node_timeout: NODE_TIMEOUT_MS, connect_timeout: LONG / 2 };
    return locks.open({ connection, options }, collectWarnings(warnings));
  }
  const closeConnections = (): Promise<unknown> => server.command('CLIENT', 'KILL', 'TYPE', 'normal');
  const acquire = (lock: RedisLock, key = 'key') => lock.mutex(key, { ttl: LONG, timeout: LONG / 2 }).acquire();

  /** Connects to a loopback address, and resolves once the attempt has succeeded or seems to be ignored. */
  async function occupyBacklog(host: string): Promise<void> {
    const socket: Socket = net.connect(server.port, host).on('error', () => {});
    cleanups.push(() => socket.destroy());
    await once(socket, 'connect', { signal: AbortSignal.timeout(100) }).catch(() => {});
  }

  for (const [title, fault] of [
    ['fails', { errorCode: 'EAI_AGAIN' }],
    ['hangs', { delayMs: 10 * LONG }],
  ] as const) {
    it(`keeps a held lock on a new connection while the resolver ${title}`, async () => {
      const lock = await open();
      const lease = await acquire(lock);
      Object.assign(resolver, fault);
      await closeConnections();

      await acquire(lock, 'other');
      await lease.extend(LONG);
      expect(await lease.release()).to.include({ kind: 'released' });
    });
  }

  it('is not looked for at its last address once the name has been deleted', async () => {
    const lock = await open();
    resolver.errorCode = 'ENOTFOUND';
    await closeConnections();

    await until(() => lock.getStatus().masters[0]?.lastError?.includes('ENOTFOUND') === true, 'the name is missed');
  });

  /** Starts another server, which has the same port at 127.0.0.2. */
  async function startSecondServer(): Promise<RedisServer> {
    const moved = await RedisServer.start();
    const relay = net.createServer((near) => {
      const far = net.connect(moved.port, '127.0.0.1');
      near.pipe(far).pipe(near);
      for (const socket of [near, far]) cleanups.unshift(() => socket.on('error', () => {}).destroy());
    });
    cleanups.push(
      () => relay.close(),
      () => moved.stop(),
    );
    await once(relay.listen(server.port, '127.0.0.2'), 'listening');
    return moved;
  }
  const locksOn = (lock: RedisLock, target: RedisServer): Promise<boolean> =>
    lock.mutex('key').withLock(async () => (await target.command('EXISTS', 'key')) === 1);

  it('is followed to a new address that a slow resolver reports, although the old one still works', async () => {
    const moved = await startSecondServer();
    const lock = await open();
    Object.assign(resolver, { hosts: ['127.0.0.2'], delayMs: 2 * NODE_TIMEOUT_MS });
    await closeConnections();

    await until(() => locksOn(lock, moved), 'it has moved');
  });

  it('is followed to a new address once the resolver is back, if the connection relied on the last answer', async () => {
    const moved = await startSecondServer();
    const lock = await open();
    resolver.errorCode = 'EAI_AGAIN';
    await closeConnections();
    await until(() => locksOn(lock, server), 'it has reconnected to the last address');
    Object.assign(resolver, { hosts: ['127.0.0.2'], errorCode: null });

    await until(() => locksOn(lock, moved), 'it has moved');
  });

  it('is reached at its last address if the others are silent, however long Node would try each', async () => {
    const silent = ['127.0.0.2', '127.0.0.3', '127.0.0.4'];
    const child = spawn(process.execPath, ['-e', NEVER_ACCEPT, String(server.port), ...silent]);
    const unhook = onProcessExit(() => child.kill('SIGKILL'));
    const defaultMs = net.getDefaultAutoSelectFamilyAttemptTimeout();
    cleanups.push(
      () => child.kill('SIGKILL'),
      unhook,
      () => net.setDefaultAutoSelectFamilyAttemptTimeout(defaultMs),
    );
    await once(child.stdout, 'data');
    for (let count = 0; count < 4; count += 1) await Promise.all(silent.map(occupyBacklog));
    net.setDefaultAutoSelectFamilyAttemptTimeout(NODE_TIMEOUT_MS);
    resolver.hosts = [...silent, '127.0.0.1'];

    expect((await acquire(await open())).isValid()).to.equal(true);
  });
});
