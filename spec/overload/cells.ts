/** The table of loads and events from which a fleet has to recover. */

import type { CallerName } from './callers';

export type FleetEvent =
  | { readonly kind: 'hang'; readonly ms: number; readonly masters: number }
  /** One master is down and restarts empty, calls arrive at twice the capacity, or one call keeps the popular key. */
  | { readonly kind: 'stop' | 'spike' | 'slow holder'; readonly ms: number }
  /** The only master stalls twice within 2 s, and then every 10 s. */
  | { readonly kind: 'repeated stall'; readonly ms: number }
  /** Every reply is 800 ms late for this long. */
  | { readonly kind: 'slow spell'; readonly ms: number }
  /** From now on, every reply is this late, or another client runs commands of this length in a loop. */
  | { readonly kind: 'steady delay' | 'loop of commands'; readonly ms: number };

export interface Cell {
  readonly masters: number;
  /** The share of the masters' capacity that the calls would need if each took one acquire and one release, and each job two of both. */
  readonly loadPercent: number;
  readonly event: FleetEvent;
  readonly caller: CallerName;
  readonly variant?:
    | 'twice as many processes'
    | '20 processes'
    | 'overlapping key lists'
    | 'ten contended keys'
    | 'a semaphore'
    | 'one distant master'
    | 'mostly renewals'
    /** One process starts thousands of calls for free keys when the event begins. Only those are judged. */
    | 'a backlog of one process'
    | 'a TTL of 1 s'
    | 'a TTL of 2 s'
    | 'slow replies after each'
    | 'slow replies throughout';
}

/** A cell, and the seeds to run it with. */
export interface CellRuns {
  readonly cell: Cell;
  readonly seeds: readonly number[];
}

/** Tune the library on other seeds, with `SEEDS=1,2,3`, or the committed results would flatter it. */
export const SEEDS: readonly number[] = (process.env['SEEDS'] ?? '101,102,103').split(',').map(Number);

const LOAD_PERCENTS = [20, 40, 60];
const SPIKE: FleetEvent = { kind: 'spike', ms: 3_000 };
const SLOW_HOLDER: FleetEvent = { kind: 'slow holder', ms: 5_000 };
const hang = (ms: number, masters: number): FleetEvent => ({ kind: 'hang', ms, masters });

/** A single master that is down for 30 s has no row, because no lock with the default TTL can survive that. */
const SITUATIONS: readonly Pick<Cell, 'masters' | 'event'>[] = [
  ...[hang(2_000, 1), hang(10_000, 1), SPIKE, SLOW_HOLDER].map((event) => ({ masters: 1, event })),
  ...[hang(2_000, 3), hang(10_000, 3), hang(2_000, 2), hang(10_000, 2), SPIKE, SLOW_HOLDER].map((event) => ({
    masters: 3,
    event,
  })),
  { masters: 3, event: { kind: 'stop', ms: 30_000 } },
];

/** The callers that meet every situation. */
const COMMON_CALLERS: readonly CallerName[] = [
  'the default wait',
  'a timeout of 5 s',
  'single attempts',
  '50 retries',
  'the drop-in class',
];

export const TYPICAL_CELL: Cell = { masters: 3, loadPercent: 40, event: hang(10_000, 3), caller: 'a timeout of 5 s' };

const VARIANTS: readonly Cell[] = [
  { ...TYPICAL_CELL, variant: 'twice as many processes' },
  { ...TYPICAL_CELL, variant: 'overlapping key lists', loadPercent: 10, event: SLOW_HOLDER },
  { ...TYPICAL_CELL, variant: 'overlapping key lists', loadPercent: 20, event: SLOW_HOLDER },
  { ...TYPICAL_CELL, variant: 'ten contended keys' },
  { ...TYPICAL_CELL, variant: 'a semaphore' },
  { ...TYPICAL_CELL, variant: 'one distant master' },
  { ...TYPICAL_CELL, variant: 'mostly renewals' },
];

const BACKLOG_CELL: Cell = {
  masters: 3,
  loadPercent: 0,
  event: hang(3_000, 3),
  caller: 'a timeout of 60 s',
  variant: 'a backlog of one process',
};

const IDLE_CELL: Cell = { ...TYPICAL_CELL, masters: 1, loadPercent: 0, event: { kind: 'repeated stall', ms: 1_200 } };

export const IDLE_CELLS: readonly Cell[] = [
  IDLE_CELL,
  { ...IDLE_CELL, variant: 'slow replies after each' },
  { ...IDLE_CELL, variant: 'slow replies throughout' },
];

