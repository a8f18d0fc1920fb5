import * as fc from 'fast-check';
import type { Schedule, Step } from './Schedule';
import { CLIENTS, client, nth, shortMs, step, stepsOf, type Weighted } from './steps';

/**
 * Schedules in which a single master restarts or fails over, and loses some or all of its data. No client is away for
 * long, so every holder reconnects within the grace period, and has to keep its lock.
 */

const master = fc.constant(0);

const acquires = [
  { keys: ['a'], lockKind: 'exclusive' },
  { keys: ['a'], lockKind: 'exclusive' },
  { keys: ['a', 'b'], lockKind: 'exclusive' },
  { keys: ['a'], lockKind: 'reader' },
  { keys: ['s'], lockKind: 2 },
].map(({ keys, lockKind }) => ({
  weight: 3,
  arbitrary: step('acquire', {
    client,
    keys: fc.constant(keys),
    lockKind: fc.constant(lockKind),
    ttlMs: fc.constantFrom(1100, 3000, 30_000, 30_000),
    timeoutMs: fc.constantFrom(0, 1000, 5000),
    isRenewed: fc.boolean(),
    isFenced: fc.boolean(),
    heldMs: fc.oneof(fc.constant(null), shortMs),
  }),
}));

const locks: readonly Weighted[] = [
  ...acquires,
  { weight: 4, arbitrary: step('release', { nth }) },
  { weight: 2, arbitrary: step('extend', { nth, ttlMs: fc.constantFrom(3000, 30_000) }) },
  { weight: 2, arbitrary: step('save', { master }) },
];

/** The process that replaces a crashed one knows nothing of the previous server. */
const crashes: Weighted = { weight: 2, arbitrary: step('crash', { client }) };

/** A run marker survives only with its process, so schedules with jobs have no crashes. */
const jobs: Weighted = {
  weight: 6,
  arbitrary: step('once-per', {
    client,
    periodMs: fc.constant(15_000),
    isRetried: fc.constant(false),
    ttlMs: fc.constant(3000),
    workMs: shortMs,
    isFailing: fc.constant(false),
  }),
};

const loss = fc.oneof(
  step('restart', { master, ms: fc.constantFrom(1, 50, 600, 1500), data: fc.constantFrom('lost', 'snapshot') }),
  step('replace-server', { master, isPromoted: fc.boolean(), lagMs: fc.constantFrom(5, 300), ms: fc.constant(0) }),
);

/** One client is late, but by less than what its longest delay before a reconnection leaves of the period. */
const delay = fc.oneof(step('stall', { client, ms: fc.constantFrom(1, 50, 300) }), step('reset', { client, master }));

function rounds(actions: readonly Weighted[]): fc.Arbitrary<readonly Step[]> {
  const round = fc.tuple(
    stepsOf(actions, [0, 10, 120, 500], 6, 2),
    stepsOf([{ weight: 1, arbitrary: loss }], [0, 1, 120, 1500], 1, 1),
    stepsOf([{ weight: 1, arbitrary: delay }], [0, 10, 120], 1),
    stepsOf(actions, [0, 10, 120, 500], 6, 2),
  );
  return fc.array(round, { minLength: 1, maxLength: 3, size: 'max' }).map((parts) => parts.flat(2));
}

export const gracePeriods: fc.Arbitrary<Schedule> = fc.record({
  seed: fc.integer(),
  masters: fc.constant(1),
  clients: fc.constant(CLIENTS),
  latencyMs: fc.constantFrom(0.2, 0.2, 5),
  doHoldersReturn: fc.constant(true),
  steps: fc.oneof(rounds([...locks, crashes]), rounds([...locks, jobs])),
});
