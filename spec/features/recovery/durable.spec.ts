import { execFile } from 'node:child_process';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect } from 'chai';
import { createSandbox } from 'sinon';
import type { RedisLock } from '../../../lib';
import { GUARD_KEY } from '../../../lib/protocol/constants';
import { Master } from '../../../lib/master/Master';
import { WRITE_FENCING_TOKEN } from '../../../lib/protocol/fencing';
import { untilReady } from '../../support/readiness';
import { redisCli } from '../../support/redisCli';
import { incarnationOf } from '../../support/guardRecords';
import { addressesOf, AS_DROP_IN, collectWarnings, GENEROUS_TIMEOUTS, LONG, useLocks } from '../../support/locks';
import { RedisServer } from '../../support/RedisServer';
import { TcpProxy } from '../../support/TcpProxy';
import { PATIENT_MS, until } from '../../support/until';
import { useWording } from '../../support/wording';

const expectWording = useWording(__filename);
const PERSISTING = ['--appendonly', 'yes', '--appendfsync', 'always'];

describe('Masters with options.durable', function () {
  this.timeout(300_000);

  const locks = useLocks();
  let servers: readonly RedisServer[] = [];
  afterEach(() => Promise.all(servers.map((server) => server.stop())));

  const open = async (args: readonly string[], warnings: string[]): Promise<RedisLock> => {
    servers = await Promise.all([0, 1, 2].map(() => RedisServer.start({ args })));
    const config = { connections: addressesOf(servers), options: { ...GENEROUS_TIMEOUTS, durable: true } };
    const lock = await locks.open(config, collectWarnings(warnings));
    await untilReady(lock);
    return lock;
  };
  const waitForOutageWarnings = (warnings: readonly string[], count: number): Promise<void> =>
    until(
      () => warnings.filter((warning) => warning.includes('unreachable')).length === count,
      'the master is reported as unreachable',
    );

  it('vote as soon as they are back, and still have the held locks', async () => {
    const warnings: string[] = [];
    const lock = await open(PERSISTING, warnings);
    await lock.acquireLock('123', 'key', LONG);
    for (const [index, server] of servers.entries()) {
      // An outage is only reported once an attempt to reconnect has failed, so the server stays down until then.
      await server.kill();
      await waitForOutageWarnings(warnings, index + 1);
      await server.start();
      await untilReady(lock);
    }
    const other = await locks.open({ connections: addressesOf(servers) });

    expect(await other.tryAcquireLock('123', 'key', LONG)).to.equal(false);
    expect(warnings.filter((warning) => /recovering|quarantined/.test(warning))).to.deep.equal([]);
  });

  it('do not take a backup with redis-cli --rdb for a replica', async () => {
    const first = await open(PERSISTING, []);
    await first.close(null);
    const server = servers[0] ?? expect.fail('there is no server');
    const incarnation = await incarnationOf(server);
    // The server waits for more replicas before it sends the data, so the backup lasts until that delay is taken away.
    await server.command('CONFIG', 'SET', 'repl-diskless-sync', 'yes');
    await server.command('CONFIG', 'SET', 'repl-diskless-sync-delay', 3600);
    const folder = await mkdtemp(join(tmpdir(), 'redlock-backup-'));
    try {
      const args = ['-h', '127.0.0.1', '-p', String(server.port), '--rdb', join(folder, 'dump.rdb')];
      const backup = promisify(execFile)(await redisCli(), args);
      const isListed = async (): Promise<boolean> =>
        String(await server.command('INFO', 'replication')).includes('connected_slaves:1');
      await until(isListed, 'the backup has begun');
      const config = { connections: addressesOf(servers), options: { ...GENEROUS_TIMEOUTS, durable: true } };
      const lock = await locks.open(config);
      await untilReady(lock);
      await lock.close(null);
      await server.command('CONFIG', 'SET', 'repl-diskless-sync-delay', 0);
      await backup;
      await server.restart();
      await untilReady(await locks.open(config));
    } finally {
      await rm(folder, { recursive: true });
    }

    expect(await incarnationOf(server)).to.equal(incarnation);
  });

  it('accept a fencing token whose write was lost with the connection when they restarted', async () => {
    const server = await RedisServer.start({ args: PERSISTING });
    const proxy = await TcpProxy.start(server.port);
    servers = [server];
    const lock = await locks.open({
      connections: addressesOf([proxy]),
      options: { ...GENEROUS_TIMEOUTS, durable: true },
    });
    // This is higher than the client's proposal, so the client needs a second round to write its fencing token.
    await server.command('HSET', GUARD_KEY, 'highest', (Date.now() + LONG) * 1000);
    const replies: unknown[] = [];
    const sandbox = createSandbox();
    const run = sandbox.stub(Master.prototype, 'run').callThrough();
    run.withArgs(WRITE_FENCING_TOKEN).callsFake(async function (this: Master, ...args) {
      proxy.halfOpen();
      const reply = run.wrappedMethod.apply(this, args);
      await server.restart();
      proxy.cut();
      replies.push(await reply);
      return reply;
    });
    try {
      // The restart may take longer than the round limit, so the acquire itself may fail.
      await lock.tryAcquireLease('123', 'key', LONG, { fencing: true }).catch(() => {});
    } finally {
      sandbox.restore();
      await proxy.close();
    }

    expect(replies).to.deep.equal([['accepted']]);
  });

  it('recover from the others when they restart without their data', async () => {
    const warnings: string[] = [];
    const lock = await open(PERSISTING, warnings);
    await servers[0]?.restartEmpty();
    await until(() => warnings.some((warning) => warning.includes('recovering')), 'the data loss is reported');
    await untilReady(lock);
  });

  it('keep their incarnation for a process with INFO, as the warning of a service without INFO says', async () => {
    const args = [...PERSISTING, '--user', 'app', 'on', '>secret', '~*', '+@all', '-info'];
    servers = await Promise.all([0, 1].map(() => RedisServer.start({ args })));
    const connections = addressesOf(servers);
    const credential = { username: 'app', password: 'secret' };
    const warnings: string[] = [];
    const service = await locks.open(
      { connections, credential, options: { ...AS_DROP_IN, durable: true } },
      collectWarnings(warnings),
    );
    await service.close(null);
    await (await locks.open({ connections })).close(null);
    const incarnations = await Promise.all(servers.map((server) => incarnationOf(server)));
    await Promise.all(servers.map((server) => server.restart()));
    await locks.open({ connections });

    expect(await Promise.all(servers.map((server) => incarnationOf(server)))).to.deep.equal(incarnations);
    for (const warning of warnings.filter((text) => text.includes('options.durable'))) expectWording(warning);
    expect(warnings.join()).to.include('options.durable');
  });

  it('cause a warning from their first replica until their first restart without one', async () => {
    servers = await Promise.all([0, 1, 2, 3].map(() => RedisServer.start({ args: PERSISTING })));
    const [replica, master] = servers as [RedisServer, RedisServer];
    const connections = addressesOf(servers.slice(1));
    const countWarnings = async (durable: boolean): Promise<number> => {
      const warnings: string[] = [];
      const lock = await locks.open({ connections, options: { durable } }, collectWarnings(warnings));
      await untilReady(lock);
      await lock.close(null);
      return warnings.filter((warning) => warning.includes('options.durable')).length;
    };
    const waitForInfo = (text: string): Promise<void> =>
      until(async () => String(await master.command('INFO', 'replication')).includes(text), text, PATIENT_MS);
    await master.command('CONFIG', 'SET', 'repl-diskless-sync-delay', 0);
    await replica.command('REPLICAOF', '127.0.0.1', master.port);
    await waitForInfo('state=online');
    expect(await countWarnings(true), 'with the replica').to.equal(1);

    await replica.command('REPLICAOF', 'NO', 'ONE');
    await waitForInfo('connected_slaves:0');
    expect(await countWarnings(true), 'after its removal').to.equal(1);
    expect(await countWarnings(false), 'without the option').to.equal(0);

    await master.restart();
    expect(await countWarnings(true), 'after a restart').to.equal(0);
    const incarnation = await incarnationOf(master);
    await master.restart();
    expect(await countWarnings(true), 'after another restart').to.equal(0);
    expect(await incarnationOf(master)).to.equal(incarnation);
  });

  it('cause a warning when they do not persist their data', async () => {
    const warnings: string[] = [];
    await open([], warnings);

    expect(warnings).to.have.length(3);
    expectWording(warnings[0]).to.match(/options\.durable .*appendonly.*CONFIG SET/);
  });
});
