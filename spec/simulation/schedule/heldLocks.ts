/** Schedules in which other processes interfere with a held lock: waiters, an operator, or a process that shares it. */
import * as fc from 'fast-check';
import type { LeaseRequest, Schedule, Step } from './Schedule';
import { master, stepsAfter } from './steps';

export type HeldLockCall = ForcedRelease | SharedLock;

/** A client calls `forceRelease`. */
export interface ForcedRelease {
  readonly kind: 'force-release';
  readonly client: number;
  readonly key: string;
}

/** A client acquires and extends a lock of the `Redlock` class, and another one extends it further by its value. */
export interface SharedLock {
  readonly kind: 'share-lock';
  readonly client: number;
  readonly to: number;
  readonly ttlMs: number;
}

type Target = Pick<LeaseRequest, 'keys' | 'lockKind'>;

const target = fc.constantFrom<Target>(
  { keys: ['a'], lockKind: 'exclusive' },
  { keys: ['a', 'b'], lockKind: 'exclusive' },
  { keys: ['a'], lockKind: 'reader' },
  { keys: ['s'], lockKind: 1 },
);

function hold(held: Target, ttlMs: number): Step {
  const request = { ttlMs, timeoutMs: 0, isRenewed: true, isFenced: false, heldMs: null };
  return { afterMs: 0, kind: 'acquire', client: 0, ...held, ...request };
}

/** A call that the holder keeps waiting. */
function wait({ keys, lockKind = 'exclusive' }: Target, client: number, timeoutMs: number): Step {
  const request = { ttlMs: 3000, timeoutMs, isRenewed: false, isFenced: false, heldMs: 50 };
  return {
    afterMs: 50,
    kind: 'acquire',
    client,
    keys,
    lockKind: lockKind === 'reader' ? 'exclusive' : lockKind,
    ...request,
  };
}

const stop = (master: number, ms: number): Step => ({ afterMs: 300, kind: 'restart', master, ms, data: 'kept' });

export const BUSY_KEY_CLIENTS = 6;

/**
 * A lock starts on a bare quorum, which loses a master before the first renewal. The lock survives only if its holder
 * repairs another master, on which the attempts of all other clients succeed until they are rolled back.
 */
export function busyKeySteps(held: Target, masters: number, timeoutMs: number): readonly Step[] {
  const ttlMs = 4500;
  const quorum = Math.floor(masters / 2) + 1;
  const missed = Array.from({ length: masters - quorum }, (_, index): Step => {
    return { afterMs: 0, kind: 'reject-writes', master: quorum + index, writeError: 'OOM', ms: 200 };
  });
  const waiters = Array.from({ length: 90 }, (_, index) => wait(held, 1 + (index % (BUSY_KEY_CLIENTS - 1)), timeoutMs));
  // Each attempt waits for the slow master's refusal, and meanwhile keeps the masters that have granted it.
  const slow: Step = { afterMs: 0, kind: 'slow', master: 1, delayMs: 120, ms: ttlMs };
  return [...missed, hold(held, ttlMs), stop(0, ttlMs + 1000), slow, ...waiters];
}

const busyKeys: fc.Arbitrary<Schedule> = fc
  .record({
    seed: fc.integer(),
    masters: fc.constantFrom(3, 3, 5),
    latencyMs: fc.constantFrom(5, 5, 25),
    held: target,
    timeoutMs: fc.constantFrom(0, 300, 300),
  })
  .map(({ held, timeoutMs, ...settings }) => {
    return { ...settings, clients: BUSY_KEY_CLIENTS, steps: busyKeySteps(held, settings.masters, timeoutMs) };
  });

/** The holder and the operator each miss another master, so the holder still finds its lock on one. */
export const CROSSED_CUTS: readonly Step[] = [
  { afterMs: 400, kind: 'cut', client: 0, master: 2, ms: 9000 },
  { afterMs: 0, kind: 'cut', client: 1, master: 0, ms: 9000 },
];

/** With a short TTL and a high latency, a renewal often falls between the deletions on two masters. */
const forcedReleases: fc.Arbitrary<Schedule> = fc
  .record({
    seed: fc.integer(),
    masters: fc.constantFrom(3, 3, 3, 4, 5),
    latencyMs: fc.constantFrom(0.2, 25, 60),
    held: target,
    ttlMs: fc.constantFrom(1100, 3000),
    faults: fc.oneof(
      fc.constantFrom([], CROSSED_CUTS, CROSSED_CUTS, CROSSED_CUTS),
      master.map((number) => [stop(number, 9000)]),
    ),
    hasWaiter: fc.boolean(),
    afterMs: fc.integer({ min: 0, max: 1500 }),
  })
  .map(({ held, ttlMs, faults, hasWaiter, afterMs, ...settings }) => {
    const steps = [
      { ...hold(held, ttlMs), afterMs: 1500 },
      ...faults,
      ...(hasWaiter ? [wait(held, 2, 5000)] : []),
      { afterMs: 400 + afterMs, kind: 'force-release', client: 1, key: held.keys[0] },
    ] as readonly Step[];
    return { ...settings, clients: 3, steps };
  });

/** Some masters stall around the first process's extension, so that it may find no quorum and be repeated. */
const sharedLocks: fc.Arbitrary<Schedule> = fc
  .record({
    seed: fc.integer(),
    masters: fc.constantFrom(1, 3, 3, 3, 4, 5),
    latencyMs: fc.constantFrom(0.2, 0.2, 5, 25),
    to: fc.constantFrom(0, 1, 1),
    fault: fc.constantFrom({ kind: 'hang' }, { kind: 'cut', client: 0 }, { kind: 'cut-replies', client: 0 }),
    stalled: fc.subarray([0, 1, 2, 3]),
    afterMs: fc.constantFrom(0, 600, 600, 750),
    ms: fc.constantFrom(300, 1000, 1000, 1500),
  })
  .map(({ to, fault, stalled, afterMs, ms, ...settings }) => {
    const faults = stalled.map((master) => ({ ...fault, master, ms }));
    const steps = [{ afterMs: 0, kind: 'share-lock', client: 0, to, ttlMs: 4000 }, ...stepsAfter(afterMs, faults)];
    return { ...settings, clients: 2, steps: steps as readonly Step[] };
  });

export const heldLocks: fc.Arbitrary<Schedule> = fc.oneof(
  { weight: 1, arbitrary: busyKeys },
  { weight: 2, arbitrary: forcedReleases },
  { weight: 2, arbitrary: sharedLocks },
);
