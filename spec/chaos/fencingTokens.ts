/** Checks the fencing tokens of a chaos run. */
import { heldIntervals, type HeldInterval } from './overlaps';
import type { LogEvent } from './WorkerLog';

/** A later holder's token is not higher than an earlier holder's. */
export interface NotHigher {
  readonly kind: 'not-higher';
  readonly interval: FencedInterval;
  readonly previous: FencedInterval;
}

export type TokenViolation =
  | NotHigher
  /** The store rejected a write although its writer still held the key. */
  | { readonly kind: 'rejected'; readonly write: Write; readonly acceptedToken: number };

export interface TokenFindings {
  readonly violations: readonly TokenViolation[];
  /** The number of acquisitions with a fencing token. */
  readonly intervals: number;
  /** Writes that the store rejected after their writer had lost the key. This is what fencing is for. */
  readonly rejectedLateWrites: number;
}

export type FencedInterval = HeldInterval & { readonly token: number };

/** A write to the store. */
export interface Write {
  readonly worker: string;
  readonly key: string;
  readonly token: number;
  readonly atMs: number;
}

interface WorkerHistory {
  readonly name: string;
  readonly events: readonly LogEvent[];
}

/** Checks that the tokens of each key increase from holder to holder, and replays the writes against a fenced store. */
export function checkFencingTokens(workers: readonly WorkerHistory[]): TokenFindings {
  const intervals = fencedIntervals(workers.flatMap(({ name, events }) => heldIntervals(name, events)));
  const { rejected, rejectedLateWrites } = replayWrites(workers.flatMap(writesOf), intervals);
  return { violations: [...findNotHigher(intervals), ...rejected], intervals: intervals.length, rejectedLateWrites };
}

/** The intervals that have a fencing token, in the order of their start. */
export function fencedIntervals(intervals: readonly HeldInterval[]): readonly FencedInterval[] {
  return intervals
    .filter((interval): interval is FencedInterval => interval.token !== null)
    .sort((a, b) => a.fromMs - b.fromMs);
}

/**
 * Compares each holder's token with the highest token of the holders that had already finished. Overlapping holders
 * have no order, and are reported as a separate violation.
 *
 * @param intervals the result of {@link fencedIntervals}
 */
export function findNotHigher(intervals: readonly FencedInterval[]): readonly NotHigher[] {
  const violations: NotHigher[] = [];
  const highest = new Map<string, FencedInterval>();
  const current = new Map<string, readonly FencedInterval[]>();
  for (const interval of intervals) {
    const active = current.get(interval.key) ?? [];
    for (const ended of active.filter(({ toMs }) => toMs <= interval.fromMs)) {
      if (ended.token >= (highest.get(interval.key)?.token ?? -Infinity)) highest.set(interval.key, ended);
    }
    const previous = highest.get(interval.key);
    if (previous !== undefined && interval.token <= previous.token)
      violations.push({ kind: 'not-higher', interval, previous });
    current.set(interval.key, [...active.filter(({ toMs }) => toMs > interval.fromMs), interval]);
  }
  return violations;
}

/** Simulates a store that rejects a write unless its token is higher than the last accepted one. */
function replayWrites(writes: readonly Write[], intervals: readonly FencedInterval[]) {
  const accepted = new Map<string, number>();
  const held = new Map(intervals.map((interval) => [keyOf(interval), interval]));
  const rejected: TokenViolation[] = [];
  let rejectedLateWrites = 0;
  for (const write of [...writes].sort((a, b) => a.atMs - b.atMs)) {
    const acceptedToken = accepted.get(write.key) ?? -Infinity;
    const interval = held.get(keyOf(write));
    if (write.token > acceptedToken) accepted.set(write.key, write.token);
    else if (interval !== undefined && write.atMs < interval.toMs)
      rejected.push({ kind: 'rejected', write, acceptedToken });
    else rejectedLateWrites += 1;
  }
  return { rejected, rejectedLateWrites };
}

/** Identifies an acquisition. If a worker gets the same token twice, that is already a violation. */
function keyOf({ worker, key, token }: Write | FencedInterval): string {
  return `${worker} ${key} ${token}`;
}

function writesOf({ name, events }: WorkerHistory): readonly Write[] {
  return events.flatMap((event) => {
    if (event.kind !== 'wrote') return [];
    const { key, token, atMs } = event;
    return [{ worker: name, key, token, atMs }];
  });
}
