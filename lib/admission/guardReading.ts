/**
 * One reading of one master's guard record, and what can be concluded from it. No I/O. `GuardStore` makes the readings,
 * and the rules in `membership.ts` and `admissionRules.ts` work on the views that are derived here.
 */
import type { Candidate } from '../master/Master';
import type { RunScript } from '../protocol/Script';
import type { ServerInfo } from '../protocol/ServerInfo';
import type { Ballot, GuardState, MembershipEntry } from '../protocol/guardRecord';
import type { GuardRecord } from '../protocol/guardScripts';
import { type AgeTracker, joinItem, receiptTimeMs } from './AgeTracker';
import { hasBallot } from './crashVector';
import { isRecorded } from './hostClock';
import {
  heartbeatIntervalMs,
  type MasterId,
  type MasterView,
  type Membership,
  membershipExpiryMs,
  type MembershipId,
} from './membership';

/** One connection to a master, on which the handshake has succeeded. */
export interface AdmissionContext {
  readonly master: Candidate;
  /** What the server said about itself in the handshake. */
  readonly server: ServerInfo;
  /** Runs a script on this connection, whether or not the master is admitted. */
  readonly runScript: RunScript;
  /** Fires when the connection is lost or closed, or when the master's admission starts over. */
  readonly signal: AbortSignal;
  /** When the admission started, on the monotonic clock. */
  readonly connectedAtMs: number;
}

/** A connection together with the guard record that was read on it. */
export interface GuardReading extends AdmissionContext {
  /** The record exactly as it was read, which is what a compare-and-set must present. */
  readonly record: GuardRecord;
  /** The record's guard state without the entries of expired memberships. Decisions and updates start from this. */
  readonly guardState: GuardState;
  readonly ageTracker: AgeTracker;
}

/** What this process knows about a master apart from that master's own guard record. */
interface ViewContext {
  readonly membership: Membership;
  readonly id: MasterId;
  readonly quarantineLengthMs: number;
  readonly ballot: Ballot;
  /** Whether any membership has seen this master with a replica. */
  readonly wasReplicated: boolean;
  /** See {@link GuardStore.followsActiveMembership}. */
  readonly followsActiveMembership: boolean;
}

/**
 * Whether the last heartbeat of a membership is so old that all of its locks have expired. The longest guard that may
 * apply counts: if the entry expired while a lock was still held, the masters could be taken for unused ones.
 *
 * `record.guardMs` is the operator's override for our own membership, the only one that we read. Applying it to the
 * entries of other memberships as well can only keep them for longer.
 */
export function hasExpired(
  entry: MembershipEntry,
  { ageTracker, record }: Pick<GuardReading, 'ageTracker' | 'record'>,
): boolean {
  return ageTracker.minAgeMs(entry.lastHeartbeat) >= entryExpiryMs(entry, record);
}

/**
 * Like {@link hasExpired}, but by the master's clock alone. The age tracker cannot judge a server that the connection
 * has just switched to, because it takes everything on that server to have appeared since the previous reading.
 */
export function hasExpiredByMasterClock(entry: MembershipEntry, record: GuardRecord): boolean {
  return record.time.clockMs - (receiptTimeMs(entry) ?? Infinity) >= entryExpiryMs(entry, record);
}

function entryExpiryMs(entry: MembershipEntry, record: GuardRecord): number {
  return membershipExpiryMs(Math.max(entry.guardMs, record.guardMs ?? 0));
}

export function toMasterView(reading: GuardReading, context: ViewContext): MasterView {
  const { guardState, ageTracker } = reading;
  const { membership, id, ballot, quarantineLengthMs, wasReplicated, followsActiveMembership } = context;
  const statuses = Object.values(guardState.entries).map((entry) => entry.status);

  const incarnationAgeMs = ageTracker.minAgeMs(guardState.incarnation);
  const mayLackHeartbeats = incarnationAgeMs < 2 * heartbeatIntervalMs(quarantineLengthMs);
  const mayBeNew = guardState.origin === 'pristine' && !followsActiveMembership;
  const hasOutlivedGuard = incarnationAgeMs >= quarantineLengthMs;
  return {
    id,
    guardState,
    ballot,
    hasOutlivedGuard,
    hasServed: hasServed(guardState, membership, hasOutlivedGuard),
    hasRunForGuard: minUptimeMs(reading) >= quarantineLengthMs && !followsActiveMembership,
    hasRestartedIdle: guardState.idleRestart === guardState.incarnation && !followsActiveMembership,
    wasRecentlyReset: mayLackHeartbeats && !statuses.includes('admitted'),
    // A replica that was restarted as a master without its data has no guard record that could reveal the change.
    mayBePromoted: guardState.origin === 'promotion' || wasReplicated,
    isPristine: mayBeNew && statuses.every((status) => status === 'pending'),
    activeForMs: membershipAges(reading),
    heartbeatAgeMs: heartbeatAges(reading),
  };
}

