/** Checks mutual exclusion: finds the periods in which two workers held the same key. */
import type { LogEvent, Operation } from './WorkerLog';

const RELEASES: ReadonlySet<Operation> = new Set(['releaseLock', 'releaseLease']);

/** A period in which a worker was entitled to assume that it held a key. */
export interface HeldInterval {
  readonly worker: string;
  readonly key: string;
  readonly fromMs: number;
  readonly toMs: number;
  /** The fencing token, or null without fencing. */
  readonly token: number | null;
}

/** Two workers held one key at the same time. */
export interface Overlap {
  readonly key: string;
  /** The interval that started first. */
  readonly first: HeldInterval;
  readonly second: HeldInterval;
  readonly forMs: number;
}

/** Finds the overlaps in the workers' logs. */
export function findOverlaps(
  workers: readonly { readonly name: string; readonly events: readonly LogEvent[] }[],
): readonly Overlap[] {
  return overlapsAmong(workers.flatMap(({ name, events }) => heldIntervals(name, events)));
}

/**
 * Finds every pair of overlapping intervals of different workers. An interval excludes its end, because another worker
 * may acquire the lock at the instant of its release.
 */
export function overlapsAmong(intervals: readonly HeldInterval[]): readonly Overlap[] {
  const overlaps: Overlap[] = [];
  const current = new Map<string, readonly HeldInterval[]>();
  for (const second of intervals.toSorted((a, b) => a.fromMs - b.fromMs)) {
    const live = (current.get(second.key) ?? []).filter((interval) => interval.toMs > second.fromMs);
    for (const first of live) {
      if (first.worker === second.worker) continue;
      const forMs = Math.min(first.toMs, second.toMs) - second.fromMs;
      overlaps.push({ key: second.key, first, second, forMs });
    }
    current.set(second.key, [...live, second]);
  }
  return overlaps;
}

/**
 * A worker holds a key from when its acquire returns until it calls release or its validity ends, whichever is first. A
 * paused or killed worker therefore holds the key only for as long as the lock is valid.
 */
export function heldIntervals(worker: string, events: readonly LogEvent[]): readonly HeldInterval[] {
  const intervals: HeldInterval[] = [];
  const acquired = new Map<string, Extract<LogEvent, { kind: 'acquired' }>>();
  const end = (key: string, atMs: number): void => {
    const event = acquired.get(key);
    if (event === undefined) return;
    acquired.delete(key);
    const toMs = Math.min(event.validUntilMs, atMs);
    if (toMs > event.atMs) intervals.push({ worker, key, fromMs: event.atMs, toMs, token: event.token });
  };
  for (const event of events) {
    if (event.kind === 'acquired') {
      end(event.key, Infinity);
      acquired.set(event.key, event);
    }
    if (event.kind === 'call' && RELEASES.has(event.operation)) end(event.key, event.atMs);
  }
  for (const key of [...acquired.keys()]) end(key, Infinity);
  return intervals;
}
