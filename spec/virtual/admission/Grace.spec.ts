import { expect } from 'chai';
import { Redis } from 'ioredis';
import { createSandbox, spy, stub } from 'sinon';
import { type Lease, oncePer, type RedisLock } from '../../../lib';
import { Grace } from '../../../lib/admission/Grace';
import { heartbeatIntervalMs } from '../../../lib/admission/membership';
import { LIFECYCLE } from '../../../lib/api/internalMembers';
import { closeSharedLocks } from '../../../lib/compat/sharedLocks';
import { GRACE_MS, GUARD_KEY, REVOCATION_INFIX, RUN_MARKER_SUFFIX } from '../../../lib/protocol/constants';
import { START_GRACE } from '../../../lib/protocol/grace';
import { AttemptThrottle } from '../../../lib/quorum/limits/AttemptThrottle';
import Redlock, { ExecutionError, Lock } from '../../../lib/redlock';
import { infoOf } from '../../simulation/server/info';
import type { SimulatedServer } from '../../simulation/server/SimulatedServer';
import { GUARD_MS, hasKey, restartEmpty, SETTLING_MS, useVirtualMasters } from '../../support/virtualMasters';
import { useYoungServers } from '../../support/youngServers';
import { RecordKeeper } from '../../support/RecordKeeper';

const TTL_MS = 5 * GUARD_MS;
const QUIET = { logger: { warn() {}, error() {} } };

const keysOf = (count: number): string[] => Array.from({ length: count }, (_, index) => `key ${index}`);

const promotionOf = (server: SimulatedServer): string => /master_replid2:(\w+)/.exec(infoOf(server, false))?.[1] ?? '';

