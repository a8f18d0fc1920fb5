import { expect } from 'chai';
import { oncePer, type RedisLock } from '../../lib';
import { createMembership } from '../../lib/admission/membership';
import { GUARD_KEY } from '../../lib/protocol/constants';
import { encodeClaim } from '../../lib/protocol/guardRecord';
import { membershipField } from '../../lib/protocol/guardScripts';
import { admissionOf, guardStateOf, membershipIdsOf } from '../support/guardRecords';
import { addressesOf, existsOnAll, GENEROUS_TIMEOUTS, LONG, useLocks } from '../support/locks';
import type { RedisServer } from '../support/RedisServer';
import { until } from '../support/until';
import {
  attempt,
  isReady,
  letTimePass,
  openSettled,
  serverAt,
  settled,
  statesOf,
  useServerProxies,
  useServers,
} from './setup';

const HOUR_MS = 3_600_000;
const MARKER = 'app:daily redlock:once';
const OPTIONS = { ...GENEROUS_TIMEOUTS, key_prefix: 'app:' };

/** Stores the copy claim of another process. It has no time on the master's clock, so it looks fresh when first read. */
function leaveClaim(server: RedisServer, entryId: string): Promise<unknown> {
  const claim = { processId: crypto.randomUUID(), stepMs: 0, renewedAt: { hostId: '', uptimeMs: 1, wallMs: 1 } };
  return server.command('HSET', GUARD_KEY, `claim${membershipField(entryId)}`, encodeClaim(claim));
}

describe('Masters that only short jobs use', function () {
  this.timeout(300_000);

  const locks = useLocks();

  const openReady = async (servers: readonly RedisServer[], config: object = {}): Promise<RedisLock> => {
    const lock = await locks.open({ connections: addressesOf(servers), options: OPTIONS, ...config });
    await until(() => isReady(lock), 'all masters are ready');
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

    it('restore a master whose copy claim for the prefix was left by a process that has exited', async () => {
      await leaveMarker(servers, config);
      const restarted = serverAt(servers, 2);
      await restarted.restartEmpty();
      for (const server of servers) await fill(server, 1);
      const endpoints = servers.map(({ port }) => ({ address: `127.0.0.1:${port}`, db: 0 }));
      await leaveClaim(restarted, createMembership(endpoints, 'app:', LONG).prefixScopedId);
      const lock = await locks.open({ connections: addressesOf(servers), options: OPTIONS, ...config });
      await until(() => isReady(lock), 'all masters are ready', LONG / 2);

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

    /** A key of another type on the restarted master makes the copy fail for as long as that job runs. */
    const abandonCopy = async (elapsedMs: number): Promise<void> => {
      await leaveMarker(servers);
      await restarted().restartEmpty();
      await restarted().command('HSET', MARKER, 'field', 'value');
      const lock = await locks.open({ connections: addressesOf(servers), options: GENEROUS_TIMEOUTS });
      await until(() => lock.getStatus().masters[2]?.lastError?.includes('retried') === true, 'the copy has failed');
      await lock.close(null);
      await restarted().command('DEL', MARKER);
      // The next job would wait for the claim to be abandoned, and its other masters would have time to become ready.
      const [membershipId = ''] = await membershipIdsOf(restarted());
      await restarted().command('HDEL', GUARD_KEY, `claim${membershipField(membershipId)}`);
      await letTimePass(servers, elapsedMs);
    };
    const countScans = async (server: RedisServer): Promise<number> =>
      Number(/cmdstat_scan:calls=(\d+)/.exec(String(await server.command('INFO', 'commandstats')))?.[1] ?? 0);

    it('copy again long after the quarantine, if the sources are small', async () => {
      await abandonCopy(HOUR_MS);
      for (const server of servers) await fill(server, 1_000);
      await openReady(servers);

      expect(await existsOnAll(servers, MARKER)).to.equal(true);
    });

    it('copy from large sources shortly after the quarantine', async () => {
      await abandonCopy(1.2 * LONG);
      await fill(serverAt(servers, 0), 30_000);
      await openReady(servers);

      expect(await existsOnAll(servers, MARKER)).to.equal(true);
    });

    it('admit it without scanning a large source long after the quarantine', async () => {
      await abandonCopy(HOUR_MS);
      const large = serverAt(servers, 0);
      await fill(large, 30_000);
      const scans = await countScans(large);
      await openReady(servers);

      expect(await countScans(large)).to.equal(scans);
    });

    it('do not admit it after the quarantine while another process is copying', async () => {
      await abandonCopy(HOUR_MS);
      const [membershipId = ''] = await membershipIdsOf(restarted());
      await leaveClaim(restarted(), membershipId);
      const lock = await locks.open({ connections: addressesOf(servers), options: GENEROUS_TIMEOUTS });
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

    it('grant locks at once after a long stop', async () => {
      await useAndStop(HOUR_MS);
      await Promise.all(servers.map((server) => server.start()));

      expect(await attempt(await openSettled(locks, servers), 'job')).to.equal(true);
    });

    it('grant locks at once after a long stop, if they start one by one after the service', async () => {
      await useAndStop(HOUR_MS);
      const lock = locks.create({ connections: addressesOf(servers), options: GENEROUS_TIMEOUTS });
      const opening = lock.open(null);
      for (const server of servers) {
        await server.start();
        await until(async () => {
          const state = await guardStateOf(server);
          return state?.origin === 'data-loss' && state.vectors !== undefined;
        }, 'the service has sent a heartbeat');
      }
      await opening;
      await until(() => isReady(lock), 'all masters are ready', LONG / 2);

      expect(await attempt(lock, 'job')).to.equal(true);
    });

    it('are quarantined after a quick restart', async () => {
      await useAndStop(0);
      await Promise.all(servers.map((server) => server.start()));

      expect(await attempt(await openSettled(locks, servers), 'job')).to.equal('NO_QUORUM');
    });

    it('are quarantined after a long stop while one of them stays down', async () => {
      await useAndStop(HOUR_MS);
      await Promise.all(servers.slice(1).map((server) => server.start()));
      const lock = await locks.open({ connections: addressesOf(servers), options: GENEROUS_TIMEOUTS });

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
