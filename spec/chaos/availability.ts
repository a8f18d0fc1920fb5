/** Measures availability: for how long a worker had no quorum although enough masters were reachable. */
import type { Span } from './losses';
import type { LogEvent } from './WorkerLog';

/** A period in which one worker, or every worker, could not reach a master. */
export interface Outage extends Span {
  /** Null for all workers. */
  readonly worker: number | null;
  readonly master: number;
}

/** The time allowed for a worker to reconnect after an outage. */
const RECONNECTION_MS = 1000;

/**
 * The longest time for which a worker had no quorum although it could reach `quorum` masters, with or without their
 * data.
 */
export function longestWithoutQuorum(
  events: readonly LogEvent[],
  outages: readonly Outage[],
  masters: number,
  quorum: number,
): number {
  const extended = outages.map(({ master, fromMs, toMs }) => ({ master, fromMs, toMs: toMs + RECONNECTION_MS }));
  const isQuorumReachable = (atMs: number): boolean => {
    const unreachable = extended.filter(({ fromMs, toMs }) => fromMs <= atMs && atMs < toMs);
    return masters - new Set(unreachable.map(({ master }) => master)).size >= quorum;
  };
  let longestMs = 0;
  for (const { fromMs, toMs } of withoutQuorum(events)) {
    const boundaries = extended.flatMap((outage) => [outage.fromMs, outage.toMs]);
    const moments = [fromMs, ...boundaries.filter((atMs) => atMs > fromMs && atMs < toMs).sort((a, b) => a - b), toMs];
    let sinceMs: number | null = null;
    for (const atMs of moments) {
      if (sinceMs !== null) longestMs = Math.max(longestMs, atMs - sinceMs);
      sinceMs = isQuorumReachable(atMs) ? (sinceMs ?? atMs) : null;
    }
  }
  return longestMs;
}

/** The periods from a first NO_QUORUM until the start of the next call with another outcome. */
function withoutQuorum(events: readonly LogEvent[]): readonly Span[] {
  const spans: Span[] = [];
  const callTimes = new Map<number, number>();
  let fromMs: number | null = null;
  for (const event of events) {
    if (event.kind === 'call' && event.operation !== 'releaseLock') callTimes.set(event.id, event.atMs);
    const calledMs = event.kind === 'settled' ? callTimes.get(event.id) : undefined;
    if (event.kind !== 'settled' || calledMs === undefined) continue;
    if (event.outcome === 'NO_QUORUM') fromMs ??= event.atMs;
    // The period ends when that call started, because it may have had its quorum from then on.
    else if (fromMs !== null && event.atMs > fromMs) {
      spans.push({ fromMs, toMs: Math.max(fromMs, calledMs) });
      fromMs = null;
    }
  }
  return spans;
}
