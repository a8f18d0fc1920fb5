import type { Schedule } from './Schedule';

/** Shrunk schedules that once produced a violation, each named after the bug in the library or the simulation. */
export const REGRESSIONS: Readonly<Record<string, Schedule>> = {
  'a recovered master kept an expired token for as long as another token of the same key': {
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
  'each retry of a multi-key waiter blocked one of its keys': {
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
  'the checker expected a quorum during a recovery that started late, when the only client noticed the restart': {
    seed: 0,
    masters: 2,
    clients: 1,
    latencyMs: 5,
    steps: [
      { afterMs: 0, kind: 'reject-writes', master: 0, writeError: 'OOM' },
      { afterMs: 0, kind: 'close', client: 0, ms: 1 },
      { afterMs: 0, kind: 'suspend', client: 0, ms: 4000 },
      { afterMs: 0, kind: 'restart', master: 0, ms: 1, data: 'kept' },
    ],
  },
  'the checker looked for the token of a lock that every master had lost': {
    seed: 0,
    masters: 3,
    clients: 2,
    latencyMs: 0.2,
    steps: [
      { afterMs: 0, kind: 'restart', master: 2, ms: 1, data: 'kept' },
      { afterMs: 0, kind: 'hang', master: 0, ms: 50 },
      { afterMs: 0, kind: 'acquire', client: 1, keys: ['a'], ttlMs: 30_000, timeoutMs: 0, ...plain(1) },
      { afterMs: 10, kind: 'stall', client: 1, ms: 1500 },
      { afterMs: 120, kind: 'acquire', client: 0, keys: ['a'], ttlMs: 100, timeoutMs: 0, ...plain(null) },
      { afterMs: 0, kind: 'flush', master: 0 },
      { afterMs: 10, kind: 'restart', master: 1, ms: 1, data: 'snapshot' },
    ],
  },
  'the checker confused the token of a single-key lock with that of a multi-key lock': {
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
  'an attempt on two masters waited for further replies, and then for the rollback of a lost request': {
    seed: -128383587,
    masters: 2,
    clients: 3,
    latencyMs: 5,
    steps: [
      { afterMs: 0, kind: 'acquire', client: 2, keys: ['a'], ttlMs: 100, timeoutMs: 0, ...plain(null) },
      { afterMs: 1, kind: 'release', nth: 0 },
      { afterMs: 1, kind: 'acquire', client: 0, keys: ['a'], ttlMs: 400, timeoutMs: 0, ...plain(1) },
      { afterMs: 0, kind: 'stall', client: 2, ms: 50 },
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
  'an extension to a shorter TTL used a stopwatch that had stopped when the wall clock was set back': {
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
  'the checker counted a released lock that a master had since restored from a snapshot': {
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
  'a restarted master that was out of memory could not be admitted, and did not extend its existing locks': {
    seed: 2137568608,
    masters: 3,
    clients: 3,
    latencyMs: 25,
    steps: [
      { afterMs: 500, kind: 'reject-writes', master: 0, writeError: 'OOM', ms: 50 },
      { afterMs: 120, kind: 'slow', master: 1, delayMs: 20, ms: 4000 },
      { afterMs: 120, kind: 'restart', master: 1, ms: 600, data: 'kept' },
      { afterMs: 1500, kind: 'reject-writes', master: 0, writeError: 'OOM', ms: 50 },
      { afterMs: 1500, kind: 'acquire', client: 0, keys: ['a'], ttlMs: 3000, timeoutMs: 0, ...renewed() },
      { afterMs: 120, kind: 'acquire', client: 0, keys: ['b'], ttlMs: 3000, timeoutMs: 0, ...renewed() },
      { afterMs: 120, kind: 'reject-writes', master: 1, writeError: 'OOM' },
      { afterMs: 0, kind: 'reject-writes', master: 2, writeError: 'NOREPLICAS', ms: 4000 },
    ],
  },
  'the checker expected a renewal from a stalled process': {
    seed: 0,
    masters: 1,
    clients: 1,
    latencyMs: 0.2,
    steps: [
      { afterMs: 0, kind: 'acquire', client: 0, keys: ['a', 'b'], ttlMs: 100, timeoutMs: 0, ...renewed() },
      { afterMs: 500, kind: 'suspend', client: 0, ms: 50 },
      { afterMs: 120, kind: 'acquire', client: 0, keys: ['a'], ttlMs: 100, timeoutMs: 0, ...plain(null) },
      { afterMs: 500, kind: 'stall', client: 0, ms: 1500 },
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
  'the checker expected renewals of a TTL that was as short as a round trip': {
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
  'a retained lock was released at once when the clock of its process jumped forward': {
    seed: 0,
    masters: 5,
    clients: 3,
    latencyMs: 0.2,
    steps: [
      { afterMs: 0, kind: 'acquire', client: 1, keys: ['a'], ttlMs: 100, timeoutMs: 0, ...plain(300) },
      { afterMs: 10, kind: 'retain', nth: 0 },
      { afterMs: 0, kind: 'restart', master: 0, ms: 1, data: 'kept' },
      { afterMs: 10, kind: 'set-clock', client: 1, ms: 3_600_000 },
      { afterMs: 0, kind: 'acquire', client: 0, keys: ['a'], ttlMs: 100, timeoutMs: 200, ...plain(1) },
    ],
  },
  'a process stopped writing heartbeats after its clock was set back, and treated its membership as expired': {
    seed: 86646660,
    masters: 3,
    clients: 1,
    latencyMs: 25,
    outageTimeoutMs: 700,
    steps: [
      { afterMs: 500, kind: 'cut-replies', client: 0, master: 1, ms: 1500 },
      { afterMs: 40, kind: 'cut', client: 0, master: 0, ms: 4000 },
      { afterMs: 0, kind: 'set-clock', client: 0, ms: -3_600_000 },
    ],
  },
  'the checker counted the previous owner of a slot as able to extend a lease': {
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
  'a reader behind a writer slept through the expiry of the lock, and was overtaken by a later writer': {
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
  'a release that waited for a reconnect reported a lost lock, which its own process had deleted as an orphan': {
    seed: -997968612,
    masters: 3,
    clients: 2,
    latencyMs: 5,
    steps: [
      { afterMs: 0, kind: 'acquire', client: 1, keys: ['a', 'b'], ttlMs: 1100, timeoutMs: 0, ...plain(5) },
      { afterMs: 0, kind: 'reset', client: 1, master: 2 },
      { afterMs: 1, kind: 'release', nth: 0 },
      { afterMs: 10, kind: 'reset', client: 1, master: 0 },
    ],
  },
  'a late reply from a distant master was taken for a half-open connection, which cost an extension its quorum': {
    seed: 807502640,
    masters: 5,
    clients: 1,
    latencyMs: 25,
    steps: [
      { afterMs: 0, kind: 'reject-writes', master: 0, writeError: 'OOM' },
      { afterMs: 120, kind: 'reject-writes', master: 2, writeError: 'OOM' },
      { afterMs: 120, kind: 'slow', master: 0, delayMs: 20, ms: 50 },
      { afterMs: 4000, kind: 'acquire', client: 0, keys: ['a'], ttlMs: 3000, timeoutMs: 0, ...renewed() },
      { afterMs: 500, kind: 'extend', nth: 0, ttlMs: 3000 },
      { afterMs: 120, kind: 'release', nth: 4 },
      { afterMs: 0, kind: 'acquire', client: 0, keys: ['a'], ttlMs: 6000, timeoutMs: 0, ...renewed(), isFenced: true },
      { afterMs: 0, kind: 'hand-over', nth: 4, to: 0 },
      {
        afterMs: 4000,
        kind: 'acquire',
        client: 0,
        keys: ['a', 'b'],
        ttlMs: 6000,
        timeoutMs: 0,
        ...renewed(),
        isFenced: true,
      },
      { afterMs: 4000, kind: 'extend', nth: 4, ttlMs: 9000 },
      { afterMs: 0, kind: 'slow', master: 1, delayMs: 250, ms: 50 },
      { afterMs: 0, kind: 'slow', master: 3, delayMs: 20, ms: 1500 },
      { afterMs: 120, kind: 'reject-writes', master: 2, writeError: 'MISCONF', ms: 300 },
      { afterMs: 4000, kind: 'reset', client: 0, master: 4 },
    ],
  },
  'after close, a caller waited for a computation beyond its maxHold': {
    seed: 1478135911,
    masters: 3,
    clients: 1,
    latencyMs: 0.2,
    steps: [
      { afterMs: 130, kind: 'flight', client: 0, ...hangingFlight() },
      { afterMs: 0, kind: 'flight', client: 0, ...hangingFlight() },
      { afterMs: 30, kind: 'close', client: 0, ms: 5 },
    ],
  },
  'the checker expected a slot to grant a lock while it was being migrated': {
    seed: 1526899763,
    masters: 3,
    clients: 3,
    latencyMs: 25,
    cluster: { nodeTimeoutMs: 2000, needsAllSlots: false, votes: [0, 1, 2], hasSpareNode: false },
    steps: [
      { afterMs: 1500, kind: 'campaign', client: 0, ttlMs: 3000, failsAfterMs: 1500 },
      { afterMs: 0, kind: 'campaign', client: 1, ttlMs: 3000, failsAfterMs: null },
      { afterMs: 1500, kind: 'move-slot', master: 3, nth: 0, ms: 9000 },
      { afterMs: 120, kind: 'fail-over', master: 4, ms: 200 },
    ],
  },
  'the checker allowed only one expiry of a membership after several changes in a row': {
    seed: 737864789,
    masters: 3,
    clients: 2,
    latencyMs: 1,
    steps: [
      { afterMs: 0, kind: 'campaign', client: 0, ttlMs: 3000, failsAfterMs: null },
      { afterMs: 5, kind: 'campaign', client: 1, ttlMs: 3000, failsAfterMs: null },
      { afterMs: 46, kind: 'add-master', master: 2, intervalMs: 0 },
      { afterMs: 1620, kind: 'replace-master', master: 4, intervalMs: 300 },
      { afterMs: 10, kind: 'replace-master', master: 1, intervalMs: 0 },
      { afterMs: 120, kind: 'once-per', client: 0, ...retriedJob() },
      { afterMs: 5, kind: 'once-per', client: 1, ...retriedJob() },
    ],
  },
  'the simulation put a foreign lock on a node from which the key had migrated, so a release found the lock lost': {
    seed: 0,
    masters: 3,
    clients: 2,
    latencyMs: 5,
    cluster: { nodeTimeoutMs: 2000, needsAllSlots: false, votes: [0, 1, 2], hasSpareNode: false },
    steps: [
      { afterMs: 1, kind: 'foreign-lock', master: 0, key: 'a', ms: 300 },
      { afterMs: 0, kind: 'acquire', client: 0, keys: ['a'], ttlMs: 30_000, timeoutMs: 0, ...fenced() },
      { afterMs: 500, kind: 'move-slot', master: 1, nth: 0, ms: 9000 },
      { afterMs: 0, kind: 'release', nth: 0 },
      { afterMs: 1, kind: 'foreign-lock', master: 0, key: 'a', ms: 300 },
      { afterMs: 1, kind: 'foreign-lock', master: 1, key: 'a', ms: 300 },
    ],
  },
  'a leader whose grant came late began with a signal that had already fired': {
    seed: 0,
    masters: 1,
    clients: 2,
    latencyMs: 0.2,
    steps: [
      { afterMs: 1000, kind: 'hang', master: 0, ms: 750 },
      { afterMs: 0, kind: 'campaign', client: 0, ttlMs: 1000, failsAfterMs: null },
    ],
  },
  'the checker expected an unfinished `close` to stop a campaign that was started after the next `open`': {
    seed: 0,
    masters: 3,
    clients: 1,
    latencyMs: 5,
    steps: [
      { afterMs: 0, kind: 'campaign', client: 0, ttlMs: 1000, failsAfterMs: null },
      { afterMs: 1000, kind: 'close', client: 0, ms: 1 },
      { afterMs: 2, kind: 'campaign', client: 0, ttlMs: 1000, failsAfterMs: null },
    ],
  },
};

function fenced() {
  return { ...plain(null), isFenced: true };
}

function hangingFlight() {
  return { key: 'x', timeoutMs: 12_000, outcome: 'value', ttlMs: 3000, maxHoldMs: 1500, workMs: 10_000 } as const;
}

function retriedJob() {
  return { periodMs: 4000, isRetried: true, ttlMs: 9000, workMs: 50, isFailing: false };
}

function wanted(lockKind: 'reader' | 'exclusive') {
  return { keys: ['a'], ttlMs: 400, timeoutMs: 25_000, lockKind };
}

function plain(heldMs: number | null) {
  return { isRenewed: false, isFenced: false, heldMs };
}

function renewed() {
  return { ...plain(null), isRenewed: true };
}
