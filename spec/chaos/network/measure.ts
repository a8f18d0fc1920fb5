/** Evaluates a network run. The results are a pure function of its history. */
import { fencedIntervals, findNotHigher } from '../fencingTokens';
import type { Span } from '../losses';
import { overlapsAmong } from '../overlaps';
import {
  LIBRARIES,
  SHARED_KEYS,
  THIS_LIBRARY,
  type History,
  type Hold,
  type LibraryName,
  type Period,
} from './history';
import { CLIENTS } from './rules';

/** How one library fared during one fault. */
export interface Score {
  readonly library: LibraryName;
  readonly grants: number;
  /** The number of times that a client got a key that another client still believed to hold. */
  readonly overlaps: number;
  /** The number of fencing tokens that were not higher than an earlier one, or null if there were no tokens. */
  readonly tokensOutOfOrder: number | null;
  readonly leasesLost: number;
  /** The longest time in which one of the clients got no lock on a free key. */
  readonly freeGapMs: number;
  /** The longest time in which one of the shared keys was granted to nobody. */
  readonly sharedGapMs: number;
}

export interface Result {
  readonly period: Period;
  readonly scores: readonly Score[];
  /** The longest stall of a client. Gaps that differ by less than this say nothing about the libraries. */
  readonly stallMs: number;
}

export function measure({ periods, events }: History): readonly Result[] {
  const holds = events.filter((event) => event.kind === 'hold');
  const stalls = events.filter((event) => event.kind === 'stall');
  return periods.map((period) => {
    const counted = stalls.filter(({ client, toMs }) => client !== period.disabledClient && contains(period, toMs));
    return {
      period,
      scores: LIBRARIES.map((library) => score(library, holds, period)),
      stallMs: Math.max(0, ...counted.map(({ fromMs, toMs }) => toMs - fromMs)),
    };
  });
}

/** The promises that this library broke. The results of the peers are only for comparison. */
export function violationsOf(results: readonly Result[]): readonly string[] {
  return results.flatMap(({ period, scores }) =>
    scores
      .filter(({ library }) => library === THIS_LIBRARY)
      .flatMap(({ grants, overlaps, tokensOutOfOrder, leasesLost }) => [
        ...(overlaps > 0 ? ['two clients held one lock'] : []),
        ...((tokensOutOfOrder ?? 0) > 0 ? ['a fencing token did not increase'] : []),
        ...(period.keepsQuorum && leasesLost > 0 ? ['a lease was lost although a quorum was reachable'] : []),
        ...(grants === 0 ? ['no lock was granted'] : []),
      ])
      .map((violation) => `${period.title}: ${violation}`),
  );
}

function score(library: LibraryName, allHolds: readonly Hold[], period: Period): Score {
  const holds = allHolds.filter((hold) => hold.library === library);
  // A lease that had expired before its callback started was never held.
  const intervals = holds
    .filter(({ fromMs, toMs }) => toMs > fromMs)
    .map((hold) => ({ ...hold, worker: `${hold.client} ${hold.role}` }));
  const fenced = fencedIntervals(intervals);
  const outOfOrder = findNotHigher(fenced).filter(({ interval }) => contains(period, interval.fromMs));
  const clients = Array.from({ length: CLIENTS }, (_, index) => index).filter((it) => it !== period.disabledClient);
  const gapOf = (isCounted: (hold: Hold) => boolean): number => longestGap(intervals.filter(isCounted), period);
  const wasLost = ({ client, lostAtMs }: Hold): boolean =>
    clients.includes(client) && lostAtMs !== null && contains(period, lostAtMs);
  return {
    library,
    grants: intervals.filter(({ fromMs }) => contains(period, fromMs)).length,
    overlaps: overlapsAmong(intervals).filter(({ second }) => contains(period, second.fromMs)).length,
    tokensOutOfOrder: fenced.length === 0 ? null : outOfOrder.length,
    leasesLost: holds.filter(wasLost).length,
    freeGapMs: Math.max(...clients.map((index) => gapOf(({ role, client }) => role === 'free' && client === index))),
    sharedGapMs: Math.max(...SHARED_KEYS.map((shared) => gapOf(({ key }) => key === shared))),
  };
}

/** The longest part of the period in which none of the holds started. */
function longestGap(holds: readonly Span[], period: Span): number {
  const starts = holds.map(({ fromMs }) => fromMs).filter((atMs) => contains(period, atMs));
  const moments = [...starts.sort((a, b) => a - b), period.toMs];
  return Math.max(...moments.map((atMs, index) => atMs - (moments[index - 1] ?? period.fromMs)));
}

function contains({ fromMs, toMs }: Span, atMs: number): boolean {
  return fromMs <= atMs && atMs < toMs;
}
