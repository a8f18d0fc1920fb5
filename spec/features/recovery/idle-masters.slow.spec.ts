import { expect } from 'chai';
import { restore, stub } from 'sinon';
import { oncePer, type RedisLock } from '../../../lib';
import { LockCopier } from '../../../lib/admission/LockCopier';
import { createMembership } from '../../../lib/admission/membership';
import { GUARD_KEY } from '../../../lib/protocol/constants';
import { type CopyClaim, encodeClaim } from '../../../lib/protocol/guardRecord';
import { membershipField } from '../../../lib/protocol/guardScripts';
import { admissionOf, ageIncarnation, guardStateOf, membershipIdsOf } from '../../support/guardRecords';
import { addressesOf, collectWarnings, existsOnAll, GENEROUS_TIMEOUTS, LONG, useLocks } from '../../support/locks';
import { isReady, untilReady } from '../../support/readiness';
import type { RedisServer } from '../../support/RedisServer';
import { until } from '../../support/until';
import {
  attempt,
  letTimePass,
  openSettled,
  pickFrom,
  serverAt,
  settled,
  statesOf,
  useServerProxies,
  useServers,
} from '../../support/admission';

const HOUR_MS = 3_600_000;
const MARKER = 'app:daily redlock:once';
const OPTIONS = { ...GENEROUS_TIMEOUTS, key_prefix: 'app:' };

/**
 * Stores the copy claim of another process. By default it has no time on the master's clock, so it looks fresh
 * when first read.
 */
function leaveClaim(server: RedisServer, entryId: string, times: Partial<CopyClaim> = {}): Promise<unknown> {
  const claim = { processId: crypto.randomUUID(), renewedAt: { uptimeMs: 1, wallMs: 1 } };
  return server.command('HSET', GUARD_KEY, `claim${membershipField(entryId)}`, encodeClaim({ ...claim, ...times }));
}

async function countScans(server: RedisServer): Promise<number> {
  return Number(/cmdstat_scan:calls=(\d+)/.exec(String(await server.command('INFO', 'commandstats')))?.[1] ?? 0);
}

