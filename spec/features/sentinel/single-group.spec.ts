import { expect } from 'chai';
import type { RedisLock } from '../../../lib';
import { useLocks } from '../../support/locks';
import type { RedisServer } from '../../support/RedisServer';
import { replicate } from '../../support/replicate';
import { SentinelServer } from '../../support/SentinelServer';
import { PATIENT_MS, until } from '../../support/until';
import { startGroupServer } from './startGroupServer';

/** Longer than any test, so that no key is freed by its expiry. */
const TTL = 600_000;
const FAILOVER_MS = 30_000;
const NAME = 'orders';
/** The specs use the default user, and the lock uses this one. */
const USER = { sentinel_username: 'app', sentinel_password: 'secret' };
const POLL_ONLY = '+sentinel|get-master-addr-by-name +sentinel|master';

describe('A single Sentinel group', function () {
  this.timeout(3 * FAILOVER_MS);
  const locks = useLocks(TTL);
  let master: RedisServer;
  let replica: RedisServer;
  const sentinels: SentinelServer[] = [];

  beforeEach(async () => {
    [master, replica] = await Promise.all([startGroupServer(), startGroupServer()]);
    await replicate(master, replica);
  });
  afterEach(async () => {
    await Promise.all([master, replica, ...sentinels.splice(0)].map((server) => server.stop()));
  });

  async function startSentinel(): Promise<SentinelServer> {
    // A replica that a busy machine delays must not count as dead, or the Sentinel would refuse to promote it.
    const patience = `sentinel down-after-milliseconds ${NAME} 10000`;
    const sentinel = await SentinelServer.start([{ name: NAME, port: master.port, quorum: 2 }], [patience]);
    sentinels.push(sentinel);
    const knowsReplica = async (): Promise<boolean> =>
      String(await sentinel.command('SENTINEL', 'REPLICAS', NAME)).includes('master-link-status,ok');
    await until(knowsReplica, 'the Sentinel knows the replica', FAILOVER_MS);
    return sentinel;
  }

  const open = ({ port }: SentinelServer, credentials: object = {}): Promise<RedisLock> =>
    locks.open({
      connection: { sentinels: [`127.0.0.1:${port}`], master_name: NAME, ...credentials },
      options: { restart_guard: TTL, node_timeout: 5000, connect_timeout: FAILOVER_MS },
    });
  const subscribersOf = async (sentinel: SentinelServer): Promise<number> =>
    String(await sentinel.command('CLIENT', 'LIST')).match(/ sub=[1-9]/g)?.length ?? 0;
  const isPromoted = async (): Promise<boolean> => String(await replica.command('ROLE')).startsWith('master');

  async function untilLocksReachReplica(lock: RedisLock): Promise<void> {
    let attempt = 0;
    const reachesReplica = async (): Promise<boolean> => {
      const key = `probe-${(attempt += 1)}`;
      await lock.tryAcquireLock(null, key, TTL).catch(() => false);
      return (await replica.command('EXISTS', key)) === 1 && (await master.command('EXISTS', key)) === 0;
    };
    await until(reachesReplica, 'locks are written to the new master', FAILOVER_MS);
  }

  it('grants no lock that the new master lacks during a planned failover', async () => {
    const sentinel = await startSentinel();
    const lock = await open(sentinel);
    await until(async () => (await subscribersOf(sentinel)) === 1, 'the lock has subscribed');
    const held = await lock.acquireLease(null, 'held', TTL);

    await sentinel.command('SENTINEL', 'FAILOVER', NAME);
    await until(isPromoted, 'the replica is promoted', FAILOVER_MS);
    await lock.acquireLease(null, 'during', TTL, { timeout: FAILOVER_MS });

    expect(await replica.command('EXISTS', 'during')).to.equal(1);
    expect((await held.release()).kind).to.equal('released');
  });

  it('resumes on the old master if the promotion does not happen', async () => {
    const sentinel = await startSentinel();
    const lock = await open(sentinel);
    await until(async () => (await subscribersOf(sentinel)) === 1, 'the lock has subscribed');
    await replica.command('ACL', 'SETUSER', 'default', '-slaveof', '-replicaof');
    await sentinel.command('SENTINEL', 'SET', NAME, 'failover-timeout', TTL);

    await sentinel.command('SENTINEL', 'FAILOVER', NAME);
    await until(() => !lock.getStatus().canLock, 'locking has paused', FAILOVER_MS);
    await lock.acquireLease(null, 'key', TTL, { timeout: FAILOVER_MS });

    expect(await master.command('EXISTS', 'key')).to.equal(1);
  });

  it('grants no lock that the new master lacks to a process that starts during a planned failover', async () => {
    const sentinel = await startSentinel();
    await sentinel.command('SENTINEL', 'FAILOVER', NAME);
    await until(isPromoted, 'the replica is promoted', FAILOVER_MS);
    await (await open(sentinel)).acquireLease(null, 'during', TTL, { timeout: FAILOVER_MS });

    expect(await replica.command('EXISTS', 'during')).to.equal(1);
  });

  it('opens on the old master while a failover is stuck', async () => {
    const sentinel = await startSentinel();
    await replica.command('ACL', 'SETUSER', 'default', '-slaveof', '-replicaof');
    await sentinel.command('SENTINEL', 'SET', NAME, 'failover-timeout', TTL);
    await sentinel.command('SENTINEL', 'FAILOVER', NAME);
    const isStuck = async (): Promise<boolean> =>
      String(await sentinel.command('SENTINEL', 'MASTER', NAME)).includes('wait_promotion');
    await until(isStuck, 'the Sentinel waits for the promotion', FAILOVER_MS);
    await (await open(sentinel)).acquireLease(null, 'key', TTL);

    expect(await master.command('EXISTS', 'key')).to.equal(1);
    expect(await isStuck()).to.equal(true);
  });

  for (const [what, rules] of [
    ['may only poll', POLL_ONLY],
    ['may subscribe only to +switch-master', `${POLL_ONLY} +subscribe resetchannels &+switch-master`],
  ] as const) {
    it(`repeats a release that the new master has missed, if the user ${what}`, async () => {
      const sentinel = await startSentinel();
      await sentinel.command('ACL', 'SETUSER', 'app', 'on', '>secret', ...rules.split(' '));
      const lock = await open(sentinel, USER);
      const expectedSubscribers = rules === POLL_ONLY ? 0 : 1;
      await until(async () => (await subscribersOf(sentinel)) === expectedSubscribers, 'the subscription is settled');
      const released = await lock.acquireLease(null, 'released', TTL);
      await lock.acquireLease(null, 'held', TTL);
      await until(async () => (await replica.command('EXISTS', 'held')) === 1, 'the replica has both locks');

      // Detach the replica by hand, so that the release is certain to fall between the promotion and its announcement.
      await replica.command('REPLICAOF', 'NO', 'ONE');
      expect((await released.release()).kind).to.equal('released');
      await sentinel.command('SENTINEL', 'REMOVE', NAME);
      await sentinel.command('SENTINEL', 'MONITOR', NAME, '127.0.0.1', replica.port, 2);
      await untilLocksReachReplica(lock);

      expect(await replica.command('EXISTS', 'released')).to.equal(0);
      expect(await replica.command('EXISTS', 'held')).to.equal(1);
    });
  }

  it('follows a failover through a Sentinel that it has learned of, after the configured one has died', async () => {
    const [configured, other] = await Promise.all([startSentinel(), startSentinel()]);
    const knowsPeer = async (): Promise<boolean> =>
      String(await configured.command('SENTINEL', 'SENTINELS', NAME)).includes(`port,${other.port}`);
    await until(knowsPeer, 'the Sentinels know each other', FAILOVER_MS);
    const lock = await open(configured);
    await until(async () => (await subscribersOf(other)) === 1, 'the lock uses the other Sentinel', PATIENT_MS);

    await configured.kill();
    await other.command('SENTINEL', 'FAILOVER', NAME);
    await untilLocksReachReplica(lock);

    await lock.close(null);
    await until(async () => (await subscribersOf(other)) === 0, 'the lock has closed the connection');
  });
});
