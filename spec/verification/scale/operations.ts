/** The public operations whose costs `growth.slow.spec.ts` compares. Each does `count` of its calls, and checks their results. */
import assert from 'node:assert/strict';
import { stub } from 'sinon';
import { campaign, type Lease, type Locker, oncePer, RedisLock, Redlock, singleFlight } from '../../../lib';
import { MasterError } from '../../../lib/protocol/errors';
import { MemoryServer } from '../../../lib/memory/MemoryServer';
import { codeOf } from '../../support/codeOf';
import { gate } from '../../support/gate';

/** What outlives all calls of an operation, and must therefore not keep anything of them. */
export interface Application {
  readonly lock: RedisLock;
  readonly redlock: Redlock;
  /** A signal that never fires, like that of a server's shutdown. */
  readonly signal: AbortSignal;
  /** The leases of the keys `held` and `also held`, the second acquired within the first. */
  readonly held: Lease;
  readonly alsoHeld: Lease;
}

type Operation = (count: number, application: Application) => Promise<unknown>;

export const OPTIONS = { ttl: 60_000, logger: { warn: (): void => {} } };
const PATIENT = { timeout: Infinity };

const nothing = (): void => {};
const pause = (ms = 1): Promise<void> => new Promise((resolve) => setTimeout(resolve, ms));

function together<T>(count: number, call: (index: number) => Promise<T>): Promise<T[]> {
  return Promise.all(Array.from({ length: count }, (_, index) => call(index)));
}

async function inTurn<T>(count: number, call: (index: number) => Promise<T>): Promise<T[]> {
  const results: T[] = [];
  for (let index = 0; index < count; index += 1) results.push(await call(index));
  return results;
}

async function expectAll(expected: unknown, results: Promise<unknown[]>): Promise<void> {
  assert.deepEqual([...new Set(await results)], [expected]);
}

/** Runs `work` while `count` callbacks hold their locks. Each of them then calls `afterwards`. */
async function whileHeld(
  count: number,
  lockerAt: (index: number) => Locker,
  work: () => Promise<unknown>,
  afterwards: (index: number) => unknown = nothing,
): Promise<void> {
  const done = gate();
  const holders: Promise<unknown>[] = [];
  for (let index = 0; index < count; index += 1) {
    const started = gate();
    const hold = async (): Promise<void> => {
      started.open();
      await done.passed;
      await afterwards(index);
    };
    holders.push(lockerAt(index).withLock(hold));
    await started.passed;
  }
  await work();
  done.open();
  await Promise.all(holders);
}

/** Nests `count` calls of a mutex, and uses the innermost lease. */
async function nest(count: number, mutex: Locker, passesLease: boolean, outer: Lease | null = null): Promise<unknown> {
  const use = (lease: Lease): Promise<unknown> => Promise.all([lease.extend(60_000), lease.verify()]);
  const callback = (lease: Lease): Promise<unknown> =>
    count === 1 ? use(lease) : nest(count - 1, mutex, passesLease, lease);
  return await mutex.withLock(callback, { within: passesLease ? outer : null });
}

/** Re-enters the mutexes in turn, and lets each level follow the signal of the one around it. */
async function nestWithSignals(count: number, mutexes: readonly Locker[], outer?: Lease): Promise<unknown> {
  const callback = (lease: Lease): unknown =>
    lease.signal.aborted || count === 1 || nestWithSignals(count - 1, mutexes, lease);
  return await mutexes[count % mutexes.length]?.withLock(callback, { within: outer, stopOn: outer?.signal });
}

/** Closes a new instance that has `count` holders, with one waiter behind each. */
async function closeBusyLock(count: number, drain: number, afterwards: (lock: RedisLock, index: number) => unknown) {
  const lock = new RedisLock('memory://closing', OPTIONS);
  const mutexAt = (index: number): Locker => lock.mutex(`key ${index}`, PATIENT);
  let closed: Promise<void> | undefined;
  const refuseWaiters = async (): Promise<void> => {
    const waiters = together(count, (index) => codeOf(mutexAt(index).withLock(nothing)));
    await pause();
    closed = lock.close({ drain });
    await expectAll('CLOSED', waiters);
  };
  await whileHeld(count, mutexAt, refuseWaiters, (index) => afterwards(lock, index));
  await closed;
}

/** Makes the master reject every script until `work` has ended. */
async function duringOutage(work: () => Promise<unknown>): Promise<void> {
  const run = stub(MemoryServer.prototype, 'run').throws(new MasterError('memory', 'unexpected', 'out of order'));
  await work();
  run.resetHistory();
  run.restore();
}

let stuckCallback: Promise<unknown> | undefined;

