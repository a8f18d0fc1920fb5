import { expect } from 'chai';
import { ConnectionException } from 'pip-services4-commons-node';
import type { Lease, RedisLock } from '../../../lib';
import { serverAt } from '../../support/admission';
import { collectWarnings, existsOnAll, thrownBy, useLocks } from '../../support/locks';
import { RedisServer } from '../../support/RedisServer';
import { EXAMPLE_GROUP, sentinelConfig, serverConfig } from '../../support/sentinelFiles';
import { PATIENT_MS, until } from '../../support/until';
import { untilGroupIsFormed } from '../../support/untilGroupIsFormed';

const HOST = '127.0.0.1';
/** Longer than any test, so that no key is freed by its expiry. */
const TTL = 600_000;

describe('The Sentinel group of examples/redis', function () {
  this.timeout(3 * PATIENT_MS);
  const locks = useLocks(TTL);
  const servers: RedisServer[] = [];
  const sentinels: RedisServer[] = [];
  let first: RedisServer;
  let warnings: string[];

  beforeEach('start the files, with other addresses and paths', async () => {
    warnings = [];
    first = await RedisServer.start({ config: serverConfig(HOST, null) });
    servers.push(first);
    while (servers.length < 3) servers.push(await RedisServer.start({ config: serverConfig(HOST, first) }));
    // A Sentinel that starts before the replicas follow would notice them only ten seconds later.
    await Promise.all(servers.slice(1).map(untilReplica));
    const config = sentinelConfig(HOST, first);
    while (sentinels.length < 3) sentinels.push(await RedisServer.start({ config, args: ['--sentinel'] }));
    await untilGroupIsFormed(sentinels);
  });
  afterEach(() => Promise.all([...sentinels.splice(0), ...servers.splice(0)].map((server) => server.stop())));

  const openGroup = locks.opener(
    () => ({ connection: { ...EXAMPLE_GROUP, sentinels: sentinels.map(({ port }) => `${HOST}:${port}`) } }),
    { restart_guard: TTL },
    () => collectWarnings(warnings),
  );
  /** This waits, because the master also rejects writes while a busy machine delays its replicas. */
  const acquire = (lock: RedisLock, key: string): Promise<Lease> =>
    lock.acquireLease(null, key, TTL, { timeout: PATIENT_MS });
  const untilReplica = (server: RedisServer): Promise<void> =>
    until(
      async () => String(await server.command('ROLE')).includes(',connected,'),
      'it follows the master',
      PATIENT_MS,
    );

  it("keeps a lock when the master's machine crashes, and takes that server back as a replica", async () => {
    const lock = await openGroup();
    const lease = await acquire(lock, 'held');
    expect(warnings.filter((text) => /Sentinel|evict/.test(text))).to.deep.equal([]);
    await until(() => existsOnAll(servers, 'held'), 'the replicas have the lock');

    await Promise.all([first.kill(), serverAt(sentinels, 0).kill()]);
    await acquire(lock, 'after');
    await until(() => existsOnAll(servers.slice(1), 'held'), 'the other servers still have the lock');
    expect(lease.isValid()).to.equal(true);

    await first.start();
    await untilReplica(first);
    await until(() => existsOnAll(servers, 'after'), 'the old master has the new lock');
  });

  it('keeps a lock when all of its servers restart', async () => {
    await acquire(await openGroup(), 'held');
    await until(() => existsOnAll(servers, 'held'), 'the replicas have the lock');
    await Promise.all(servers.map((server) => server.kill()));
    await Promise.all(servers.map((server) => server.start()));
    await acquire(await openGroup(), 'after');
    await until(() => existsOnAll(servers, 'after'), 'the replicas follow the master', PATIENT_MS);

    expect(await existsOnAll(servers, 'held')).to.equal(true);
  });

  it('lets a replaced master grant a held lock only without min-replicas-to-write', async () => {
    const holder = await openGroup();
    await acquire(holder, 'before');
    await first.kill();
    const lease = await acquire(holder, 'held');
    // Nobody demotes the old master now. The rival reaches it as it would through a proxy.
    await Promise.all(sentinels.map((sentinel) => sentinel.kill()));
    await first.start();
    const rival = await locks.open({ connection: { uri: first.uri }, options: { restart_guard: TTL } });

    const { message } = await thrownBy(rival.tryAcquireLock(null, 'held', TTL), ConnectionException, 'NO_QUORUM');
    expect(message).to.include('too-few-replicas');

    await first.command('CONFIG', 'SET', 'min-replicas-to-write', 0);
    const second = await acquire(rival, 'held');
    expect([lease.isValid(), second.isValid()]).to.deep.equal([true, true]);
  });
});
