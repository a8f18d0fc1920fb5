import { expect } from 'chai';
import { oncePer, type RedisLock } from '../../../lib';
import { RUN_MARKER_SUFFIX } from '../../../lib/protocol/constants';
import { addressesOf, existsOnAll, GENEROUS_TIMEOUTS, LONG, useLocks } from '../../support/locks';
import { untilReady } from '../../support/readiness';
import type { RedisServer } from '../../support/RedisServer';
import { attempt, letTimePass, pickFrom, serverAt, useServers } from '../../support/admission';

/** Longer than the default guard. */
const DAY_MS = 86_400_000;

describe('A second master', function () {
  this.timeout(300_000);

  const locks = useLocks();
  const servers = useServers(3);
  const pick = pickFrom(servers);
  const open = async (members: readonly RedisServer[], options = {}, credential = {}): Promise<RedisLock> => {
    const config = { connections: addressesOf(members), credential, options: { ...GENEROUS_TIMEOUTS, ...options } };
    const lock = await locks.open(config);
    await untilReady(lock);
    return lock;
  };
  const useAndLeave = async (members: readonly RedisServer[]): Promise<void> => {
    await (await open(members)).close(null);
    await letTimePass(members, 10 * LONG);
  };

  /** Checks that a lock of an old process excludes a new one until it is released, and no longer. */
  async function expectFreeAfterRelease(old: RedisLock, openNew: () => Promise<RedisLock>, ttlMs = LONG) {
    const lease = await old.acquireLease(null, 'held', ttlMs, { autoRenew: true });
    const updated = await openNew();
    expect(await attempt(updated, 'held')).to.equal(false);

    await lease.release();
    expect(await attempt(updated, 'held')).to.equal(true);
    expect(await attempt(old, 'held')).to.equal(false);
  }

  const histories: Readonly<Record<string, () => Promise<unknown>>> = {
    'both are new': async () => {},
    'it already holds other data': () => serverAt(servers, 1).command('SET', 'page', 'cached'),
    'the first was once one of three': () => useAndLeave(servers).then(() => serverAt(servers, 1).restartEmpty()),
    'an earlier attempt was rolled back': () => useAndLeave(pick(0, 1)).then(() => serverAt(servers, 1).restartEmpty()),
  };
  for (const [history, prepare] of Object.entries(histories)) {
    it(`gets the run markers, but does not keep a lock that was released on the first, if ${history}`, async () => {
      await prepare();
      const old = await open(pick(0));
      await oncePer(old.mutex('job'), LONG, () => {});
      await oncePer(old.semaphore('jobs', 2), LONG, () => {});
      const markers = (await serverAt(servers, 0).command('KEYS', `*${RUN_MARKER_SUFFIX}*`)) as readonly string[];
      await expectFreeAfterRelease(old, () => open(pick(0, 1)));

      expect(markers).to.have.length(2);
      expect(await serverAt(servers, 1).command('EXISTS', ...markers)).to.equal(2);
    });
  }

  it('does not keep a released lock whose TTL exceeds the guard', async () => {
    await expectFreeAfterRelease(await open(pick(0)), () => open(pick(0, 1)), DAY_MS);
  });

  it('does not keep a released lock if it replaces one of two masters in a slow rollout', async () => {
    const options = { restart_guard: 2_500 };
    await expectFreeAfterRelease(await open(pick(0, 1), options), () => open(pick(0, 2), options), 2_500);
  });

  it('continues the fencing tokens of the first', async () => {
    const [first, second] = [serverAt(servers, 0), serverAt(servers, 1)];
    await (await open([first])).acquireLease(null, 'held', LONG, { fencing: true });
    const highest = (Date.now() + DAY_MS) * 1000;
    await first.command('HSET', 'redlock:guard', 'highest', String(highest));
    await open([first, second]);

    expect(Number(await second.command('HGET', 'redlock:guard', 'highest'))).to.be.at.least(highest);
  });

  describe('with ACL users that can read only their own keys', () => {
    const SERVICES = ['billing', 'reports'];
    const openAs = (username: string, members: readonly RedisServer[]): Promise<RedisLock> =>
      open(members, { key_prefix: `${username}:` }, { username, password: 'secret' });
    beforeEach('run a job of each service', async () => {
      for (const name of SERVICES) {
        const rules = ['on', '>secret', `~${name}:*`, '~redlock:*', '&*', '+@all'];
        for (const server of pick(0, 1)) await server.command('ACL', 'SETUSER', name, ...rules);
        await oncePer((await openAs(name, pick(0))).mutex('job'), LONG, () => {});
      }
    });

    it('gets the run markers of each service', async () => {
      for (const name of SERVICES) {
        await openAs(name, pick(0, 1));
        expect(await existsOnAll(pick(0, 1), `${name}:job${RUN_MARKER_SUFFIX}`), name).to.equal(true);
      }
    });

    it('serves each service without a quarantine if both masters have to copy', async () => {
      await serverAt(servers, 1).command('SET', 'page', 'cached');

      for (const name of SERVICES) expect(await attempt(await openAs(name, pick(0, 1)), 'key'), name).to.equal(true);
    });
  });

  it('gets back a lock that outlives the guard if both masters restart in turn while they are idle', async () => {
    const lock = await open(pick(0, 1));
    await lock.acquireLease(null, 'daily', DAY_MS, { autoRenew: false });
    await lock.close(null);
    for (const server of pick(1, 0)) {
      await letTimePass(pick(0, 1), 10 * LONG);
      await server.restartEmpty();
      await (await open(pick(0, 1))).close(null);
    }

    expect(await attempt(await open(pick(0, 1)), 'daily')).to.equal(false);
  });

  it('gets back the locks of its own membership if it restarts while that is in use', async () => {
    const lock = await open(pick(0, 1));
    await lock.acquireLease(null, 'held', LONG / 2, { autoRenew: false });
    await lock.close(null);
    await serverAt(servers, 1).restartEmpty();
    await open(pick(0, 1));

    expect(await existsOnAll(pick(0, 1), 'held')).to.equal(true);
  });
});