/** A rule that lets the idle master forget its earlier stalls must not do so for this one. */
const BUSY_STALLING_CELL: Cell = { ...IDLE_CELL, loadPercent: 50, variant: 'twice as many processes' };

const LASTING_EVENTS: readonly FleetEvent[] = [
  { kind: 'steady delay', ms: 600 },
  { kind: 'steady delay', ms: 1_500 },
  { kind: 'loop of commands', ms: 700 },
];

const SLOW_CELLS: readonly Cell[] = LASTING_EVENTS.flatMap((event): readonly Cell[] => [
  { masters: 1, loadPercent: 0, event, caller: 'the default wait' },
  { masters: 1, loadPercent: 0, event, caller: 'single attempts' },
  { masters: 3, loadPercent: 0, event, caller: '50 retries' },
  { masters: 1, loadPercent: 20, event, caller: 'a timeout of 5 s' },
]);

const LARGE_FLEET_CELLS: readonly Cell[] = [hang(3_000, 1), SPIKE].flatMap((event) =>
  (['the default wait', 'a timeout of 5 s'] as const).map((caller): Cell => {
    return { masters: 1, loadPercent: 60, event, caller, variant: '20 processes' };
  }),
);

/** Slow masters get less time for a short TTL than for a long one, so its attempts fail in another way. */
const SHORT_TTL_CELLS: readonly Cell[] = [1, 3].flatMap((masters) =>
  ([{ kind: 'slow spell', ms: 15_000 }, hang(2_000, masters)] as const).flatMap((event) =>
    (['the default wait', 'single attempts'] as const).map((caller): Cell => {
      return { masters, loadPercent: 40, event, caller, variant: 'a TTL of 2 s' };
    }),
  ),
);

/** The drop-in class waits 5 s for a single server, so its grants come too late for such a TTL before any times out. */
export const LATE_GRANT_CELLS: readonly Cell[] = (['a TTL of 1 s', 'a TTL of 2 s'] as const).map((variant) => {
  return { masters: 1, loadPercent: 60, event: hang(4_000, 1), caller: 'the drop-in class', variant };
});

/** These callers make single attempts, but repeat them during an outage. The drop-in class does so only on one server. */
export const REPEATING_CELLS: readonly Cell[] = [
  ...[1, 3].flatMap((masters) =>
    [hang(2_000, masters), hang(10_000, masters), SPIKE].map((event): Cell => ({
      masters,
      loadPercent: 40,
      event,
      caller: 'jobs',
    })),
  ),
  {
    masters: 1,
    loadPercent: 40,
    event: hang(10_000, 1),
    caller: 'the drop-in class without retries',
    variant: 'twice as many processes',
  },
];

/**
 * @param isWhole false gives each pair of situation and caller only one of the loads. The loads rotate, so that each
 *   situation and each caller still meets all of them
 */
export function cells(isWhole: boolean): readonly Cell[] {
  const combinations = SITUATIONS.flatMap((situation, row) =>
    COMMON_CALLERS.flatMap((caller, column) =>
      LOAD_PERCENTS.filter((_, index) => isWhole || index === (row + column) % LOAD_PERCENTS.length).map(
        (loadPercent) => ({ ...situation, caller, loadPercent }),
      ),
    ),
  );
  const special = [...IDLE_CELLS, BUSY_STALLING_CELL, ...SLOW_CELLS, ...LARGE_FLEET_CELLS, ...SHORT_TTL_CELLS];
  return [...combinations, ...VARIANTS, ...special, ...REPEATING_CELLS, BACKLOG_CELL];
}

/** How soon after the end of the event, or after the start of one that lasts, the calls must succeed again. */
export function recoveryLimitMs({ loadPercent, event }: Cell): number {
  // At the longest delay, noticing it and connecting again takes about 10 s, and the backlog of that time as long again.
  if (event.kind === 'steady delay' && event.ms > 1_000) return 25_000;
  return loadPercent <= 40 ? 10_000 : 20_000;
}

export function describeCell({ masters, loadPercent, event, caller, variant }: Cell): string {
  const where = event.kind === 'hang' && event.masters < masters ? `${event.masters} of ${masters}` : masters;
  const how = variant === undefined ? caller : `${caller} and ${variant}`;
  return `a ${event.kind} of ${event.ms / 1000} s on ${where} ${masters === 1 ? 'master' : 'masters'} at ${loadPercent}%, with ${how}`;
}
