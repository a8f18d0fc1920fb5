import { expect } from 'chai';
import { createMembership } from '../../../lib/admission/membership';
import { GUARD_KEY } from '../../../lib/protocol/constants';
import type { MembershipEntry } from '../../../lib/protocol/guardRecord';
import { membershipField } from '../../../lib/protocol/guardScripts';
import { LONG, useLocks } from '../../support/locks';
import { ageHeartbeats, membershipIdsOf, guardStateOf, rewriteGuardState } from '../../support/guardRecords';
import { useSlowRecoveries } from '../../support/slowRecoveries';
import { until } from '../../support/until';
import { acquireWithout, attempt, openSettled, serverAt, statesOf, useServers } from '../../support/admission';

const SHORT_MS = 5_000;

describe('The restart_guard that the first process stored on the masters', function () {
  this.timeout(300_000);

  const locks = useLocks();
  useSlowRecoveries();
  const servers = useServers(3);

  it('survives a recovery, even if a process with a shorter guard detects the data loss first', async () => {
    const lock = await openSettled(locks, servers, { restart_guard: LONG });
    const shortGuard = await openSettled(locks, servers, { restart_guard: 10 });
    await serverAt(servers, 0).command('FLUSHALL');
    await until(async () => {
      await attempt(shortGuard, `key ${Math.random()}`);
      return statesOf(shortGuard)[0] === 'recovering';
    }, 'the loss is noticed');
    await attempt(lock, 'another key');
    await until(
      () => [lock, shortGuard].every((instance) => statesOf(instance)[0] === 'ready'),
      'the master has recovered',
    );
    const lease = await acquireWithout(lock, servers.slice(0, 1), 'job');
    await Promise.all(servers.slice(1).map((server) => server.restartEmpty()));
    const next = await openSettled(locks, servers, { restart_guard: 10 });

    expect(await attempt(next, 'job')).to.equal('NO_QUORUM');
    expect(lease.isValid()).to.equal(true);
  });

  it('sets the heartbeat interval, even for a process with a longer guard', async () => {
    const first = await openSettled(locks, servers, { restart_guard: SHORT_MS });
    await openSettled(locks, servers, { restart_guard: LONG });
    await first.close(null);
    const heartbeats = new Set<number | undefined>();

    // With its own guard, the process would need 50 s for these heartbeats, and its membership would appear to have
    // expired while it still held locks.
    const count = async (): Promise<number> =>
      heartbeats.add(
        Object.values((await guardStateOf(serverAt(servers, 0)))?.entries ?? {})[0]?.lastHeartbeat.uptimeMs,
      ).size;
    await until(async () => (await count()) > 11, 'eleven more heartbeats are written', 45_000);
  });

  it('can be raised by the operator, which keeps the membership active for as long as its longer locks', async () => {
    const first = await openSettled(locks, servers, { restart_guard: SHORT_MS });
    const [id = ''] = await membershipIdsOf(serverAt(servers, 0));
    const { addressHash } = createMembership(
      servers.map(({ port }) => ({ address: `127.0.0.1:${port}`, db: 0 })),
      '',
      0,
    );
    for (const server of servers)
      await server.command('HSET', GUARD_KEY, `guard${membershipField(addressHash)}`, 10 * LONG);
    const holder = await openSettled(locks, servers, { restart_guard: 10 * LONG });
    await holder.acquireLock(null, 'job', 10 * LONG);
    await until(async () => (await serverAt(servers, 1).command('EXISTS', 'job')) === 1, 'B has the lock');
    const token = String(await serverAt(servers, 1).command('GET', 'job'));
    await Promise.all([first.close(null), holder.close(null)]);
    // Make it look as if the holder had the lock on A and B only, and had then stalled for twice the old guard.
    await serverAt(servers, 1).command('SET', 'job', token, 'PX', 10 * LONG);
    await serverAt(servers, 2).command('DEL', 'job');
    expect(
      (await guardStateOf(serverAt(servers, 1)))?.entries[id]?.guardMs,
      'the guard that other memberships see',
    ).to.equal(10 * LONG);
    for (const server of servers) {
      await ageHeartbeats(server, 2 * SHORT_MS);
      // No heartbeat may have brought the override into the entry yet.
      await rewriteGuardState(server, ({ entries, ...rest }) => {
        return { ...rest, entries: { [id]: { ...(entries[id] as MembershipEntry), guardMs: SHORT_MS } } };
      });
    }
    await serverAt(servers, 0).restartEmpty();
    const next = await openSettled(locks, servers, { restart_guard: 10 * LONG });

    expect(await attempt(next, 'job')).to.equal(false);
  });
});
