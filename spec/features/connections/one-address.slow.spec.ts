import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'chai';
import { Redis } from 'ioredis';
import { ConfigException } from 'pip-services4-commons-node';
import { campaign, oncePer, type RedisLock } from '../../../lib';
import Redlock from '../../../lib/redlock';
import { useCommand } from '../../support/command';
import { useWork } from '../command/work';
import { addressesOf, collectWarnings, LONG, setForeignLock, thrownBy, useLocks } from '../../support/locks';
import { MasterConnection } from '../../support/MasterConnection';
import { RedisServer } from '../../support/RedisServer';
import { replicate } from '../../support/replicate';
import { TcpProxy } from '../../support/TcpProxy';
import { PATIENT_MS, until } from '../../support/until';
import { inBackground, waitersOn } from '../../support/waiting';

/** For how long the address keeps leading to the former master. It outlasts the default `connect_timeout`. */
const LAG_MS = 3_000;
const OPTIONS = { node_timeout: 10_000 };

describe('A failover behind one address', () => {
  const locks = useLocks();
  const work = useWork();
  const start = useCommand(() => `redis://127.0.0.1:${address.port}`);
  let former: RedisServer;
  let promoted: RedisServer;
  let address: TcpProxy;
  let redlock: Redlock;
  let warnings: string[];

  beforeEach(async () => {
    const startServer = (): Promise<RedisServer> => RedisServer.start({ args: ['--repl-diskless-sync-delay', '0'] });
    [former, promoted] = await Promise.all([startServer(), startServer()]);
    await replicate(former, promoted);
    address = await TcpProxy.start(former.port);
    const client = new Redis({ port: address.port, host: '127.0.0.1', lazyConnect: true });
    redlock = new Redlock([client], { retryCount: 0, options: { ...OPTIONS, logger: { warn() {} } } });
    warnings = [];
  });
  afterEach(async () => {
    await redlock.quit();
    await address.close();
    await Promise.all([former.stop(), promoted.stop()]);
  });

  const createLock = (options = {}): RedisLock =>
    locks.create(
      { connections: addressesOf([address]), options: { ...OPTIONS, ...options } },
      collectWarnings(warnings),
    );

  /** Swaps the roles of the servers without losing a write. The address still leads to the former master. */
  async function swapRoles(): Promise<void> {
    const offsetOf = async (server: RedisServer): Promise<number> =>
      Number(/master_repl_offset:(\d+)/.exec(String(await server.command('INFO', 'replication')))?.[1]);
    // A master that requires more replicas than it has rejects all further writes.
    await former.command('CONFIG', 'SET', 'min-replicas-to-write', 2);
    await until(async () => (await offsetOf(former)) <= (await offsetOf(promoted)), 'the replica has all writes');
    await promoted.command('REPLICAOF', 'NO', 'ONE');
    await former.command('REPLICAOF', '127.0.0.1', promoted.port);
  }

  /** Campaigns, and resolves to whether this process has led. */
  async function leadOnce(lock: RedisLock): Promise<boolean> {
    const stop = new AbortController();
    await campaign(lock.mutex('leader'), () => stop.abort(), stop.signal);
    return stop.signal.aborted;
  }

  /** Starts one call of each kind that waits, moves the address a while later, and expects all of them to succeed. */
  async function expectCallsToWait(nextLock: (options?: object) => RedisLock): Promise<void> {
    const calls = inBackground(
      Promise.all([
        nextLock()
          .mutex('mutex', { timeout: LONG })
          .withLock(() => true),
        oncePer(nextLock().mutex('job'), LONG, () => true),
        leadOnce(nextLock()),
        // This limit ends each of the campaign's waits with an error.
        leadOnce(nextLock({ outage_timeout: 0 })),
        redlock.using(['drop-in'], LONG / 2, { retryCount: 300 }, async () => true),
      ]),
    );
    await sleep(LAG_MS);
    address.redirectTo(promoted.port);

    expect(await calls).to.eql([true, true, true, true, true]);
  }

  it('is waited out by a process that starts during it', async () => {
    await swapRoles();
    const observer = await MasterConnection.open({ host: former.host, port: former.port });
    const handshakes = async (): Promise<string | undefined> =>
      /cmdstat_hello:calls=\d+/.exec(String(await observer.call('INFO', 'commandstats')))?.[0];
    const before = await handshakes();
    const command = start(['run', 'nightly', '--once-per', '1h', '--retry', '--', 'echo', 'ran']);
    await until(async () => (await handshakes()) !== before, 'the command has met the replica', PATIENT_MS);
    observer.close();

    await expectCallsToWait(createLock);
    expect(await command.ended).to.include({ code: 0, output: 'ran\n' });
  });

  it('is waited out by a busy process', async () => {
    await setForeignLock(former, 'command', 10 * LONG);
    const command = start(['run', 'command', '--', 'echo', 'ran']);
    await until(async () => (await waitersOn(former, 'command')).length > 0, 'the command waits', PATIENT_MS);
    const lock = createLock();
    await Promise.all([lock.open(null), redlock.using(['drop-in'], LONG / 2, async () => {})]);
    const held = await lock.mutex('held', { ttl: LONG }).acquire();
    let isBusy = true;
    const keepBusy = async (): Promise<void> => {
      while (isBusy) await lock.mutex('traffic', { timeout: LONG }).withLock(() => sleep(5));
    };
    const traffic = inBackground(keepBusy());
    try {
      await swapRoles();
      await promoted.command('DEL', 'command');
      await expectCallsToWait(() => lock);
    } finally {
      isBusy = false;
    }

    await traffic;
    expect(await held.release()).to.include({ kind: 'released' });
    expect(await command.ended).to.include({ code: 0, output: 'ran\n' });
  });

  it('goes unnoticed by a process that was quiet until it had ended', async () => {
    const command = start(['run', 'command', '--ttl', '1m', '--', 'sh', '-c', 'cd "$0" && ./work', work.path]);
    await work.begun();
    const [trying, holding, job, candidate] = [createLock(), createLock(), createLock(), createLock()];
    await Promise.all([trying, job, candidate].map((lock) => lock.open(null)));
    await redlock.using(['drop-in'], LONG / 2, async () => {});
    const held = await holding.mutex('held', { ttl: LONG }).acquire();
    await swapRoles();
    address.redirectTo(promoted.port);
    warnings.length = 0;

    expect(await trying.mutex('mutex').tryAcquire()).to.not.equal(null);
    expect(await held.release()).to.include({ kind: 'released' });
    expect(await oncePer(job.mutex('job'), LONG, () => true)).to.equal(true);
    expect(await leadOnce(candidate)).to.equal(true);
    expect(await redlock.using(['drop-in'], LONG / 2, async () => true)).to.equal(true);
    work.finish();
    expect(await command.ended).to.include({ code: 0 });
    expect(await promoted.command('EXISTS', 'held', 'command')).to.equal(0);
    expect(warnings).to.eql([]);
  });

  it('that outlasts the wait of a starting process ends it with NOT_A_MASTER', async () => {
    await swapRoles();
    const [opening, calling] = [createLock({ connect_timeout: 5_000 }), createLock({ connect_timeout: 5_000 })];

    await Promise.all([
      thrownBy(opening.open(null), ConfigException, 'NOT_A_MASTER'),
      thrownBy(calling.mutex('mutex', { timeout: 6_000 }).acquire(), ConfigException, 'NOT_A_MASTER'),
    ]);
  });
});
