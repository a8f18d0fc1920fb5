import { DELIBERATE_FAULTS, scheduleFor, type DeliberateFault } from './deliberateFaults';
import { EXEMPTION_CASES } from './exemptionCases';
import { findViolation, shrinkViolation, textOf } from './findViolation';
import { replacePlatform } from './replacePlatform';
import type { WorkerMessage } from './runWorker';
import { MIX_NAMES, randomSchedule, type Mix } from './schedule/randomSchedules';
import { REGRESSIONS } from './schedule/regressions';
import type { Schedule } from './schedule/Schedule';
import { SHARED_MASTERS } from './schedule/sharedMasters';
import { Simulation } from './Simulation';

/**
 * The entry point of the process that runs simulations. It runs one task, and prints the results as JSON lines.
 *
 * - `search FROM COUNT MIX`: runs the random schedules of these seeds, and shrinks any that fail
 * - `count FROM COUNT`: counts the violations in the random schedules of every mix
 * - `regressions`: runs the schedules that once produced a violation
 * - `shared`: runs the hand-written schedules for applications that share masters
 * - `exemptions`: runs the schedules on both sides of each exemption for a known issue
 * - `faults`: finds a seed that exposes each deliberate fault, and reruns that schedule without the fault
 * - `count-faults FROM COUNT`: counts the seeds with which each deliberate fault's own schedule exposes it
 * - `find-fault NUMBER FROM COUNT MIX`: searches for the first random schedule that exposes this deliberate fault
 */
function main([task = '', ...args]: readonly string[]): void {
  const [first = 0, second = 0, third = 0] = args.map(Number);
  replacePlatform();
  switch (task) {
    case 'search':
      return search(first, second, args[2] as Mix);
    case 'count':
      return countViolations(first, second);
    case 'regressions':
      return runNamed(REGRESSIONS);
    case 'shared':
      return runNamed(SHARED_MASTERS);
    case 'exemptions':
      return runExemptionCases();
    case 'faults':
      return runFaults();
    case 'count-faults':
      return countFaults(first, second);
    case 'find-fault':
      return findFault(first, second, third, args[3] as Mix);
    default:
      throw new Error(`there is no task ${task}`);
  }
}

/** How many seeds are run between two progress reports. */
const SEEDS_PER_MESSAGE = 100;

/** How many seeds are tried for each deliberate fault. */
const MAX_SEEDS_PER_FAULT = 200;

function search(from: number, count: number, mix: Mix): void {
  // Capturing stack traces is slow, and a seed reproduces its violation without them.
  Error.stackTraceLimit = 0;
  const topics: Record<string, number> = {};
  for (let seed = from; seed < from + count; seed += 1) {
    const simulation = new Simulation(randomSchedule(seed, mix));
    const violations = simulation.run();
    for (const topic of simulation.topics) topics[topic] = (topics[topic] ?? 0) + 1;
    if (violations.length > 0) {
      const violation = shrinkViolation(seed, mix) ?? `seed ${seed}: no violation in a second run`;
      send({ kind: 'violation', seed, violation });
    }
    const seeds = seed + 1 - from;
    if (seeds % SEEDS_PER_MESSAGE === 0 || seeds === count) send({ kind: 'progress', seeds, topics, cpuMs: cpuMs() });
  }
}

function countViolations(from: number, count: number): void {
  Error.stackTraceLimit = 0;
  for (const mix of MIX_NAMES) {
    const startMs = cpuMs();
    const seeds: Record<string, number[]> = {};
    for (let seed = from; seed < from + count; seed += 1) {
      const violation = findViolation(randomSchedule(seed, mix));
      if (violation !== null) (seeds[violation.kind] ??= []).push(seed);
    }
    send({ kind: 'mix', mix, seeds, cpuMs: cpuMs() - startMs });
  }
}

function runNamed(schedules: Readonly<Record<string, Schedule>>): void {
  for (const [name, schedule] of Object.entries(schedules)) {
    send({ kind: 'named', name, violation: textOf(findViolation(schedule)) });
  }
}

function runExemptionCases(): void {
  for (const { name, schedule, ...fault } of EXEMPTION_CASES) {
    send({ kind: 'named', name, violation: textOf(findViolation(schedule, fault)) });
  }
}

function runFaults(): void {
  for (const fault of DELIBERATE_FAULTS) {
    const seed = findFirstSeed(fault, 1, MAX_SEEDS_PER_FAULT, (candidate) => scheduleFor(fault, candidate));
    const violation = textOf(findViolation(scheduleFor(fault, seed)));
    send({ kind: 'without fault', name: fault.name, violation });
  }
}

function countFaults(from: number, count: number): void {
  const seeds = Array.from({ length: count }, (_, index) => from + index);
  for (const fault of DELIBERATE_FAULTS) {
    const found = seeds.filter((seed) => findFaultWith(scheduleFor(fault, seed), fault) !== null).length;
    send({ kind: 'fault count', name: fault.name, seeds: count, found });
  }
}

function findFault(number: number, from: number, count: number, mix: Mix): void {
  const fault = DELIBERATE_FAULTS[number];
  if (fault === undefined) throw new Error(`there is no deliberate fault ${number}`);
  findFirstSeed(fault, from, count, (seed) => randomSchedule(seed, mix));
}

/** Reports and returns the first seed that exposes the fault, or the last seed if none does. */
function findFirstSeed(
  fault: DeliberateFault,
  from: number,
  count: number,
  scheduleOf: (seed: number) => Schedule,
): number {
  for (let seed = from; ; seed += 1) {
    const violation = findFaultWith(scheduleOf(seed), fault);
    if (violation === null && seed + 1 < from + count) continue;
    send({ kind: 'fault', name: fault.name, seed, violation });
    return seed;
  }
}

/** The violation that a fault causes in a schedule, or null if there is none of the expected kinds. */
function findFaultWith(schedule: Schedule, fault: DeliberateFault): string | null {
  const violation = findViolation(schedule, fault);
  return violation !== null && fault.leadsTo.includes(violation.kind) ? textOf(violation) : null;
}

function cpuMs(): number {
  const { user, system } = process.cpuUsage();
  return Math.round((user + system) / 1000);
}

function send(message: WorkerMessage): void {
  process.stdout.write(`${JSON.stringify(message)}\n`);
}

main(process.argv.slice(2));
