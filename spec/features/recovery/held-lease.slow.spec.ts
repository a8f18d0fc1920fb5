import { expect } from 'chai';
import { addressesOf, existsOnAll, GENEROUS_TIMEOUTS, LONG, useLocks } from '../../support/locks';
import type { RedisServer } from '../../support/RedisServer';
import { replicate } from '../../support/replicate';
import { useSlowRecoveries } from '../../support/slowRecoveries';
import { TcpProxy } from '../../support/TcpProxy';
import { PATIENT_MS, until } from '../../support/until';
import { Contender } from './fixtures/Contender';
import { acquireWithout, attempt, openSettled, serverAt, statesOf, useServers } from '../../support/admission';

describe('A held lease', function () {
  this.timeout(300_000);

  const locks = useLocks();
  const servers = useServers(3, ['--appendonly', 'yes', '--appendfsync', 'always']);
  // No copy may finish, or a master would be readmitted before the next one restarts.
  useSlowRecoveries(LONG);

  it('can be extended after all masters restart with their data, each before the previous one is readmitted', async () => {
    const lock = await openSettled(locks, servers);
    const lease = await lock.acquireLease('123', 'leader', LONG);
    await until(() => existsOnAll(servers, 'leader'), 'every master has the lock');
    for (const [index, server] of servers.entries()) {
      await server.restart();
      await until(() => /recovering|quarantined/.test(statesOf(lock)[index] ?? ''), 'the master has no vote');
    }
    expect(lock.getStatus().canLock).to.equal(false);
    await lease.extend(2 * LONG);

    expect(lease.remaining()).to.be.above(LONG);
  });
});

describe('A replica that is restarted as a master', function () {
  this.timeout(300_000);

  const locks = useLocks();
  const servers = useServers(4, ['--appendonly', 'yes', '--appendfsync', 'always', '--repl-diskless-sync-delay', '0']);

  for (const durable of [false, true]) {
    it(`recovers by copy with durable: ${durable}, because it may lack the latest locks of its old master`, async () => {
      const [master, , , replica] = [0, 1, 2, 3].map((index) => serverAt(servers, index));
      await replicate(serverAt(servers, 0), serverAt(servers, 3));
      const alias = await TcpProxy.start(master?.port ?? 0);
      try {
        const endpoints = [alias, ...servers.slice(1, 3)];
        const holder = await openSettled(locks, endpoints, { durable });
        const recordOn = (server?: RedisServer): Promise<unknown> | undefined =>
          server?.command('HGET', 'redlock:guard', 'memory');
        await until(
          async () => (await recordOn(replica)) === (await recordOn(master)),
          'the replica has the guard record',
        );
        // Until its first rewrite has finished, the replica's append-only file lacks the data that it has received.
        await until(
          async () => {
            const info = String(await replica?.command('INFO', 'persistence'));
            return info.includes('aof_rewrite_in_progress:0') && info.includes('aof_rewrite_scheduled:0');
          },
          'the replica has written its append-only file',
          PATIENT_MS,
        );
        await replica?.restart();
        const lease = await acquireWithout(holder, servers.slice(2, 3), 'job');
        // New connections go to the replica, while the holder stays connected to the old master.
        alias.redirectTo(replica?.port ?? 0);
        const next = await openSettled(locks, endpoints, { durable });

        expect(statesOf(next)).to.deep.equal(['ready', 'ready', 'ready']);
        expect(await replica?.command('EXISTS', 'job')).to.equal(1);
        expect(await attempt(next, 'job')).to.not.equal(true);
        expect(lease.isValid()).to.equal(true);
      } finally {
        await alias.close();
      }
    });
  }
});

describe('Two masters that restart empty', function () {
  this.timeout(300_000);

  const locks = useLocks();
  const servers = useServers(3);

  for (const [clock, aheadMs] of [
    ['behind', -LONG],
    ['ahead', LONG],
  ] as const) {
    it(`are quarantined, even if the clock of the process that detected the loss is far ${clock}`, async () => {
      const options = { ...GENEROUS_TIMEOUTS, restart_guard: LONG / 2 };
      const holder = await Contender.start(aheadMs);
      try {
        await holder.open(1, { connections: addressesOf(servers), options });
        expect(await holder.attempt('job', LONG, 1)).to.include({ granted: 1 });
        await serverAt(servers, 2).command('DEL', 'job');
        const lost = servers.slice(0, 2);
        await Promise.all(lost.map((server) => server.restartEmpty()));
        const isNoticed = async (): Promise<boolean> =>
          (await Promise.all(lost.map((server) => server.command('HLEN', 'redlock:guard')))).every(Number);
        await until(isNoticed, 'the other process has detected the data loss');
        const next = await openSettled(locks, servers, options);

        expect(statesOf(next)).to.deep.equal(['quarantined', 'quarantined', 'ready']);
        expect(await attempt(next, 'job')).to.equal('NO_QUORUM');
      } finally {
        await holder.kill();
      }
    });
  }
});