describe('The grace period of a single master', () => {
  const masters = useVirtualMasters();
  useYoungServers();
  let server: SimulatedServer;
  beforeEach(() => {
    masters.disguiseTimers();
    server = masters.at(0);
  });

  const open = (options = {}): Promise<RedisLock> => masters.open({ ...QUIET, ...options }, 1);
  const acquire = (lock: RedisLock, keys: string | string[] = 'key', ttlMs = TTL_MS): Promise<Lease> =>
    masters.run(lock.acquireLease(null, keys, ttlMs));
  const isFree = async (lock: RedisLock, key = 'key'): Promise<boolean> =>
    (await masters.run(lock.tryAcquireLease(null, key, TTL_MS))) !== null;

  /** Restarts the server without its data, and stops the time when the lock is ready again. */
  async function restartUnder(lock: RedisLock): Promise<void> {
    restartEmpty(server);
    await masters.advanceUntil(() => !lock.isReady());
    await masters.advanceUntil(() => lock.isReady());
  }

  async function durationOf(call: Promise<unknown>): Promise<number> {
    const startedMs = performance.now();
    await masters.run(call);
    return performance.now() - startedMs;
  }

  const opening = (options = {}): Promise<number> => durationOf(masters.create({ ...QUIET, ...options }, 1).open(null));

  it('delays the first open on a server that has just been started, and no later one', async () => {
    expect(await opening()).to.be.within(GRACE_MS, 1.2 * GRACE_MS);
    expect(await opening()).to.be.below(GRACE_MS / 5);
  });

  it('does not apply to a server that has been up for the restart guard, and leaves no key there', async () => {
    await masters.advance(GUARD_MS + 1_000);

    expect(await opening()).to.be.below(GRACE_MS / 5);
    expect(server.keyspace.keys()).to.eql([]);
  });

  it('is not started by a process that only looks at the server, which would use it up for the holders', async () => {
    const observer = masters.create(QUIET, 1);
    observer[LIFECYCLE].isOnlyLooking = true;
    await masters.run(observer.open(null));
    await masters.advance(2 * GRACE_MS);

    expect(await opening()).to.be.at.least(GRACE_MS);
  });

  it('is turned off by restart_guard: 0', async () => {
    expect(await opening({ restart_guard: 0 })).to.be.below(GRACE_MS / 5);
  });

  for (const [data, hasReplica, hasPeriod] of [
    ['kept', false, false],
    ['kept', true, true],
    ['lost', false, true],
  ] as const) {
    const situation = `has ${data} its data, and has ${hasReplica ? 'a' : 'no'} replica`;
    it(`${hasPeriod ? 'applies' : 'does not apply'} with durable if the server ${situation}`, async () => {
      Object.assign(server, { hasAppendOnlyFile: true, hasReplica });
      server.keyspace.set('data', 'value');
      server.crash();
      server.start(data);

      expect((await opening({ durable: true })) >= GRACE_MS).to.equal(hasPeriod);
    });
  }

  it('makes even a single attempt wait, but neither an extension, a release nor readiness', async () => {
    const lock = await open();
    const lease = await acquire(lock);
    await restartUnder(lock);

    const attempt = lock.tryAcquireLease(null, 'free', TTL_MS);
    expect(await durationOf(lease.extend(TTL_MS))).to.be.below(GRACE_MS / 10);
    expect(await durationOf(lease.release())).to.be.below(GRACE_MS / 10);
    expect([lock.isReady(), (await lease.release()).kind, hasKey(server, 'free')]).to.eql([true, 'released', false]);
    expect(await durationOf(attempt)).to.be.within(GRACE_MS / 2, GRACE_MS);
    expect(await attempt).not.to.equal(null);
  });

  it('holds back an acquire that has waited for the reconnection, or was sent just before the restart', async () => {
    const lock = await open();
    const sentBefore = lock.tryAcquireLease(null, 'a', TTL_MS);
    await masters.advance(0);
    restartEmpty(server);
    const restartedMs = performance.now();
    let firstStoredMs = Infinity;
    const set = stub(server.keyspace, 'set').callsFake((key, ...rest) => {
      if (key === 'a' || key === 'b') firstStoredMs = Math.min(firstStoredMs, performance.now());
      set.wrappedMethod.call(server.keyspace, key, ...rest);
    });
    await masters.advanceUntil(() => !lock.isReady());
    const sentAfter = lock.tryAcquireLease(null, 'b', TTL_MS);

    // Even a grant that is not used would pass for a later holder, and keep another process from writing its lock back.
    expect(await durationOf(Promise.race([sentBefore, sentAfter]))).to.be.at.least(GRACE_MS);
    expect(firstStoredMs - restartedMs).to.be.at.least(GRACE_MS);
    expect(await masters.run(Promise.all([sentBefore, sentAfter]))).not.to.include(null);
  });

  it('ends a call with a shorter timeout in time, and says why', async () => {
    const lock = await open();
    await restartUnder(lock);
    const failure = lock.acquireLease(null, 'key', TTL_MS, { timeout: 200 }).catch((error: unknown) => error);

    expect(await durationOf(failure)).to.be.within(200, 250);
    expect(await failure).to.include({ code: 'NO_QUORUM' });
    expect(String(await failure)).to.include('started or promoted');
  });

  it('lets the calls that have piled up take turns', async () => {
    const lock = await open();
    await restartUnder(lock);
    const calls = keysOf(20).map((key) => lock.acquireLease(null, key, TTL_MS));
    const countGrants = (): number => keysOf(20).filter((key) => hasKey(server, key)).length;
    const run = spy(AttemptThrottle.prototype, 'run');
    try {
      await masters.advanceUntil(() => countGrants() > 0);
      expect([run.callCount, countGrants() < 10]).to.eql([20, true]);
    } finally {
      run.restore();
    }
    await masters.run(Promise.all(calls));
  });

  it('keeps every kind of lock, for no longer than its TTL', async () => {
    const [holder, rival] = [await open(), await open()];
    const lockersOf = (lock: RedisLock) => {
      const { read, write } = lock.readWriteLock('shared');
      return [lock.mutex(['a', 'b']), lock.semaphore('pool', 1), lock === holder ? read : write];
    };
    const leases = await masters.run(Promise.all(lockersOf(holder).map((each) => each.acquire({ ttl: 8_000 }))));
    const countFree = async (): Promise<number> =>
      (await masters.run(Promise.all(lockersOf(rival).map((each) => each.tryAcquire())))).filter(Boolean).length;
    await masters.advance(3_000);
    await restartUnder(holder);
    await masters.advance(4_000);

    expect([await countFree(), ...leases.map((lease) => lease.isValid())]).to.eql([0, true, true, true]);
    await masters.advance(1_100);
    expect(await countFree()).to.equal(3);
  });

  it('revives no lock that was released or has expired during the outage', async () => {
    const lock = await open();
    const [released] = [await acquire(lock, 'released'), await acquire(lock, 'expired', 500), await acquire(lock)];
    server.crash();
    await masters.run(released.release());
    await masters.advance(600);
    server.start('lost');
    await masters.advanceUntil(() => hasKey(server, 'key'));

    expect(server.keyspace.keys()).to.have.members([GUARD_KEY, 'key']);
  });

  it('does not take a release for a loss because it has waited for the new server', async () => {
    const lock = await open();
    const lease = await acquire(lock);
    restartEmpty(server);
    await masters.advanceUntil(() => !lock.isReady());

    expect((await masters.run(lease.release())).kind).to.equal('released');
    expect(hasKey(server, 'key')).to.equal(false);
  });

  it('still reports the loss of a lock that was deleted after its write-back', async () => {
    const lock = await open();
    const lease = await acquire(lock);
    await restartUnder(lock);
    server.keyspace.delete('key');

    expect((await masters.run(lease.release())).kind).to.equal('lost');
  });

  it('tells a holder that comes too late of its loss, and does not write its lock', async () => {
    const holder = await open();
    const { signal } = await acquire(holder);
    restartEmpty(server);
    // Another process has started the period, which is over by now.
    const record = new Map(Object.entries({ graceServer: server.runId, graceEnd: `${Math.floor(server.clockMs())}` }));
    server.keyspace.set(GUARD_KEY, record);
    await masters.advanceUntil(() => signal.aborted);

    expect(signal.reason).to.include({ code: 'LOCK_LOST' });
    expect(hasKey(server, 'key')).to.equal(false);
  });

  it('tells such a holder at once if the server was promoted without a restart, too', async () => {
    const holder = await open();
    const { signal } = await acquire(holder);
    server.takeOverFrom(masters.at(1), new Map(), true);
    // Another process has started the period, which is over by now.
    server.keyspace.set(GUARD_KEY, new Map([['graceServer', server.runId + promotionOf(server)]]));
    await masters.advanceUntil(() => !holder.isReady());
    await masters.advanceUntil(() => holder.isReady());
    await masters.advance(50);

    expect(signal.reason).to.include({ code: 'LOCK_LOST' });
  });

  it('does not write a deleted lock back to the same server', async () => {
    const lock = await open();
    await acquire(lock);
    await restartUnder(lock);
    server.keyspace.delete('key');
    // This closes the connections, and keeps the server's run id.
    server.crash();
    server.isUp = true;
    await masters.advanceUntil(() => !lock.isReady());
    await masters.advanceUntil(() => lock.isReady());

    expect(hasKey(server, 'key')).to.equal(false);
  });

  it('writes leases back before run markers, and stops when the period is over', async () => {
    masters.setRoundTrips(200);
    const lock = masters.create(QUIET, 1);
    await masters.run(lock.open(null), GUARD_MS);
    await masters.run(oncePer(lock.mutex('job'), TTL_MS, () => {}));
    const keys = keysOf(1_500);
    await masters.run(Promise.all(keys.map((key) => lock.acquireLease(null, key, TTL_MS))), GUARD_MS);
    restartEmpty(server);
    await masters.advanceUntil(() => hasKey(server, GUARD_KEY), GUARD_MS);
    await masters.advanceUntil(() => lock.isReady(), 1.6 * GRACE_MS);

    expect(keys.filter((key) => hasKey(server, key)).length).to.be.within(300, 1_200);
    expect(hasKey(server, `job${RUN_MARKER_SUFFIX}`)).to.equal(false);
  });

  it('keeps a job from running again in its period, and not in the next', async () => {
    const [first, second] = [await open(), await open()];
    const tick = (lock: RedisLock): Promise<unknown> => masters.run(oncePer(lock.mutex('job'), GUARD_MS, () => 'ran'));
    await tick(first);
    await masters.advance(GUARD_MS / 2);
    await restartUnder(first);

    expect(await tick(second)).to.equal(null);
    await masters.advance(GUARD_MS / 3);
    expect(await tick(second)).to.equal('ran');
  });

  it('revives no lock and no run marker whose deletion the process has had time to notice', async () => {
    const lock = await open();
    for (const key of keysOf(30)) await masters.run(oncePer(lock.mutex(key), TTL_MS, () => {}));
    for (const key of ['key', 'held']) await acquire(lock, key);
    const deleted = ['key', `key 0${RUN_MARKER_SUFFIX}`];
    for (const key of deleted) server.keyspace.delete(key);
    await masters.advance(8 * heartbeatIntervalMs(GUARD_MS));
    await restartUnder(lock);

    expect([...deleted, `key 1${RUN_MARKER_SUFFIX}`].map((key) => hasKey(server, key))).to.eql([false, false, true]);
  });

  it('does not undo a forced release if the server restarts with its data', async () => {
    const [holder, operator] = [await open(), await open()];
    await acquire(holder);
    await masters.run(operator.forceRelease('key'));
    server.crash();
    server.start('kept');
    await masters.advance(SETTLING_MS);

    expect(await isFree(operator)).to.equal(true);
  });

  it('does not undo a release by value in another process if the server restarts with its data', async () => {
    const newRedlock = (): Redlock => new Redlock([new Redis({ host: 'm0', lazyConnect: true })]);
    const [first, second] = [newRedlock(), newRedlock()];
    try {
      const held = await masters.run(Promise.all(['kept', 'released'].map((key) => first.acquire([key], TTL_MS))));
      await masters.run(new Lock(second, ['released'], held[1]?.value ?? '', [], Infinity).release());
      // A process that is still running would repeat its latest releases after the restart.
      await masters.run(closeSharedLocks(second.clients));
      server.keyspace.delete('kept');
      server.crash();
      server.start('kept');
      await masters.advance(SETTLING_MS);

      expect(held.map(({ resources: [key = ''] }) => hasKey(server, key))).to.eql([true, false]);
    } finally {
      await masters.run(Promise.all([first, second].map(({ clients }) => closeSharedLocks(clients))));
    }
  });

  for (const [release, masterCount, revocationCount] of [
    ['by value', 1, 1],
    ['by value', 3, 0],
    ['after the expiry', 1, 0],
  ] as const) {
    const deployment = masterCount === 1 ? 'one master' : 'several masters';
    it(`costs ${revocationCount === 0 ? 'no' : 'one'} extra key for a release ${release} on ${deployment}`, async () => {
      const clients = Array.from({ length: masterCount }, (_, i) => new Redis({ host: `m${i}`, lazyConnect: true }));
      const redlock = new Redlock(clients, { retryCount: 0 });
      try {
        const held = await masters.run(redlock.acquire(['key'], GUARD_MS));
        if (release === 'by value') {
          const other = new Redlock(clients.map((client) => client.duplicate()));
          await masters.run(new Lock(other, ['key'], held.value, [], Infinity).release());
          await masters.run(closeSharedLocks(other.clients));
        } else {
          await masters.advance(GUARD_MS);
          expect(await masters.run(held.release().catch((error: unknown) => error))).to.be.instanceOf(ExecutionError);
        }

        expect(server.keyspace.keys().filter((key) => key.includes(REVOCATION_INFIX))).to.have.length(revocationCount);
      } finally {
        await masters.run(closeSharedLocks(redlock.clients));
      }
    });
  }

  it('leaves no timer behind if the server answers while the lock is closing', async () => {
    const owner = { locksLongerThan: () => [], onServerChanged() {}, onGraceEnded() {} };
    const grace = new Grace(GUARD_MS, false, owner);
    const context = { ...new RecordKeeper('A').connect(), runScript: () => Promise.resolve(['server', 0]) };
    // The default sandbox would restore this fake timer function again, during a later spec that calls `restore()`.
    const startTimer = createSandbox().spy(globalThis, 'setTimeout');
    const joining = grace.join(context);
    grace.close();
    await joining.finally(() => startTimer.restore());

    expect(startTimer.callCount).to.equal(0);
  });

  it('is asked for on a reconnection to the same server only while it lasts', async () => {
    const lock = await open();
    await restartUnder(lock);
    const question = new RegExp(`evalsha\\s+\\S+\\s+${START_GRACE.sha}`, 'i');
    const countQuestions = async (): Promise<number> => {
      const receive = spy(server, 'receive');
      server.crash();
      server.isUp = true;
      await masters.advanceUntil(() => !lock.isReady());
      await masters.advanceUntil(() => lock.isReady());
      receive.restore();
      return receive.args.filter(([, text]) => question.test(text)).length;
    };

    expect(await countQuestions()).to.equal(1);
    await masters.advance(2 * GRACE_MS);
    expect(await countQuestions()).to.equal(0);
  });
});
