import * as fc from 'fast-check';
import { someDisturbances, timed } from './movedNames';
import { GUARD_MS, type Schedule, type Step } from './Schedule';
import { CLIENTS, master } from './steps';

/**
 * Schedules in which names move to servers that were used before under their own addresses. Such a server has an old
 * incarnation, although it lacks every lock of the server that it replaces.
 */

const request = { keys: ['a'], ttlMs: 30_000, timeoutMs: 0, isFenced: true, heldMs: null };

/** The first client acquires the lock, possibly on a bare quorum. */
const hold = fc
  .tuple(fc.array(master, { maxLength: 2, size: 'max' }), fc.boolean())
  .map(([contended, isRenewed]) => [
    { kind: 'release', nth: 0 },
    ...contended.map((master) => ({ kind: 'foreign-lock', master, key: 'a', ms: 300, afterMs: 60 })),
    { kind: 'acquire', client: 0, ...request, isRenewed, afterMs: 60 },
    { kind: 'end-faults', master: 0, afterMs: 400 },
  ]);

/**
 * New processes start. Unlike the running ones, they did not see the server appear behind the name, and judge its age by
 * its guard record. They may race for the copy, or be unable to reach one of the sources.
 */
const newcomers = fc
  .tuple(fc.constantFrom([1], [1, 2], [1, 2]), fc.constantFrom(0, 0, 1, 30), fc.option(master, { freq: 2 }))
  .map(([clients, afterMs, unreachable]) =>
    clients.flatMap((client) => [
      { kind: 'crash', client, afterMs },
      ...(unreachable === null ? [] : [{ kind: 'cut', client, master: unreachable, ms: 4000 }]),
    ]),
  );

const moveTo = (master: number, stopsAfterMs: number) => ({ kind: 'move-name', master, server: 'used', stopsAfterMs });

const moveOne = fc
  .tuple(master, fc.constantFrom(0, 0, 30, 2500), newcomers)
  .map(([master, stopsAfterMs, starts]) => [moveTo(master, stopsAfterMs), ...starts]);

/** The names move one after another, as the manual describes. Each move is followed by a new process. */
const moveInTurn = fc.constant(
  [0, 1, 2].flatMap((master) => [
    { ...moveTo(master, 1000), afterMs: 1500 },
    { kind: 'crash', client: 1 },
  ]),
);

const moveAll = newcomers.map((starts) => [{ kind: 'move-all-names' }, ...starts]);

const anyMove = fc.oneof(
  { weight: 6, arbitrary: moveOne },
  { weight: 2, arbitrary: moveInTurn },
  { weight: 1, arbitrary: moveAll },
);

const attempt = fc
  .constantFrom(1, 2)
  .map((client) => ({ kind: 'acquire', client, ...request, isRenewed: false, heldMs: 300 }));

const round = fc
  .tuple(timed(hold), someDisturbances, timed(anyMove), timed(attempt))
  .map((groups) => groups.flat().map((part) => ({ afterMs: 0, ...part })));

export const usedServers: fc.Arbitrary<Schedule> = fc.record({
  seed: fc.integer(),
  masters: fc.constantFrom(3, 3, 3, 3, 4, 5),
  clients: fc.constant(CLIENTS),
  lacksReplicas: fc.constantFrom(true, true, true, false),
  // The earlier use may still count as active, may have just outlived the restart guard, or may have expired.
  sparesUsedAgoMs: fc.constantFrom(5000, GUARD_MS + 1000, 3 * GUARD_MS, 3 * GUARD_MS),
  latencyMs: fc.constantFrom(0.2, 0.2, 5, 25),
  steps: fc.array(round, { minLength: 1, maxLength: 2, size: 'max' }).map((rounds) => rounds.flat() as Step[]),
});
