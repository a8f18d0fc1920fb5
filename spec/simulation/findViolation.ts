/** Runs a schedule in search of a violation, and shrinks a failing schedule to a short one. */

import type { Violation } from './checker/Violations';
import type { DeliberateFault } from './deliberateFaults';
import { samplesOf, shrink } from './sampling';
import { describeSchedule } from './schedule/describeSchedule';
import { schedulesOf, type Mix } from './schedule/randomSchedules';
import type { Schedule } from './schedule/Schedule';
import { Simulation } from './Simulation';

/**
 * Bounds shrinking. A violation that depends on exact timing disappears from most shorter schedules, and trying them
 * all can take half an hour.
 */
const MAX_SHRINKING_RUNS = 300;

/** Runs a schedule, and returns its first violation or null. */
export function findViolation(schedule: Schedule, fault: Partial<DeliberateFault> = {}): Violation | null {
  const removeFault = fault.inject?.();
  try {
    return new Simulation(schedule, fault).run()[0] ?? null;
  } finally {
    removeFault?.();
  }
}

/**
 * Shrinks the random schedule of a seed for as long as it produces the same kind of violation.
 *
 * @returns the shortest schedule and its violation as text, or null if the seed produces no violation
 */
export function shrinkViolation(seed: number, mix: Mix): string | null {
  const original = samplesOf(schedulesOf(mix), seed).next().value;
  const violation = findViolation(original.value);
  if (violation === null) return null;
  let runs = 0;
  const failsAlike = (schedule: Schedule): boolean =>
    (runs += 1) <= MAX_SHRINKING_RUNS && findViolation(schedule)?.kind === violation.kind;
  const shortest = shrink(schedulesOf(mix), original, failsAlike);
  return `${mix}, seed ${seed}: ${describeSchedule(shortest)}\n  ${textOf(findViolation(shortest))}`;
}

export function textOf(violation: Violation | null): string | null {
  return violation && `${violation.kind}: ${violation.message}`;
}