describe('Masters that only short jobs use', function () {
  this.timeout(300_000);

  const locks = useLocks();

  const openReady = async (servers: readonly RedisServer[], config: object = {}): Promise<RedisLock> => {
    const lock = await locks.open({ connections: addressesOf(servers), options: OPTIONS, ...config });
    await untilReady(lock);
    return lock;
  };
  /** Runs the daily job, and lets so much time pass that its membership expires. */
  const leaveMarker = async (servers: readonly RedisServer[], config?: object): Promise<void> => {
    const lock = await openReady(servers, config);
    await oncePer(lock.mutex('daily'), 12 * HOUR_MS, () => {});
    await lock.close(null);
    // A master whose vote came late may lack the marker, which is not what these specs are about.
    const values = await Promise.all(servers.map((server) => server.command('GET', MARKER)));
    const value = values.find((candidate) => typeof candidate === 'string') ?? expect.fail('there is no marker');
    for (const server of servers) await server.command('SET', MARKER, value, 'PX', 12 * HOUR_MS);
    await letTimePass(servers, HOUR_MS);
  };
  const fill = (server: RedisServer, count: number): Promise<unknown> =>
    server.command('EVAL', "for i = 1, tonumber(ARGV[1]) do redis.call('set', 'cache:' .. i, 'x') end", 0, count);

  for (const size of [3, 4, 5]) {
    describe(`in a set of ${size}`, () => {
      const servers = useServers(size);

      it('keep a run marker while they restart empty one after the other', async () => {
        await leaveMarker(servers);
        for (const server of servers) {
          await server.restartEmpty();
          await (await openReady(servers)).close(null);

          expect(await existsOnAll(servers, MARKER)).to.equal(true);
          await letTimePass(servers, HOUR_MS);
        }
      });
    });
  }

  describe('that also hold a cache', () => {
    const servers = useServers(3);

    it('are not scanned when they are new, nor after they were idle', async () => {
      for (const server of servers) await fill(server, 1_000);
      await leaveMarker(servers);
      await openReady(servers);

      expect(await Promise.all(servers.map(countScans))).to.deep.equal([0, 0, 0]);
    });
  });

  describe('and that change between two jobs', () => {
    const pick = pickFrom(useServers(4));

    it('copy the run marker and the fencing counter to a replacement', async () => {
      await leaveMarker(pick(0, 1, 2));
      const highest = String((Date.now() + HOUR_MS) * 1000);
      for (const server of pick(0, 1, 2)) await server.command('HSET', GUARD_KEY, 'highest', highest);
      await openReady(pick(0, 1, 3));

      expect(await existsOnAll(pick(3), MARKER)).to.equal(true);
      expect(await pick(3)[0]?.command('HGET', GUARD_KEY, 'highest')).to.equal(highest);
    });

    it('copy it from the only peer that can be reached, and grant locks without a quarantine', async () => {
      await leaveMarker(pick(0, 1, 2));
      await pick(0)[0]?.kill();
      const lock = await locks.open({ connections: addressesOf(pick(0, 1, 3)), options: OPTIONS });
      await until(() => statesOf(lock).slice(1).join() === 'ready,ready', 'a quorum votes');

      expect(await existsOnAll(pick(3), MARKER)).to.equal(true);
    });

    it('copy it from a single master to the second one', async () => {
      const single = await openReady(pick(0));
      await oncePer(single.mutex('daily'), 12 * HOUR_MS, () => {});
      await single.close(null);
      await openReady(pick(0, 1));

      expect(await existsOnAll(pick(1), MARKER)).to.equal(true);
    });
  });

  describe('whose jobs end as soon as they have a quorum', () => {
    const servers = useServers(3);
    const proxies = useServerProxies(servers);

    it('still copy the run marker to a master that has restarted empty', async () => {
      const config = { connections: addressesOf(proxies) };
      await leaveMarker(servers, config);
      await serverAt(servers, 0).restartEmpty();
      proxies[0]?.delay(10);
      const lock = await locks.open({ ...config, options: OPTIONS });
      await lock.close(null);

      expect(await existsOnAll(servers, MARKER)).to.equal(true);
      expect(await admissionOf(serverAt(servers, 0))).to.equal('admitted');
    });
  });

  describe('with an ACL user for one key prefix', () => {
    const keys = ['~app:*', '~redlock:guard', '~redlock:waiting:*'];
    const servers = useServers(3, ['--user', 'app', 'on', '>secret', ...keys, '&*', '+@all']);
    const config = { credential: { username: 'app', password: 'secret' } };

    it('keep a run marker while they restart empty one after the other', async () => {
      await leaveMarker(servers, config);
      for (const server of servers) {
        await server.restartEmpty();
        for (const each of servers) await fill(each, 1);
        await (await openReady(servers, config)).close(null);

        expect(await existsOnAll(servers, MARKER)).to.equal(true);
        await letTimePass(servers, HOUR_MS);
      }
    });

    it('copy the run marker from the only peer that can be reached', async () => {
      await leaveMarker(servers, config);
      await serverAt(servers, 0).kill();
      await fill(serverAt(servers, 1), 1);
      await serverAt(servers, 2).restartEmpty();
      const lock = await locks.open({ connections: addressesOf(servers), options: OPTIONS, ...config });
      await until(() => statesOf(lock)[2] === 'ready', 'the restarted master votes');

      expect(await existsOnAll(servers.slice(2), MARKER)).to.equal(true);
    });

    it('restore a master whose copy claim for the prefix was left by a process that has exited', async () => {
      await leaveMarker(servers, config);
      const restarted = serverAt(servers, 2);
      await restarted.restartEmpty();
      for (const server of servers) await fill(server, 1);
      const endpoints = servers.map(({ port }) => ({ address: `127.0.0.1:${port}`, db: 0 }));
      await leaveClaim(restarted, createMembership(endpoints, 'app:', LONG).prefixScopedId);
      const lock = await locks.open({ connections: addressesOf(servers), options: OPTIONS, ...config });
      await untilReady(lock, LONG / 2);

      expect(await existsOnAll(servers, MARKER)).to.equal(true);
    });

    it('do not look new to a process because the only admitted one has a pending entry too', async () => {
      const holder = await openReady(servers, config);
      await holder.acquireLease(null, 'job', LONG).then((lease) => lease.release({ keepFor: LONG }));
      for (const server of servers) await fill(server, 1);
      const restored = serverAt(servers, 2);
      await restored.restartEmpty();
      const statuses = async () => Object.values((await guardStateOf(restored))?.entries ?? {}).map((e) => e.status);
      await until(
        async () => (await statuses()).join() === 'pending,admitted',
        'the master is admitted for the prefix',
      );
      await holder.close(null);
      for (const server of servers.slice(0, 2)) await server.restartEmpty();
      const other = await locks.open({ connections: addressesOf(servers), options: OPTIONS, ...config });
      await settled(other);

      expect(statesOf(other)).to.deep.equal(['quarantined', 'quarantined', 'ready']);
    });
  });

  describe('if a job has exited before its copy to a restarted master was complete', () => {
    const servers = useServers(3);
    const restarted = (): RedisServer => serverAt(servers, 2);
    afterEach(restore);

    /** A key of another type on the restarted master makes the copy fail for as long as that job runs. */
    const abandonCopy = async (elapsedMs: number): Promise<void> => {
      await leaveMarker(servers);
      await restarted().restartEmpty();
      await restarted().command('HSET', MARKER, 'field', 'value');
      const lock = await locks.open({ connections: addressesOf(servers) });
      await until(() => lock.getStatus().masters[2]?.lastError?.includes('retried') === true, 'the copy has failed');
      await lock.close(null);
      await restarted().command('DEL', MARKER);
      // The next job would wait for the claim to be abandoned, and its other masters would have time to become ready.
      const [membershipId = ''] = await membershipIdsOf(restarted());
      await restarted().command('HDEL', GUARD_KEY, `claim${membershipField(membershipId)}`);
      await letTimePass(servers, elapsedMs);
    };
    /** Leaves the abandoned claim of a copy that was first tried this long ago. */
    const leaveAttempt = async (agoMs: number): Promise<void> => {
      await abandonCopy(HOUR_MS);
      const [membershipId = ''] = await membershipIdsOf(restarted());
      const times = { masterClockMs: Date.now() - LONG, firstTriedAtMs: Date.now() - agoMs };
      await leaveClaim(restarted(), membershipId, times);
    };

    it('copy again long after the quarantine, if the sources are small', async () => {
      await leaveAttempt(HOUR_MS / 2);
      for (const server of servers) await fill(server, 1_000);
      await openReady(servers);

      expect(await existsOnAll(servers, MARKER)).to.equal(true);
    });

    it('copy from large sources if the first attempt is recent, however long the master has waited', async () => {
      await leaveAttempt(0);
      for (const server of servers.slice(0, 2)) await fill(server, 30_000);
      await openReady(servers);

      expect(await existsOnAll(servers, MARKER)).to.equal(true);
    });

    it('copy from large sources if the only attempt was for an earlier incarnation', async () => {
      await leaveAttempt(2 * HOUR_MS);
      for (const server of servers.slice(0, 2)) await fill(server, 30_000);
      await openReady(servers);

      expect(await existsOnAll(servers, MARKER)).to.equal(true);
    });

    it('admit it without scanning a large source long after the first attempt, and warn about run markers', async () => {
      await leaveAttempt(HOUR_MS / 2);
      const large = serverAt(servers, 0);
      await fill(large, 30_000);
      const scans = await countScans(large);
      const warnings: string[] = [];
      const lock = await locks.open({ connections: addressesOf(servers), options: OPTIONS }, collectWarnings(warnings));
      await untilReady(lock);

      expect(await countScans(large)).to.equal(scans);
      expect(warnings.filter((warning) => warning.includes('run markers'))).to.have.length(1);
    });

    it('do not admit it without a copy after losing the race for the claim to a distant process', async () => {
      await abandonCopy(HOUR_MS);
      const [membershipId = ''] = await membershipIdsOf(restarted());
      // With one source too few, the copy is the one at the end of a quarantine.
      await serverAt(servers, 1).kill();
      const copy = stub(LockCopier.prototype, 'copy').callThrough();
      copy.onFirstCall().callsFake(async function (this: LockCopier, ...args) {
        await leaveClaim(restarted(), membershipId);
        return copy.wrappedMethod.apply(this, args);
      });
      await locks.open({ connections: addressesOf(servers), options: OPTIONS });
      await until(async () => (await admissionOf(restarted())) === 'admitted', 'the master is admitted');

      expect(await restarted().command('EXISTS', MARKER)).to.equal(1);
    });

    it('do not admit it after the quarantine while another process is copying', async () => {
      await abandonCopy(HOUR_MS);
      const [membershipId = ''] = await membershipIdsOf(restarted());
      await leaveClaim(restarted(), membershipId);
      const lock = await locks.open({ connections: addressesOf(servers) });
      const isWaiting = (): boolean => lock.getStatus().masters[2]?.lastError?.includes('another process') === true;
      await until(() => isWaiting() || isReady(lock), 'the process has seen the claim');

      expect(isWaiting()).to.equal(true);
      await until(async () => (await admissionOf(restarted())) === 'admitted', 'the claim is abandoned');
      expect(await existsOnAll(servers, MARKER)).to.equal(true);
    });
  });

  describe('with append-only files', () => {
    const servers = useServers(3, ['--appendonly', 'yes']);
    const useAndStop = async (elapsedMs: number): Promise<void> => {
      await (await openReady(servers)).close(null);
      await letTimePass(servers, elapsedMs);
      await Promise.all(servers.map((server) => server.command('SHUTDOWN').catch(() => {})));
      await Promise.all(servers.map((server) => server.kill()));
    };

    const openWithoutFirst = async (): Promise<RedisLock> => {
      const lock = await locks.open({ connections: addressesOf(servers), options: OPTIONS });
      const isSettled = (state: string): boolean => state === 'ready' || state === 'quarantined';
      await until(() => statesOf(lock).slice(1).every(isSettled), 'the other masters are ready or quarantined');
      return lock;
    };

    it('grant locks at once after a long stop', async () => {
      await useAndStop(HOUR_MS);
      await Promise.all(servers.map((server) => server.start()));

      expect(await attempt(await openSettled(locks, servers), 'job')).to.equal(true);
    });

    it('grant locks at once after a long stop, if they start one by one after the service', async () => {
      await useAndStop(HOUR_MS);
      const lock = locks.create({ connections: addressesOf(servers) });
      const opening = lock.open(null);
      for (const server of servers) {
        await server.start();
        await until(async () => {
          const state = await guardStateOf(server);
          return state?.origin === 'data-loss' && state.vectors !== undefined;
        }, 'the service has sent a heartbeat');
      }
      await opening;
      await untilReady(lock, LONG / 2);

      expect(await attempt(lock, 'job')).to.equal(true);
    });

    it('restore a run marker at the end of a quarantine from a master that is still quarantined', async () => {
      await leaveMarker(servers);
      await (await openReady(servers)).close(null);
      await serverAt(servers, 0).kill();
      await serverAt(servers, 2).restartEmpty();
      await serverAt(servers, 1).restart();
      await (await openWithoutFirst()).close(null);
      await ageIncarnation(serverAt(servers, 2), HOUR_MS);
      const lock = await openWithoutFirst();
      await until(() => statesOf(lock)[2] === 'ready', 'the quarantine of the empty master is over');

      expect(statesOf(lock).slice(1)).to.deep.equal(['quarantined', 'ready']);
      expect(await existsOnAll(servers.slice(2), MARKER)).to.equal(true);
    });

    it('are quarantined after a quick restart', async () => {
      await useAndStop(0);
      await Promise.all(servers.map((server) => server.start()));

      expect(await attempt(await openSettled(locks, servers), 'job')).to.equal('NO_QUORUM');
    });

    it('are quarantined after a long stop while one of them stays down', async () => {
      await useAndStop(HOUR_MS);
      await Promise.all(servers.slice(1).map((server) => server.start()));
      const lock = await locks.open({ connections: addressesOf(servers) });

      expect(await attempt(lock, 'job')).to.equal('NO_QUORUM');
    });
  });

  describe('with snapshots', () => {
    const servers = useServers(3);

    for (const appendOnly of ['no', 'yes']) {
      it(`are quarantined after a restart from an old one, with appendonly set to ${appendOnly} afterwards`, async () => {
        await (await openReady(servers)).close(null);
        await letTimePass(servers, HOUR_MS);
        for (const server of servers) {
          await server.command('SAVE');
          await server.restart();
          await server.command('CONFIG', 'SET', 'appendonly', appendOnly);
        }

        expect(await attempt(await openSettled(locks, servers), 'job')).to.equal('NO_QUORUM');
      });
    }
  });
});
