import * as fc from 'fast-check';
import type { Right } from '../server/Rights';
import { GUARD_MS, type LeaseRequest, type Schedule, type Step } from './Schedule';
import { master, step } from './steps';

/**
 * Schedules in which an operator follows the manual, and nothing else goes wrong. Several procedures follow each other,
 * because a master that has missed its copy does harm only when a second one has missed it too. `Operator` runs the steps.
 */

export type OperatorStep = Rollout | RollingRestart | Workload | StatusCheck | RightChange;

/** One run of `redlock status --all` with the ACL user of an application. The masters are healthy, so it must succeed. */
export interface StatusCheck {
  readonly kind: 'status';
  readonly application: number;
}

/** `ACL SETUSER` on all masters, for the user of a client. */
export interface RightChange {
  readonly kind: 'set-right';
  readonly client: number;
  readonly right: Right;
  readonly isGranted: boolean;
}

/** The procedure to add, remove or replace one master. */
export interface Rollout {
  readonly kind: 'rollout';
  readonly change: 'add' | 'remove' | 'replace';
  /** Which member to remove or replace. */
  readonly master: number;
  /** Whether that member is dead before the rollout begins. */
  readonly isRetiredDead: boolean;
  /** How long before the rollout the operator tries the new addresses with `redlock status`; null for not at all. */
  readonly statusLeadMs: number | null;
  /** The time between the update of the first host and that of the others. */
  readonly rolloutMs: number;
  /** Whether processes with the old configuration start new daily jobs after the status check and during the rollout. */
  readonly hasNewJobs: boolean;
  /** A lock that a process with the old configuration acquires before the rollout, and releases during it. */
  readonly heldLock?: LockInRollout;
}

export type LockInRollout = Pick<LeaseRequest, 'keys' | 'lockKind'>;

/** The procedure to restart all masters. */
export interface RollingRestart {
  readonly kind: 'rolling-restart';
  readonly data: 'kept' | 'lost';
  /** The time between each restart and the first status check, in which the services reconnect. Default 0. */
  readonly statusDelayMs?: number;
}

/** A host tries all daily jobs again. None of their periods ends within a schedule. */
export interface Workload {
  readonly kind: 'workload';
  readonly client: number;
  /** Whether it also starts a job that has not run yet. */
  readonly hasNewJob: boolean;
  /** Whether it also acquires a lock with a fencing token. */
  readonly isFenced: boolean;
}

/** More than the library expects a short job to scan. */
export const LARGE_CACHE_KEYS = 12_000;

/** Host 1 has a slow clock, so only the masters' counters can keep its fencing tokens above those of host 0. */
export function betweenWorkloads(hasService: boolean, steps: readonly object[]): readonly Step[] {
  return [
    { kind: 'workload', client: 0, hasNewJob: true, isFenced: true },
    { kind: 'set-clock', client: 1, ms: -3_600_000 },
    ...(hasService ? [] : [{ kind: 'idle', ms: 2 * GUARD_MS }]),
    ...steps,
    { kind: 'workload', client: 1, hasNewJob: false, isFenced: true },
  ].map((part) => ({ afterMs: 0, ...part }) as Step);
}

/** @param isRedundant whether there are at least three masters before the change */
const rollout = (change: Rollout['change'], isRedundant = true): fc.Arbitrary<object> =>
  step('rollout', {
    change: fc.constant(change),
    master,
    isRetiredDead: fc.constantFrom(false, false, isRedundant),
    statusLeadMs: fc.constantFrom(null, null, 1000, 2 * GUARD_MS),
    rolloutMs: fc.constantFrom(0, 5000, GUARD_MS, 1.5 * GUARD_MS),
    hasNewJobs: fc.boolean(),
  });

const restart = step('rolling-restart', { data: fc.constantFrom('kept', 'lost', 'lost') });

/** Not every procedure is followed by a workload, because a fencing token brings the counter to all masters. */
const workload = step('workload', { client: fc.nat({ max: 1 }), hasNewJob: fc.boolean(), isFenced: fc.boolean() });

const maintenance = fc.oneof({ weight: 3, arbitrary: rollout('replace') }, { weight: 1, arbitrary: restart });

/** An added master never gets the marker of a job that an old process runs after the copy. This rollout runs no such job. */
const addWithoutJobs = rollout('add').map((added) => ({ ...added, hasNewJobs: false }));

type Plan = readonly [masters: number, procedures: readonly fc.Arbitrary<object>[]];

const PLANS: readonly Plan[] = [
  [3, [maintenance, maintenance]],
  [3, [maintenance, maintenance, maintenance]],
  [1, [rollout('add'), rollout('add'), maintenance, maintenance]],
  [1, [addWithoutJobs, rollout('replace', false)]],
  [3, [rollout('add'), maintenance, rollout('remove'), maintenance]],
  [5, [maintenance, maintenance, maintenance]],
];

function schedulesOf([masters, procedures]: Plan): fc.Arbitrary<Schedule> {
  const afterMs = fc.constantFrom(0, 0, 2 * GUARD_MS);
  const groups = procedures.map((procedure) =>
    fc
      .tuple(afterMs, procedure, fc.option(workload, { freq: 2 }))
      .map(([afterMs, what, work]) => [{ ...what, afterMs }, ...(work === null ? [] : [work])]),
  );
  return fc.record({
    seed: fc.integer(),
    masters: fc.constant(masters),
    clients: fc.constant(2),
    lacksReplicas: fc.constant(true),
    hasAppendOnlyFiles: fc.boolean(),
    cacheKeys: fc.constantFrom(0, LARGE_CACHE_KEYS),
    latencyMs: fc.constantFrom(0.2, 0.2, 5),
    steps: fc
      .tuple(fc.boolean(), fc.tuple(...groups))
      .map(([hasService, steps]) => betweenWorkloads(hasService, steps.flat())),
  });
}

const heldLock = fc.constantFrom<LockInRollout>(
  { keys: ['h'] },
  { keys: ['h', 'i'] },
  { keys: ['h'], lockKind: 'reader' },
  { keys: ['h'], lockKind: 1 },
);

const withHeldLock = (procedure: fc.Arbitrary<object>): fc.Arbitrary<object> =>
  fc.tuple(procedure, heldLock).map(([what, heldLock]) => ({ ...what, heldLock }));

const removeSecond = (isRedundant: boolean): fc.Arbitrary<object> =>
  rollout('remove', isRedundant).map((removed) => ({ ...removed, master: 1 }));

/**
 * The operator goes from one master to three and back, and a lock is held during each rollout. The master that remains
 * must have every run marker, so it is the first one if old processes have run jobs while the others were added.
 */
export const roundTrips: fc.Arbitrary<Schedule> = fc.oneof(
  ...[
    [rollout('add'), rollout('add'), removeSecond(true), removeSecond(false)],
    [addWithoutJobs, addWithoutJobs, rollout('remove'), rollout('remove', false)],
  ].map((rollouts) => schedulesOf([1, rollouts.map(withHeldLock)])),
);

/** The round trip is drawn last, so that the seeds which do not get one keep the schedules under which they were reported. */
export const procedures: fc.Arbitrary<Schedule> = fc
  .tuple(fc.oneof(...PLANS.map(schedulesOf)), fc.nat({ max: PLANS.length }), roundTrips)
  .map(([planned, choice, roundTrip]) => (choice === 0 ? roundTrip : planned));
