import type { Schedule } from './Schedule';

/** Schedules that once led to a violation, by its cause. Each is the shortest one that was found. */
export const REGRESSIONS: Readonly<Record<string, Schedule>> = {
  'a recovered master kept an expired token as long as another token of the same key': {
    seed: 0,
    masters: 2,
    clients: 1,
    latencyMs: 25,
    steps: [
      { afterMs: 500, kind: 'acquire', client: 0, keys: ['a'], ttlMs: 100, timeoutMs: 0, ...plain(1) },
      { afterMs: 0, kind: 'acquire', client: 0, keys: ['a'], ttlMs: 30_000, timeoutMs: 200, ...plain(null) },
      { afterMs: 500, kind: 'release', nth: 0 },
      { afterMs: 0, kind: 'restart', master: 0, ms: 1, data: 'kept' },
      { afterMs: 0, kind: 'acquire', client: 0, keys: ['a'], ttlMs: 100, timeoutMs: 5000, ...plain(null) },
    ],
  },
  'each retry of a client that waited for several keys blocked one of them': {
    seed: 0,
    masters: 1,
    clients: 1,
    latencyMs: 0.2,
    steps: [
      {
        afterMs: 0,
        kind: 'acquire',
        client: 0,
        keys: ['b'],
        ttlMs: 100,
        timeoutMs: 0,
        ...plain(null),
        isRenewed: true,
      },
      { afterMs: 0, kind: 'acquire', client: 0, keys: ['a'], ttlMs: 1100, timeoutMs: 0, ...plain(null) },
      { afterMs: 0, kind: 'acquire', client: 0, keys: ['a'], ttlMs: 100, timeoutMs: 5000, ...plain(1) },
      { afterMs: 0, kind: 'acquire', client: 0, keys: ['a', 'b'], ttlMs: 100, timeoutMs: 5000, ...plain(null) },
    ],
  },
  'the checker expected a quorum while a master recovered, since the only client had noticed the restart late': {
    seed: 0,
    masters: 2,
    clients: 1,
    latencyMs: 5,
    steps: [
      { afterMs: 0, kind: 'refuse-writes', master: 0, refusal: 'OOM' },
      { afterMs: 0, kind: 'close', client: 0, ms: 1 },
      { afterMs: 0, kind: 'sleep', client: 0, ms: 4000 },
      { afterMs: 0, kind: 'restart', master: 0, ms: 1, data: 'kept' },
    ],
  },
  'the checker looked for the token of a lock that all masters had forgotten': {
    seed: 0,
    masters: 3,
    clients: 2,
    latencyMs: 0.2,
    steps: [
      { afterMs: 0, kind: 'restart', master: 2, ms: 1, data: 'kept' },
      { afterMs: 0, kind: 'hang', master: 0, ms: 50 },
      { afterMs: 0, kind: 'acquire', client: 1, keys: ['a'], ttlMs: 30_000, timeoutMs: 0, ...plain(1) },
      { afterMs: 10, kind: 'stop', client: 1, ms: 1500 },
      { afterMs: 120, kind: 'acquire', client: 0, keys: ['a'], ttlMs: 100, timeoutMs: 0, ...plain(null) },
      { afterMs: 0, kind: 'flush', master: 0 },
      { afterMs: 10, kind: 'restart', master: 1, ms: 1, data: 'snapshot' },
    ],
  },
  'the checker took the token of one key for that of two keys': {
    seed: -1099568516,
    masters: 5,
    clients: 2,
    latencyMs: 5,
    steps: [
      { afterMs: 0, kind: 'acquire', client: 0, keys: ['a'], ttlMs: 100, timeoutMs: 0, ...plain(1), isRenewed: true },
      {
        afterMs: 40,
        kind: 'acquire',
        client: 0,
        keys: ['a', 'b'],
        ttlMs: 100,
        timeoutMs: 0,
        ...plain(1),
        isRenewed: true,
      },
      { afterMs: 0, kind: 'acquire', client: 0, keys: ['a'], ttlMs: 3000, timeoutMs: 0, ...plain(null) },
      { afterMs: 40, kind: 'cut', client: 0, master: 0, ms: 50 },
      { afterMs: 0, kind: 'acquire', client: 1, keys: ['a', 'b'], ttlMs: 100, timeoutMs: 0, ...plain(50) },
      { afterMs: 3, kind: 'cut', client: 0, master: 0, ms: 50 },
      { afterMs: 3, kind: 'acquire', client: 1, keys: ['a'], ttlMs: 100, timeoutMs: 0, ...plain(null) },
      { afterMs: 3, kind: 'foreign-delete', master: 0, key: 'a', isEverywhere: true },
      { afterMs: 40, kind: 'cut', client: 0, master: 0, ms: 50 },
      { afterMs: 0, kind: 'restart', master: 1, ms: 1, data: 'kept' },
    ],
  },
  'an attempt on two masters waited for more answers, and then for the release of a lost request': {
    seed: -128383587,
    masters: 2,
    clients: 3,
    latencyMs: 5,
    steps: [
      { afterMs: 0, kind: 'acquire', client: 2, keys: ['a'], ttlMs: 100, timeoutMs: 0, ...plain(null) },
      { afterMs: 1, kind: 'release', nth: 0 },
      { afterMs: 1, kind: 'acquire', client: 0, keys: ['a'], ttlMs: 400, timeoutMs: 0, ...plain(1) },
      { afterMs: 0, kind: 'stop', client: 2, ms: 50 },
      { afterMs: 0, kind: 'acquire', client: 1, keys: ['a'], ttlMs: 3000, timeoutMs: 0, ...plain(1) },
      { afterMs: 120, kind: 'acquire', client: 0, keys: ['a'], ttlMs: 100, timeoutMs: 0, ...plain(1) },
      { afterMs: 40, kind: 'cut-requests', client: 0, master: 0, ms: 50 },
      { afterMs: 120, kind: 'acquire', client: 0, keys: ['a'], ttlMs: 100, timeoutMs: 0, ...plain(null) },
      { afterMs: 40, kind: 'cut-requests', client: 0, master: 0, ms: 50 },
      { afterMs: 0, kind: 'crash', client: 1 },
      { afterMs: 500, kind: 'extend', nth: 0, ttlMs: 100 },
      { afterMs: 40, kind: 'cut-requests', client: 0, master: 0, ms: 600 },
    ],
  },
  'an extension by a shorter ttl counted from a stopwatch that stood still after its wall clock was set back': {
    seed: 0,
    masters: 4,
    clients: 1,
    latencyMs: 0.2,
    steps: [
      { afterMs: 0, kind: 'acquire', client: 0, keys: ['a'], ttlMs: 3000, timeoutMs: 0, ...plain(null) },
      { afterMs: 0, kind: 'cut-requests', client: 0, master: 0, ms: 4000 },
      { afterMs: 3, kind: 'set-clock', client: 0, ms: 300 },
      { afterMs: 0, kind: 'cut', client: 0, master: 1, ms: 1500 },
      { afterMs: 120, kind: 'extend', nth: 0, ttlMs: 100 },
      { afterMs: 0, kind: 'set-clock', client: 0, ms: -3_600_000 },
    ],
  },
  'the checker counted a released lock that a master had restored from a snapshot meanwhile': {
    seed: -709005248,
    masters: 4,
    clients: 2,
    latencyMs: 0.2,
    steps: [
      { afterMs: 0, kind: 'acquire', client: 1, keys: ['a'], ttlMs: 100, timeoutMs: 0, ...plain(1) },
      { afterMs: 0, kind: 'acquire', client: 0, keys: ['a'], ttlMs: 100, timeoutMs: 0, ...plain(null) },
      { afterMs: 0, kind: 'reset', client: 0, master: 0 },
      { afterMs: 10, kind: 'acquire', client: 1, keys: ['a'], ttlMs: 30_000, timeoutMs: 0, ...plain(1) },
      { afterMs: 1, kind: 'save', master: 2 },
      { afterMs: 0, kind: 'hang', master: 0, ms: 1500 },
      { afterMs: 120, kind: 'restart', master: 2, ms: 1, data: 'snapshot' },
    ],
  },
  'a full master that had restarted could not be admitted, and did not extend the locks that it had': {
    seed: 2137568608,
    masters: 3,
    clients: 3,
    latencyMs: 25,
    steps: [
      { afterMs: 500, kind: 'refuse-writes', master: 0, refusal: 'OOM', ms: 50 },
      { afterMs: 120, kind: 'slow', master: 1, delayMs: 20, ms: 4000 },
      { afterMs: 120, kind: 'restart', master: 1, ms: 600, data: 'kept' },
      { afterMs: 1500, kind: 'refuse-writes', master: 0, refusal: 'OOM', ms: 50 },
      { afterMs: 1500, kind: 'acquire', client: 0, keys: ['a'], ttlMs: 3000, timeoutMs: 0, ...renewed() },
      { afterMs: 120, kind: 'acquire', client: 0, keys: ['b'], ttlMs: 3000, timeoutMs: 0, ...renewed() },
      { afterMs: 120, kind: 'refuse-writes', master: 1, refusal: 'OOM' },
      { afterMs: 0, kind: 'refuse-writes', master: 2, refusal: 'NOREPLICAS', ms: 4000 },
    ],
  },
  'the checker expected a renewal from a process that was stopped': {
    seed: 0,
    masters: 1,
    clients: 1,
    latencyMs: 0.2,
    steps: [
      { afterMs: 0, kind: 'acquire', client: 0, keys: ['a', 'b'], ttlMs: 100, timeoutMs: 0, ...renewed() },
      { afterMs: 500, kind: 'sleep', client: 0, ms: 50 },
      { afterMs: 120, kind: 'acquire', client: 0, keys: ['a'], ttlMs: 100, timeoutMs: 0, ...plain(null) },
      { afterMs: 500, kind: 'stop', client: 0, ms: 1500 },
    ],
  },
  'the checker expected an extension right after the connection to a slow master was reset': {
    seed: 0,
    masters: 1,
    clients: 1,
    latencyMs: 0.2,
    steps: [
      { afterMs: 0, kind: 'acquire', client: 0, keys: ['a'], ttlMs: 3000, timeoutMs: 0, ...renewed() },
      { afterMs: 1500, kind: 'slow', master: 0, delayMs: 250, ms: 1500 },
      { afterMs: 500, kind: 'reset', client: 0, master: 0 },
      { afterMs: 0, kind: 'extend', nth: 0, ttlMs: 3000 },
    ],
  },
  'the checker expected renewals of a ttl that was as short as a round trip': {
    seed: -1392791421,
    masters: 1,
    clients: 3,
    latencyMs: 25,
    steps: [
      { afterMs: 0, kind: 'restart', master: 0, ms: 300, data: 'kept' },
      { afterMs: 500, kind: 'set-clock', client: 0, ms: -3_600_000 },
      { afterMs: 10, kind: 'flush', master: 0 },
      { afterMs: 0, kind: 'acquire', client: 2, keys: ['a'], ttlMs: 100, timeoutMs: 200, ...renewed() },
      { afterMs: 120, kind: 'acquire', client: 0, keys: ['a', 'b'], ttlMs: 100, timeoutMs: 5000, ...plain(1) },
    ],
  },
  'a kept lock was released at once when the clock of its process was set forward': {
    seed: 0,
    masters: 5,
    clients: 3,
    latencyMs: 0.2,
    steps: [
      { afterMs: 0, kind: 'acquire', client: 1, keys: ['a'], ttlMs: 100, timeoutMs: 0, ...plain(300) },
      { afterMs: 10, kind: 'release-later', nth: 0 },
      { afterMs: 0, kind: 'restart', master: 0, ms: 1, data: 'kept' },
      { afterMs: 10, kind: 'set-clock', client: 1, ms: 3_600_000 },
      { afterMs: 0, kind: 'acquire', client: 0, keys: ['a'], ttlMs: 100, timeoutMs: 200, ...plain(1) },
    ],
  },
  'a process gave no more signs of its list after its clock was set back, and took the list for unused': {
    seed: 86646660,
    masters: 3,
    clients: 1,
    latencyMs: 25,
    outageTimeoutMs: 700,
    steps: [
      { afterMs: 500, kind: 'cut-answers', client: 0, master: 1, ms: 1500 },
      { afterMs: 40, kind: 'cut', client: 0, master: 0, ms: 4000 },
      { afterMs: 0, kind: 'set-clock', client: 0, ms: -3_600_000 },
    ],
  },
  'the checker counted the former node of a slot among those that could extend a lease': {
    seed: 0,
    masters: 3,
    clients: 1,
    latencyMs: 0.2,
    cluster: { nodeTimeoutMs: 2000, needsAllSlots: true, votes: [0, 1, 2], hasSpareNode: true },
    steps: [
      { afterMs: 0, kind: 'acquire', client: 0, keys: ['a'], ttlMs: 1100, timeoutMs: 0, ...renewed() },
      { afterMs: 1500, kind: 'fail-over', master: 0, ms: 20 },
      { afterMs: 299, kind: 'hang', master: 0, ms: 9000 },
      { afterMs: 0, kind: 'restart', master: 1, ms: 1, data: 'kept' },
    ],
  },
  'a reader behind a writer slept through the end of the lock, and a later writer went first': {
    seed: 0,
    masters: 1,
    clients: 3,
    latencyMs: 0.2,
    hasQueues: true,
    steps: [
      { afterMs: 0, kind: 'acquire', client: 0, ...wanted('reader'), ...renewed() },
      { afterMs: 0, kind: 'acquire', client: 0, ...wanted('exclusive'), ...plain(1) },
      { afterMs: 2500, kind: 'acquire', client: 1, ...wanted('reader'), ...plain(null) },
      { afterMs: 10_000, kind: 'acquire', client: 1, ...wanted('exclusive'), ...plain(1) },
      { afterMs: 0, kind: 'crash', client: 0 },
    ],
  },
};

function wanted(lockKind: 'reader' | 'exclusive') {
  return { keys: ['a'], ttlMs: 400, timeoutMs: 25_000, lockKind };
}

function plain(heldMs: number | null) {
  return { isRenewed: false, isFenced: false, heldMs };
}

function renewed() {
  return { ...plain(null), isRenewed: true };
}
