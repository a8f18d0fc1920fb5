import * as fc from 'fast-check';
import type { Schedule, Step } from './Schedule';
import { client, CLIENTS, master, nth, shortMs, step, stepsAfter, type Weighted } from './steps';

/**
 * Schedules in which a master's name moves to another server while the old server stays up. Some processes reconnect
 * and reach the new server, and the rest stay on the old one, so for a while the master has two votes. The processes
 * then compete for one key on bare quorums.
 *
 * All processes have the same membership, because a crash vector protects only its own.
 */

/** The delays between steps, in ms. Most are short, because a recovery takes only a few round trips. */
const afterMs = fc.constantFrom(0, 1, 5, 30, 120, 500, 2500, 4000);

const request = {
  keys: fc.constant(['a']),
  ttlMs: fc.constantFrom(3000, 9000, 30_000),
  timeoutMs: fc.constant(0),
  isRenewed: fc.boolean(),
  isFenced: fc.boolean(),
  heldMs: fc.constantFrom(1500, 1500, 6000, null),
};

/** The name moves, and one client reconnects. */
export const move = fc
  .record({ master, client, server: fc.constantFrom('empty', 'empty', 'empty', 'clone', 'previous') })
  .map(({ master, client, server }) => [
    { kind: 'move-name', master, server },
    { kind: 'reset', client, master },
  ]);

/** One client acquires the key while some masters are briefly contended, and then every other client tries. */
const contest = fc
  .tuple(fc.array(master, { minLength: 1, maxLength: 2 }), step('acquire', { client, ...request }))
  .map(([contended, acquire]) => [
    ...contended.map((master) => ({ kind: 'foreign-lock', master, key: 'a', ms: 300 })),
    acquire,
    ...[1, 2].map((offset) => ({ ...acquire, client: (acquire.client + offset) % CLIENTS, afterMs: 400 / offset })),
  ]);

/** A client's requests to some masters are delayed, so that its round is in flight while a name moves. */
const moveDuringRound = fc
  .tuple(fc.subarray([0, 1, 2, 3, 4]), fc.constantFrom(50, 150), step('acquire', { client, ...request }), move)
  .map(([delayed, ms, acquire, moveSteps]) => [
    ...delayed.map((master) => ({ kind: 'cut-requests', client: acquire.client, master, ms })),
    acquire,
    ...stepsAfter(1, moveSteps),
  ]);

/** Every cut is much shorter than the restart guard. A quarantine does not protect against a longer one. */
export const disturbances: readonly Weighted[] = [
  { weight: 4, arbitrary: step('cut', { client, master, ms: fc.constantFrom(300, 1500, 4000) }) },
  { weight: 2, arbitrary: step('reset', { client, master }) },
  { weight: 2, arbitrary: step('release', { nth }) },
  { weight: 2, arbitrary: step('extend', { nth, ttlMs: request.ttlMs }) },
  { weight: 1, arbitrary: step('crash', { client }) },
  { weight: 1, arbitrary: step('stall', { client, ms: fc.constantFrom(300, 4000) }) },
  { weight: 1, arbitrary: step('restart', { master, ms: shortMs, data: fc.constant('kept') }) },
];

export function timed(what: fc.Arbitrary<object | readonly object[]>): fc.Arbitrary<readonly object[]> {
  return fc.tuple(afterMs, what).map(([afterMs, steps]) => stepsAfter(afterMs, steps));
}

export const someDisturbances = fc
  .array(timed(fc.oneof(...(disturbances as Weighted[]))), { maxLength: 2 })
  .map((groups) => groups.flat());

const round = fc.tuple(
  someDisturbances,
  timed(fc.oneof(move, moveDuringRound)),
  someDisturbances,
  timed(contest),
  timed(contest),
);

export const movedNames: fc.Arbitrary<Schedule> = fc.record({
  seed: fc.integer(),
  masters: fc.constantFrom(3, 3, 3, 3, 4, 5),
  clients: fc.constant(CLIENTS),
  // Without replicas, nothing distinguishes a new server from a restart of the old one.
  lacksReplicas: fc.constantFrom(true, true, true, false),
  latencyMs: fc.constantFrom(0.2, 0.2, 5, 25),
  steps: fc.array(round, { minLength: 1, maxLength: 3, size: 'max' }).map((rounds) => rounds.flat(2) as Step[]),
});
