/**
 * Ballots and crash vectors. Pure functions: no I/O and no clock.
 *
 * One master id can stand for several servers over time, and even for two at once: after a failover, or after a DNS
 * name has been pointed elsewhere, the old server may keep running, and some processes may keep their connections to
 * it. If both servers voted, {A(old), B} and {A(new), C} could grant the same lock.
 *
 * So every incarnation gets a **ballot**, which orders it among the incarnations of its master. A **crash vector** maps
 * each master id to the highest ballot known. Before a new incarnation is admitted, its ballot is written to the
 * vectors of the other masters. That write is the **note**. A process that has read it knows that the old server is
 * **superseded**, and stops counting its votes. See docs/internals/admission.md, "Crash vectors".
 */
import type { Ballot, CrashVector, GuardState, Incarnation } from '../protocol/guardRecord';

/** A ballot is a number followed by an incarnation. The number has a fixed width, so ballots compare as strings. */
const BALLOT_DIGITS = 15;

export function incarnationOf(ballot: Ballot | undefined): Incarnation | undefined {
  return ballot?.slice(BALLOT_DIGITS);
}

/**
 * Whether the incarnation has a ballot in the server's own vector for this membership, which it gets with its first
 * heartbeat. The ballots of all master ids count, because the server may have stood for A before B's address moved to
 * it.
 */
export function hasBallot({ incarnation, vectors }: GuardState, membershipId: string): boolean {
  return Object.values(vectors?.[membershipId] ?? {}).some((ballot) => incarnationOf(ballot) === incarnation);
}

/**
 * The ballot that an incarnation has, or would get now. All processes that know the same ballots get the same result,
 * so those that bootstrap a membership at the same time agree on its founders.
 *
 * @param highest the highest known ballot of the master
 * @param startedAtMs when the incarnation was first seen, by the master's clock. It keeps the numbers rising even if
 *   all masters have lost their vectors, which some running process may still remember
 */
export function ballotFor(highest: Ballot | undefined, incarnation: Incarnation, startedAtMs: number): Ballot {
  if (highest !== undefined && incarnationOf(highest) === incarnation) return highest;
  const highestNumber = Number(highest?.slice(0, BALLOT_DIGITS) ?? 0);
  return String(Math.max(Math.ceil(startedAtMs), highestNumber + 1)).padStart(BALLOT_DIGITS, '0') + incarnation;
}

/** The ballots of `vector` that are higher than those of `known`. */
export function newerBallots(vector: CrashVector, known: CrashVector = {}): CrashVector {
  return Object.fromEntries(Object.entries(vector).filter(([masterId, ballot]) => ballot > (known[masterId] ?? '')));
}

/** Takes the higher ballot for each master. */
export function mergeVectors(known: CrashVector | undefined, vector: CrashVector): CrashVector {
  return { ...known, ...newerBallots(vector, known) };
}