export const OPERATIONS: Readonly<Record<string, Operation>> = {
  'withLock on different keys': (count, { lock, signal }) =>
    together(count, (index) => lock.mutex(`key ${index}`).withLock(() => pause(), { signal })),

  'withLock on one key': (count, { lock, signal }) =>
    together(count, () => lock.mutex('key', PATIENT).withLock(() => pause(), { signal })),

  'withLock on overlapping pairs of keys': (count, { lock }) =>
    together(count, (index) => lock.mutex(['key', `key ${index % 3}`], PATIENT).withLock(nothing)),

  'keys of one call': (count, { lock }) => {
    const mutex = lock.mutex(Array.from({ length: count }, (_, index) => `key ${index}`));
    return mutex.withLock((within) => mutex.withLock(nothing, { within }));
  },

  'waiters that time out': (count, { lock, signal }) =>
    expectAll(
      'LOCK_TIMEOUT',
      together(count, (index) => codeOf(lock.mutex('held').acquire({ signal, timeout: 1 + index }))),
    ),

  'waiters that are cancelled': async (count, { lock }) => {
    const cancel = new AbortController();
    const waiters = together(count, () => codeOf(lock.mutex('held', PATIENT).acquire({ signal: cancel.signal })));
    await pause();
    cancel.abort({ code: 'cancelled' });
    await expectAll('cancelled', waiters);
  },

  'leases that are acquired, extended and released': async (count, { lock }) => {
    const leases = await inTurn(count, (index) => lock.mutex(`key ${index}`).acquire({ fencing: true }));
    for (const lease of leases) await lease.extend(60_000);
    for (const lease of leases) await lease.release();
  },

  'leases that are renewed': (count, { lock }) =>
    whileHeld(
      count,
      (index) => lock.mutex(`key ${index}`, { ttl: 3_000 }),
      () => pause(4_000),
    ),

  'leases that are handed over': (count, { lock }) =>
    together(count, async (index) => {
      const lease = await lock.mutex(`key ${index}`).acquire();
      await (await lock.adoptLease(null, lease.handOver())).release();
    }),

  'adoptions that are repeated after an outage': async (count, { lock }) => {
    const handovers = await inTurn(count, async (index) => (await lock.mutex(`key ${index}`).acquire()).handOver());
    const adoptAll = (): Promise<unknown[]> =>
      Promise.all(
        handovers.map((handover) =>
          codeOf(
            lock
              .adoptLease(null, handover)
              .then((lease) => lease.release())
              .then(nothing),
          ),
        ),
      );
    await duringOutage(() => expectAll('NO_QUORUM', adoptAll()));
    await pause(2_000);
    await expectAll(undefined, adoptAll());
  },

  'acquireLock, tryAcquireLock and releaseLock': async (count, { lock }) => {
    await inTurn(count, (index) => lock.acquireLock(null, `key ${index}`, 60_000, 1_000));
    await expectAll(
      false,
      inTurn(count, (index) => lock.tryAcquireLock(null, `key ${index}`, 60_000)),
    );
    await inTurn(count, (index) => lock.releaseLock(null, `key ${index}`));
  },

  'inspect and forceRelease': async (count, { lock }) => {
    const leases = await inTurn(count, (index) => lock.mutex(`key ${index}`).acquire());
    await inTurn(count, (index) => lock.inspect(`key ${index}`));
    await inTurn(count, (index) => lock.mutex(`key ${index}`).inspect());
    await inTurn(count, (index) => lock.forceRelease(`key ${index}`));
    for (const lease of leases) await lease.release();
  },

  'waiters of a small semaphore': (count, { lock }) =>
    together(count, () => lock.semaphore('key', 3, PATIENT).withLock(() => pause())),

  'holders of a large semaphore': (count, { lock }) =>
    whileHeld(
      count,
      () => lock.semaphore('key', 1_000),
      () => pause(),
    ),

  'refusals of a full semaphore': (count, { lock }) => {
    const semaphore = lock.semaphore('key', count, PATIENT);
    return whileHeld(
      count,
      () => semaphore,
      () =>
        expectAll(
          null,
          inTurn(count, () => semaphore.tryAcquire()),
        ),
    );
  },

  'readers, and writers that wait for them': (count, { lock }) => {
    const { read, write } = lock.readWriteLock('key');
    const refuseWriters = (): Promise<void> =>
      expectAll(
        'LOCK_TIMEOUT',
        together(count, () => codeOf(write.acquire({ timeout: 5 }))),
      );
    return whileHeld(count, () => read, refuseWriters);
  },

  'levels of a reentrant mutex': (count, { lock }) => nest(count, lock.mutex('key', { reentrant: true }), false),

  'levels of calls with `within`': (count, { lock }) => nest(count, lock.mutex('key'), true),

  'levels of calls with the outer signal as `stopOn`': (count, { lock }) => nestWithSignals(count, [lock.mutex('key')]),

  'levels of nested leases that expire': async (count, { lock }) => {
    const mutex = lock.mutex('key', { ttl: 1_000 });
    let lease = await mutex.acquire();
    for (let level = 0; level < count; level += 1) lease = await mutex.acquire({ within: lease });
    await pause(2_000);
    assert.equal(lease.signal.aborted, true);
  },

  'nested calls one after another': (count, { lock, held, signal }) =>
    inTurn(count, () => lock.mutex('held').withLock(nothing, { within: held, signal })),

  'nested calls at once': (count, { lock, held, signal }) =>
    together(count, () => lock.mutex('held').withLock(() => pause(), { within: held, signal })),

  'nested calls at once that re-enter two leases': (count, { lock, alsoHeld }) =>
    together(count, () => lock.mutex(['held', 'also held']).withLock(() => pause(), { within: alsoHeld })),

  'nested calls that time out behind a callback which never returns': async (count, { lock, held, alsoHeld }) => {
    const mutex = lock.mutex('held');
    stuckCallback ??= mutex.withLock(() => new Promise(nothing), { within: held });
    const both = lock.mutex(['held', 'also held']);
    await expectAll(
      'LOCK_TIMEOUT',
      together(count, () => codeOf(mutex.withLock(nothing, { within: held, timeout: 5 }))),
    );
    await expectAll(
      'LOCK_TIMEOUT',
      inTurn(count, () => codeOf(both.withLock(nothing, { within: alsoHeld, timeout: 5 }))),
    );
  },

  'deadlocks among many holders': (count, { lock }) => {
    const mutexAt = (index: number): Locker => lock.mutex(`key ${index}`);
    return whileHeld(count, mutexAt, pause, async (index) =>
      assert.equal(await codeOf(mutexAt(index).acquire()), 'DEADLOCK'),
    );
  },

  'deadlocks among many readers': (count, { lock }) => {
    const { read, write } = lock.readWriteLock('key');
    return whileHeld(
      count,
      () => read,
      pause,
      async () => assert.equal(await codeOf(write.acquire()), 'DEADLOCK'),
    );
  },

  oncePer: (count, { lock, signal }) =>
    together(count, async (index) => {
      const mutex = lock.mutex(`job ${index}`, { signal });
      assert.equal(await oncePer(mutex, 5_000, () => 'ran'), 'ran');
      assert.equal(await oncePer(mutex, 5_000, () => 'ran'), null);
    }),

  'oncePer during an outage': async (count, { lock, signal }) => {
    const jobs = together(count, (index) =>
      pause().then(() => oncePer(lock.mutex(`job ${index}`, { signal }), 5_000, () => 'ran')),
    );
    await duringOutage(() => pause(10));
    await expectAll('ran', jobs);
  },

  'campaigns that end': (count, { lock, signal }) =>
    together(count, (index) => {
      const stop = new AbortController();
      const lead = async (leadership: { signal: AbortSignal }): Promise<void> => {
        leadership.signal.addEventListener('abort', nothing);
        await pause();
        stop.abort();
      };
      return campaign(lock.mutex(`key ${index}`, { signal }), lead, stop.signal);
    }),

  'flights for one value': (count, { lock, signal }) => {
    const flight = singleFlight(lock, { signal });
    return expectAll(
      1,
      together(count, () => flight('key', { get: () => null, compute: () => pause().then(() => 1) })),
    );
  },

  'flights that need one more value, each at its own time': (count, { lock }) => {
    const flight = singleFlight(lock);
    const shared = { get: () => null, compute: () => pause(2 * count).then(() => 1) };
    const compute = async (index: number): Promise<number> => {
      await pause(1 + index);
      return await flight('shared', shared);
    };
    return expectAll(
      1,
      together(count, (index) => flight(`key ${index}`, { get: () => null, compute: () => compute(index) })),
    );
  },

  'acquire, extend and release of the drop-in class': async (count, { redlock }) => {
    const locks = await together(count, (index) => redlock.acquire([`key ${index}`], 60_000));
    for (const lock of locks) await (await lock.extend(60_000)).release();
  },

  'using of the drop-in class, with an instance for each call': (count, { redlock }) =>
    together(count, (index) => new Redlock(redlock.clients).using([`key ${index}`], 60_000, () => pause())),

  'holders and waiters at close': (count) => closeBusyLock(count, 0, nothing),

  'holders and waiters at close with a drain': (count) => closeBusyLock(count, 50_000, nothing),

  'holders that take another lock during a drain, each at its own time': (count) =>
    closeBusyLock(count, 50_000, async (lock, index) => {
      await pause(1 + index);
      await lock.mutex(`other ${index}`).withLock(nothing);
    }),
};
