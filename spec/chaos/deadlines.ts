/** Checks that every call of a chaos worker settled within its time limit. */
import type { LogEvent, Operation } from './WorkerLog';

/** A period in which a worker process was suspended. */
export interface Pause {
  readonly fromMs: number;
  readonly toMs: number;
}

/** A call that did not settle in time. */
export interface Unsettled {
  readonly worker: string;
  readonly operation: Operation;
  readonly key: string;
  readonly atMs: number;
  readonly withinMs: number;
  /** Null if the call never settled. */
  readonly tookMs: number | null;
}

interface WorkerHistory {
  readonly name: string;
  readonly events: readonly LogEvent[];
  readonly pauses: readonly Pause[];
  readonly end: { readonly kind: 'stopped' | 'failed' } | { readonly kind: 'killed'; readonly atMs: number };
}

/** The calls of a worker that did not settle in time while the worker was running. */
export function findUnsettled({ name, events, pauses, end }: WorkerHistory): readonly Unsettled[] {
  const settled = new Map(events.flatMap((event) => (event.kind === 'settled' ? [[event.id, event.atMs]] : [])));
  return events.flatMap((event) => {
    if (event.kind !== 'call') return [];
    const { operation, key, atMs, withinMs } = event;
    const settledMs = settled.get(event.id) ?? null;
    const deadlineMs = deadlineOf(atMs, withinMs, pauses);
    const isKilledFirst = end.kind === 'killed' && end.atMs <= deadlineMs;
    if (settledMs === null ? isKilledFirst : settledMs <= deadlineMs) return [];
    return [{ worker: name, operation, key, atMs, withinMs, tookMs: settledMs === null ? null : settledMs - atMs }];
  });
}

/** The deadline of a call. Its time limit starts again after the process has been suspended. */
function deadlineOf(atMs: number, withinMs: number, pauses: readonly Pause[]): number {
  let deadlineMs = atMs + withinMs;
  for (const { fromMs, toMs } of [...pauses].sort((a, b) => a.fromMs - b.fromMs)) {
    if (fromMs <= deadlineMs) deadlineMs = Math.max(deadlineMs, toMs + withinMs);
  }
  return deadlineMs;
}
