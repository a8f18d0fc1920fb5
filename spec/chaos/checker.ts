/** The checker: finds violations in the history of a chaos run. It is a pure function of that history. */
import { minorityOf } from './Action';
import { findOverlaps, type Overlap } from './overlaps';
import { KEY_PREFIX, PROBE } from './keys';
import { longestWithoutQuorum, type Outage } from './availability';
import { findUnsettled, type Pause, type Unsettled } from './deadlines';
import { checkFencingTokens, type TokenFindings } from './fencingTokens';
import type { LogEvent } from './WorkerLog';

/** How a worker process finished. */
export type WorkerEnd =
  /** The worker closed its RedisLock and exited when it was told to. */
  | { readonly kind: 'stopped' }
  /** The schedule killed the worker. Nothing after that time is checked. */
  | { readonly kind: 'killed'; readonly atMs: number }
  /** The worker exited for any other reason. */
  | { readonly kind: 'failed'; readonly reason: string };

/** The record of one worker process. */
export interface WorkerRecord {
  /** Unique within a run. */
  readonly name: string;
  readonly events: readonly LogEvent[];
  readonly pauses: readonly Pause[];
  readonly end: WorkerEnd;
}

/** A lock that remained on a master after every worker had exited. */
export interface Leftover {
  readonly master: string;
  readonly key: string;
  readonly remainingMs: number;
}

/** Everything that was recorded during a run. Times are in ms, on the machine's monotonic clock. */
export interface History {
  readonly workers: readonly WorkerRecord[];
  readonly leftovers: readonly Leftover[];
  /** The number of masters. */
  readonly masters: number;
  /** The periods in which masters were unreachable. */
  readonly outages: readonly Outage[];
  /** The workers that could not use every master in time after all faults were removed. */
  readonly unrecovered: readonly string[];
  /** When the schedule started, and when the workers were told to stop. */
  readonly fromMs: number;
  readonly toMs: number;
}

/** The checker's findings. */
export interface Verdict {
  readonly sections: number;
  readonly overlaps: readonly Overlap[];
  readonly tokens: TokenFindings;
  readonly unsettled: readonly Unsettled[];
  /** Locks that remain at the end and cannot have been left by a killed worker. */
  readonly orphanedLocks: readonly Leftover[];
  readonly unrecovered: readonly string[];
  /** Descriptions of failed workers and of undocumented errors. */
  readonly failures: readonly string[];
  /** The longest time for which a worker had no quorum although enough masters were reachable. */
  readonly withoutQuorumMs: number;
  /** The longest time for which no worker was in a critical section. */
  readonly longestGapMs: number;
  /** How often each outcome occurred, keyed by `OPERATION OUTCOME`. */
  readonly outcomes: ReadonlyMap<string, number>;
}

/** The documented outcomes under faults. Any other error is a bug in the library. */
const OUTCOMES: ReadonlySet<string> = new Set([
  ...['ok', 'contended', 'LOCK_TIMEOUT', 'NO_QUORUM'],
  ...['released', 'expired', 'lost', 'unconfirmed'],
]);

export function check({ workers, leftovers, masters, outages, unrecovered, fromMs, toMs }: History): Verdict {
  const outcomes = countOutcomes(workers);
  return {
    sections: workers.flatMap(({ events }) => events.filter(({ kind }) => kind === 'entered')).length,
    overlaps: findOverlaps(workers),
    tokens: checkFencingTokens(workers),
    unsettled: workers.flatMap(findUnsettled),
    orphanedLocks: leftovers.filter(({ key }) => !belongsToKilledWorker(key, workers)),
    unrecovered,
    failures: [...failuresOf(workers), ...unexpected(outcomes)],
    withoutQuorumMs: Math.max(0, ...workers.map((worker) => withoutQuorum(worker, outages, masters))),
    longestGapMs: longestGap(workers, fromMs, toMs),
    outcomes,
  };
}

/** Whether the run had no violation. */
export function isClean({ overlaps, tokens, unsettled, orphanedLocks, unrecovered, failures }: Verdict): boolean {
  return [overlaps, tokens.violations, unsettled, orphanedLocks, unrecovered, failures].every(
    (violations) => violations.length === 0,
  );
}

/**
 * Whether a killed worker may have left the lock. Its probe keys contain its name, and its other locks have expired.
 */
function belongsToKilledWorker(key: string, workers: readonly WorkerRecord[]): boolean {
  return workers.some(({ name, end }) => end.kind === 'killed' && key.startsWith(`${KEY_PREFIX}${PROBE}${name}:`));
}

function withoutQuorum({ name, events, pauses }: WorkerRecord, outages: readonly Outage[], masters: number): number {
  const index = Number(name.split('.')[0]);
  const workerOutages = outages.filter(({ worker }) => worker === null || worker === index);
  // A paused worker cannot reach any master.
  const stopped = pauses.flatMap((pause) =>
    Array.from({ length: masters }, (_, master) => ({ worker: index, master, ...pause })),
  );
  return longestWithoutQuorum(events, [...workerOutages, ...stopped], masters, masters - minorityOf(masters));
}

function countOutcomes(workers: readonly WorkerRecord[]): ReadonlyMap<string, number> {
  const counts = new Map<string, number>();
  for (const { events } of workers) {
    const operations = new Map<number, string>();
    for (const event of events) {
      if (event.kind === 'call') operations.set(event.id, event.operation);
      if (event.kind !== 'settled') continue;
      const outcome = `${operations.get(event.id)} ${event.outcome}`;
      counts.set(outcome, (counts.get(outcome) ?? 0) + 1);
    }
  }
  return counts;
}

function failuresOf(workers: readonly WorkerRecord[]): readonly string[] {
  return workers.flatMap(({ name, end }) => (end.kind === 'failed' ? [`worker ${name}: ${end.reason}`] : []));
}

function unexpected(outcomes: ReadonlyMap<string, number>): readonly string[] {
  return [...outcomes].flatMap(([outcome, count]) =>
    OUTCOMES.has(outcome.split(' ')[1] ?? '') ? [] : [`${count} x ${outcome}`],
  );
}

function longestGap(workers: readonly WorkerRecord[], fromMs: number, toMs: number): number {
  const sections = workers.flatMap(({ events }) => sectionsOf(events, toMs)).sort((a, b) => a[0] - b[0]);
  let [longestMs, coveredMs] = [0, fromMs];
  for (const [enteredMs, leftMs] of sections) {
    longestMs = Math.max(longestMs, Math.min(enteredMs, toMs) - coveredMs);
    coveredMs = Math.max(coveredMs, leftMs);
  }
  return Math.max(longestMs, toMs - coveredMs);
}

/**
 * The start and end of each critical section. An unfinished one counts as empty, so that a killed worker hides no gap.
 */
function sectionsOf(events: readonly LogEvent[], toMs: number): readonly (readonly [number, number])[] {
  const entered = new Map<string, number>();
  const sections: [number, number][] = [];
  for (const event of events) {
    if (event.kind === 'entered') {
      entered.set(event.key, sections.length);
      sections.push([event.atMs, event.atMs]);
    }
    const section = event.kind === 'left' ? sections[entered.get(event.key) ?? -1] : undefined;
    if (section !== undefined && event.kind === 'left') section[1] = Math.min(event.atMs, toMs);
  }
  return sections;
}
