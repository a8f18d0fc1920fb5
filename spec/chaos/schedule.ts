/** Plans the faults of a chaos run from its seed. */
import type { Action, LinkFault, Scenario, Step } from './Action';
import { planLosses, type Reservation, type Span } from './losses';
import { Random } from '../support/Random';

/** A series of faults on one target. Each fault ends before the next one begins. */
interface Lane {
  readonly random: Random;
  /** The minimum and maximum delay before each fault. */
  readonly gapMs: readonly [number, number];
  readonly faultMs: readonly [number, number];
  /** Draws the actions that begin and end a fault, or returns null to skip this one. */
  readonly draw: (
    fromMs: number,
    toMs: number,
  ) => { readonly begin: readonly Action[]; readonly end: readonly Action[] } | null;
}

/**
 * Plans the faults of masters, links and workers. The result depends only on the scenario, so the same seed gives the
 * same actions at the same times. Every fault ends within the schedule.
 */
export function planSchedule(scenario: Scenario): readonly Step[] {
  const { steps, reservations, withoutNewWorkers } = planLosses(scenario);
  const lanes = [
    ...numbers(scenario.masters).map((master) => masterLane(scenario, master, reservations)),
    ...numbers(scenario.workers).map((worker) => workerLane(scenario, worker, withoutNewWorkers)),
    ...linkLanes(scenario),
  ];
  const schedule = [...steps, ...lanes.flatMap((lane) => planLane(lane, scenario.durationMs))];
  return schedule.sort((a, b) => a.atMs - b.atMs);
}

function planLane({ random, gapMs, faultMs, draw }: Lane, durationMs: number): readonly Step[] {
  const steps: Step[] = [];
  for (let atMs = random.integer(300, gapMs[1]); atMs < durationMs;) {
    const endedMs = atMs + random.integer(...faultMs);
    const drawn = draw(atMs, endedMs);
    if (drawn !== null && endedMs < durationMs) {
      steps.push(...drawn.begin.map((action) => ({ atMs, action })));
      steps.push(...drawn.end.map((action) => ({ atMs: endedMs, action })));
    }
    atMs = endedMs + random.integer(...gapMs);
  }
  return steps;
}

/** A master hangs, or is killed and restarted with its data. Any number of masters may do so at once. */
function masterLane({ seed, durationMs }: Scenario, master: number, reservations: readonly Reservation[]): Lane {
  const random = new Random(seed, 'master', master);
  const isReserved = (fromMs: number, toMs: number): boolean =>
    reservations.some(
      (reservation) => reservation.master === master && reservation.fromMs <= toMs && fromMs <= reservation.toMs,
    );
  return {
    random,
    gapMs: [800, Math.min(4000, durationMs)],
    faultMs: [100, 1500],
    draw: (fromMs, toMs) => {
      const [begin, end] = random.chance(0.65) ? (['pause', 'resume'] as const) : (['kill', 'start'] as const);
      if (isReserved(fromMs, toMs)) return null;
      return { begin: [{ on: 'master', master, act: begin }], end: [{ on: 'master', master, act: end }] };
    },
  };
}

/** A worker is paused, often for longer than its TTL, and sometimes replaced. */
function workerLane({ seed }: Scenario, worker: number, withoutNewWorkers: readonly Span[]): Lane {
  const random = new Random(seed, 'worker', worker);
  const mayBeReplaced = (atMs: number): boolean =>
    withoutNewWorkers.every(({ fromMs, toMs }) => atMs < fromMs || atMs > toMs);
  return {
    random,
    gapMs: [1500, 6000],
    faultMs: [200, 2200],
    draw: (fromMs) =>
      random.chance(0.2) && mayBeReplaced(fromMs)
        ? { begin: [{ on: 'worker', worker, act: 'replace' }], end: [] }
        : { begin: [{ on: 'worker', worker, act: 'pause' }], end: [{ on: 'worker', worker, act: 'resume' }] },
  };
}

/** Faults of one link, of all links of a worker or of a master, and sometimes of all links. */
function linkLanes({ seed, masters, workers }: Scenario): readonly Lane[] {
  const everyWorker = numbers(workers);
  const everyMaster = numbers(masters);
  const lane = (
    random: Random,
    gapMs: readonly [number, number],
    laneWorkers: readonly number[],
    laneMasters: readonly number[],
  ): Lane => ({
    random,
    gapMs,
    faultMs: [100, 1500],
    draw: () => {
      const fault = drawFault(random);
      const actionsFor = (linkFault: LinkFault): readonly Action[] =>
        laneWorkers.flatMap((worker) =>
          laneMasters.map((master) => ({ on: 'link', worker, master, fault: linkFault }) as const),
        );
      return { begin: actionsFor(fault), end: actionsFor({ kind: 'pass' }) };
    },
  });
  return [
    ...everyWorker.flatMap((worker) =>
      everyMaster.map((master) => lane(new Random(seed, 'link', worker, master), [3000, 12_000], [worker], [master])),
    ),
    ...everyWorker.map((worker) => lane(new Random(seed, 'alone', worker), [5000, 15_000], [worker], everyMaster)),
    ...everyMaster.map((master) => lane(new Random(seed, 'away', master), [5000, 15_000], everyWorker, [master])),
    lane(new Random(seed, 'all'), [6000, 20_000], everyWorker, everyMaster),
  ];
}

function drawFault(random: Random): LinkFault {
  const draws: readonly (() => LinkFault)[] = [
    () => ({ kind: 'hold', direction: random.pick(['up', 'down', 'both'] as const) }),
    () => ({ kind: 'hold', direction: 'up' }),
    () => ({ kind: 'delay', ms: random.integer(5, 400) }),
    () => ({ kind: 'trickle', intervalMs: random.integer(1, 20) }),
    () => ({ kind: 'drop' }),
    () => ({ kind: 'refuse' }),
    () => ({ kind: 'cut' }),
    () => ({ kind: 'half-open' }),
  ];
  return random.pick(draws)();
}

function numbers(count: number): readonly number[] {
  return Array.from({ length: count }, (_, number) => number);
}