/**
 * Whether the incarnation has been admitted for our membership, even if that entry has expired since. The first
 * heartbeat stores a ballot and `joinedAtMs`, and the admission removes `joinedAtMs`, so a ballot without it shows an
 * admission. Under the prefix-scoped id, the ballot alone is enough, because it is first written when the master has
 * the locks of that prefix.
 *
 * A stored record may lack `joinedAtMs` although the master is waiting. So a master whose entry is not admitted counts
 * as waiting until that entry expires, or until its incarnation is older than the guard.
 */
function hasServed(state: GuardState, { id, prefixScopedId }: Membership, hasOutlivedGuard: boolean): boolean {
  const hasServedPrefix = prefixScopedId !== id && hasBallot(state, prefixScopedId);
  const hasServedAll = hasBallot(state, id) && state.joinedAtMs?.[id] === undefined;
  const mayBeWaiting = id in state.entries && state.entries[id]?.status !== 'admitted' && !hasOutlivedGuard;
  return (hasServedPrefix || hasServedAll) && !mayBeWaiting;
}

/**
 * A lower bound on the time for which this incarnation has stood for its master in our membership. A quarantine counts
 * from the start of that time, and so does the delay before we copy the locks of other memberships.
 *
 * The age of the incarnation would not do. If a master's name moves to a server that others have used for days, that
 * server has an old incarnation, and yet lacks the locks that the previous server granted a moment ago.
 */
export function minTenureMs({ guardState, ageTracker }: GuardReading, { id, prefixScopedId }: Membership): number {
  if (!hasBallot(guardState, id) && !hasBallot(guardState, prefixScopedId)) return 0;
  const isWaiting = guardState.joinedAtMs?.[id] !== undefined;
  return ageTracker.minAgeMs(isWaiting ? joinItem(guardState, id) : guardState.incarnation);
}

/** Redis reports its uptime as a difference of whole seconds, which can be up to a second too high. */
export function minUptimeMs({ server, connectedAtMs }: AdmissionContext): number {
  return 1000 * ((server.uptimeS ?? 0) - 1) + performance.now() - connectedAtMs;
}

function membershipAges({ guardState, ageTracker }: GuardReading): ReadonlyMap<MembershipId, number> {
  const ages = new Map<MembershipId, number>();
  for (const [id, { activeFor, lastHeartbeat }] of Object.entries(guardState.entries)) {
    if (!isRecorded(activeFor)) continue;
    // The stored age was measured no later than the last heartbeat, so the age of that heartbeat can be added to it.
    const viaHeartbeatMs = activeFor.ageMs + ageTracker.minAgeMs(lastHeartbeat);
    ages.set(id, Math.max(ageTracker.minAgeMs(activeFor), viaHeartbeatMs));
  }
  return ages;
}

function heartbeatAges({ guardState, ageTracker }: GuardReading): ReadonlyMap<MembershipId, number> {
  const ages = new Map<MembershipId, number>();
  for (const [id, { status, lastHeartbeat }] of Object.entries(guardState.entries)) {
    // A lapsed entry may have been copied from a peer just now. Seeing its heartbeat arrive then says nothing about its
    // age.
    ages.set(id, status === 'lapsed' ? Infinity : ageTracker.maxAgeMs(lastHeartbeat));
  }
  return ages;
}

/**
 * The masters that have been seen with a replica, by any membership, as `MembershipEntry.replicatedMembers` stores
 * them. Every heartbeat stores this set, so it survives on the peers when the master itself is replaced.
 */
export function collectReplicatedMembers(
  masters: readonly Candidate[],
  readings: readonly GuardReading[],
): Readonly<Record<string, string>> {
  const entries = readings.flatMap(({ guardState }) => Object.values(guardState.entries));
  const seenNow = readings.filter(({ server, guardState }) => guardState.hadReplicas || server.hasReplicas);
  const replicated = masters.filter(
    (master) =>
      seenNow.some((reading) => reading.master === master) ||
      entries.some(({ replicatedMembers }) => master.address in replicatedMembers),
  );
  return Object.fromEntries(replicated.map(({ address }) => [address, '']));
}
