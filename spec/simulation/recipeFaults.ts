/** The deliberate faults for `oncePer`, `campaign` and `singleFlight`. See `deliberateFaults.ts`. */
import { type Lease, RedisLock } from '../../lib';
import { Locker } from '../../lib/api/Locker';
import { OrphanedLocks } from '../../lib/master/orphans/OrphanedLocks';
import { FlightGroup, type Outcome } from '../../lib/recipes/FlightGroup';
import { RunMarker } from '../../lib/recipes/RunMarker';
import type { DeliberateFault } from './deliberateFaults';
import { campaign, cutOff, flight, later, methodOf, oncePer, replace } from './faultTools';
import { LEADER_KEY, type Step } from './schedule/Schedule';

export const RECIPE_FAULTS: readonly DeliberateFault[] = [
  {
    name: 'a job leaves no run marker',
    leadsTo: ['repeated job'],
    steps: [oncePer(0), later(1000, oncePer(1))],
    inject: () => replace(RunMarker.prototype, 'recordStart', () => {}),
  },
  {
    name: 'the wait for the masters is subtracted from a run marker',
    leadsTo: ['repeated job'],
    steps: [...cutOff(0, 6000), oncePer(0), later(14_000, oncePer(1))],
    inject: () =>
      replace(RunMarker.prototype as unknown as { remainingMs(): number }, 'remainingMs', function (this: RunMarker) {
        return this.remainingWaitMs();
      }),
  },
  {
    name: 'a job takes its own leftover lock for another host',
    leadsTo: ['skipped job'],
    steps: [
      oncePer(0, { ttlMs: 9000 }),
      // The masters have granted the lock by then, and reject the run marker and the release.
      ...[0, 1, 2].map((master): Step => {
        return { afterMs: master === 0 ? 0.3 : 0, kind: 'reject-writes', master, writeError: 'NOREPLICAS', ms: 4000 };
      }),
    ],
    inject: () => replace(OrphanedLocks.prototype, 'dueOn', () => []),
  },
  {
    name: 'a job with retry does not record its success',
    leadsTo: ['repeated job'],
    steps: [oncePer(0, { isRetried: true }), later(10, oncePer(1, { isRetried: true }))],
    inject: () => replace(RunMarker.prototype, 'recordSuccess', () => Promise.resolve(true)),
  },
  {
    name: 'a job with retry that has failed leaves its run marker behind',
    leadsTo: ['skipped job'],
    steps: [oncePer(0, { isRetried: true, isFailing: true }), later(10, oncePer(1, { isRetried: true }))],
    inject: () => replace(RunMarker.prototype, 'release', () => Promise.resolve()),
  },
  {
    name: 'a job with retry does not try again after an outage',
    leadsTo: ['skipped job'],
    steps: [...cutOff(0, 2000), later(600, oncePer(0, { isRetried: true })), later(12_000, oncePer(1))],
    settings: { outageTimeoutMs: 0 },
    inject: hangAfterFailedAttempt,
  },
  {
    name: 'a leader is not told that its lock has expired',
    leadsTo: ['two leaders'],
    steps: [campaign(0), later(100, campaign(1)), ...cutOff(0, 5000)],
    inject: () => {
      const everlasting = { signal: { value: new AbortController().signal }, remaining: { value: () => 3_600_000 } };
      return changeAcquire(async (acquiring) => {
        const lease = await acquiring;
        return lease.keys.includes(LEADER_KEY) ? Object.defineProperties(lease, everlasting) : lease;
      });
    },
  },
  {
    name: 'a callback begins after its lock has been lost',
    leadsTo: ['fired signal'],
    steps: [
      { afterMs: 0, kind: 'with-lock', client: 0, ttlMs: 1000, timeoutMs: 0, workMs: 1 },
      ...cutOff(0, 5000).map((step, index) => (index === 0 ? later(100, step) : step)),
    ],
    inject: () => {
      const withLock = methodOf(Locker.prototype, 'withLock') as WithLock;
      const lossOf = (lease: Lease): Promise<unknown> =>
        new Promise((resolve) => lease.signal.addEventListener('abort', resolve));
      return replaceWithLock(function (work, options) {
        return withLock.call(this, (lease) => lossOf(lease).then(() => work(lease)), options);
      });
    },
  },
  {
    name: 'a campaign does not try again after an outage',
    leadsTo: ['no leader'],
    steps: [campaign(0), later(100, campaign(1)), ...cutOff(0, 5000), ...cutOff(1, 5000)],
    settings: { outageTimeoutMs: 0 },
    inject: () => changeAcquire((acquiring) => acquiring.catch(() => new Promise(() => {}))),
  },
  {
    name: 'a computation takes only a read lock',
    leadsTo: ['two computations'],
    steps: [flight(0), later(10, flight(1))],
    inject: () => {
      const readWriteLock = methodOf(RedisLock.prototype, 'readWriteLock');
      return replace(RedisLock.prototype, 'readWriteLock', function (this: RedisLock, ...args) {
        const { read } = readWriteLock.apply(this, args);
        return { read, write: read };
      });
    },
  },
  {
    name: 'no follower takes over from a computation that has lost its lock',
    leadsTo: ['stuck flight'],
    steps: [flight(0, { maxHoldMs: 1500, workMs: 20_000 }), later(10, flight(0, { maxHoldMs: 1500 }))],
    inject: () => replace(FlightGroup.prototype, 'promoteNext', () => {}),
  },
  {
    name: 'a follower ignores its timeout',
    leadsTo: ['late call'],
    steps: [flight(0, { workMs: 20_000 }), later(10, flight(0, { timeoutMs: 300 }))],
    inject: () => {
      const follow = methodOf(FlightGroup.prototype, 'follow');
      return replace(FlightGroup.prototype, 'follow', function (this: FlightGroup, _, signal) {
        return follow.call(this, 3_600_000, signal);
      });
    },
  },
  {
    name: 'the followers do not get the value of their leader',
    leadsTo: ['wrong value'],
    steps: [flight(0), later(10, flight(0))],
    inject: () => tellFollowers({ kind: 'value', value: undefined }),
  },
  {
    name: 'the followers get an error without a code',
    leadsTo: ['undocumented error'],
    steps: [flight(0), later(10, flight(0))],
    inject: () => tellFollowers({ kind: 'failed', error: new Error('the leader has finished') }),
  },
];

type WithLock = (this: Locker, work: (lease: Lease) => unknown, options: unknown) => Promise<unknown>;

/** `oncePer` is a plain function, which cannot be replaced. It makes each attempt with `withLock`. */
function replaceWithLock(replacement: WithLock): () => void {
  return replace(Locker.prototype as { withLock: unknown }, 'withLock', replacement);
}

function hangAfterFailedAttempt(): () => void {
  const withLock = methodOf(Locker.prototype, 'withLock') as WithLock;
  return replaceWithLock(function (work, options) {
    return withLock.call(this, work, options).catch(() => new Promise(() => {}));
  });
}

/** `campaign` cannot be replaced either. It makes each attempt with `acquire`. */
function changeAcquire(change: (acquiring: Promise<Lease>) => Promise<Lease>): () => void {
  const locker = Locker.prototype as { acquire: (this: Locker, options: unknown) => Promise<Lease> };
  const acquire = methodOf(locker, 'acquire');
  return replace(locker, 'acquire', function (options) {
    return change(acquire.call(this, options));
  });
}

function tellFollowers(outcome: Outcome): () => void {
  const finish = methodOf(FlightGroup.prototype, 'finish');
  return replace(FlightGroup.prototype, 'finish', function (this: FlightGroup) {
    finish.call(this, outcome);
  });
}
