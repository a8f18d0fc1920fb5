/**
 * What a heartbeat changes in a guard state, and when one must be written. Pure functions: no I/O and no clock.
 *
 * A heartbeat says that a membership is in use, or is waiting to be. While its heartbeats continue, other processes
 * assume that it has live locks. A heartbeat also carries what the writer has measured and seen, so that the next
 * process need not start its waits from zero, and it spreads the crash vector.
 */
import {
  type CrashVector,
  EMPTY_ENTRY,
  type GuardState,
  type HostTimestamp,
  type MembershipEntry,
} from '../protocol/guardRecord';
import { hasBallot, mergeVectors, newerBallots } from './crashVector';
import { isRecorded } from './hostClock';
import { heartbeatIntervalMs, type Membership, type MembershipId } from './membership';

/** The contents of one heartbeat for one master. */
export interface Heartbeat {
  readonly membership: Membership;
  /** The entry to write: the membership's `id` or its `prefixScopedId`. */
  readonly entryId: MembershipId;
  /** The ballots that the master must know, including its own. */
  readonly vector: CrashVector;
  readonly hasReplicas: boolean;
  readonly timestamp: HostTimestamp;
  /** An upper bound on the master's clock at `timestamp`. */
  readonly masterClockMs: number;
  /** A lower bound on the age of the master's incarnation at `timestamp`. */
  readonly incarnationAgeMs: number;
  /** A lower bound on the age of the membership at `timestamp`. */
  readonly activeForMs: number;
  /** Stored in the entry as they are. */
  readonly settings: Pick<MembershipEntry, 'guardMs' | 'wasSeenActive' | 'replicatedMembers'>;
  /** Stored in the guard state as it is. */
  readonly durableAtMs: number | undefined;
}

/** Progress in a master's admission, which is always written together with a heartbeat. */
export type EntryChange = Partial<Pick<MembershipEntry, 'status' | 'founders' | 'copiedInto'>>;

/**
 * Whether a heartbeat must be written. All processes of a service share one entry, so a process skips its turn if
 * another one has just written a heartbeat and there is nothing new to store. Otherwise a large fleet would keep
 * failing each other's compare-and-set.
 *
 * @param lastHeartbeatAgeMs the age of the stored heartbeat; Infinity if it is unknown
 */
export function isHeartbeatDue(state: GuardState, heartbeat: Heartbeat, lastHeartbeatAgeMs: number): boolean {
  const { membership, entryId, hasReplicas, settings, durableAtMs } = heartbeat;
  const entry = state.entries[entryId];
  const intervalMs = heartbeatIntervalMs(membership.guardMs);
  if (entry === undefined || lastHeartbeatAgeMs >= intervalMs / 2) return true;

  // Until an age is stored, every new process would count it from zero.
  const lacksAges = !isRecorded(state.incarnationAge) || !isRecorded(entry.activeFor);
  // The entry expires by the guard that is stored in it, so a longer one must get there at once.
  const hasOtherGuard = entry.guardMs !== settings.guardMs;
  // The other processes remove `durableAtMs` when it gets old, so a process with `options.durable` must keep it fresh.
  // A missing value counts as 0, so that adding or removing the field makes a heartbeat due too.
  const isDurableOutdated = Math.abs((durableAtMs ?? 0) - (state.durableAtMs ?? 0)) >= intervalMs;
  // This is what reveals a failover later.
  const hasFirstReplica = hasReplicas && !state.hadReplicas;
  // If all masters have lost their data, only the running processes know that the membership was active. Until one of
  // them stores that, a process that starts now could take the masters for new ones, and bootstrap while locks are
  // held.
  const hasFirstSighting = settings.wasSeenActive === true && entry.wasSeenActive !== true;
  const hasNews = lacksAges || hasOtherGuard || isDurableOutdated || hasFirstReplica || hasFirstSighting;
  return hasNews || hasNewBallot(state, heartbeat);
}

function hasNewBallot(state: GuardState, heartbeat: Heartbeat): boolean {
  const newBallotsFor = (id: MembershipId): CrashVector => newerBallots(heartbeat.vector, state.vectors?.[id]);
  return vectorIds(state, heartbeat).some((id) => Object.keys(newBallotsFor(id)).length > 0);
}

/**
 * The ids whose vectors a heartbeat updates. A master can be admitted both for the whole membership and for our key
 * prefix. Our processes may be voting with the proof of either entry, so a note must invalidate both.
 */
function vectorIds(state: GuardState, { membership, entryId }: Heartbeat): readonly MembershipId[] {
  return [membership.id, membership.prefixScopedId].filter((id) => id === entryId || id in state.entries);
}

/** Applies a heartbeat. If the membership has no entry yet, it gets a pending one. */
export function withHeartbeat(state: GuardState, heartbeat: Heartbeat, change: EntryChange = {}): GuardState {
  const { membership, entryId, vector, timestamp } = heartbeat;
  const previousEntry = state.entries[entryId] ?? {
    ...EMPTY_ENTRY,
    size: membership.members.length,
    isPrefixScoped: entryId !== membership.id,
  };
  const entry: MembershipEntry = {
    ...previousEntry,
    ...heartbeat.settings,
    members: membership.members,
    lastHeartbeat: timestamp,
    activeFor: { ageMs: Math.floor(heartbeat.activeForMs), ...timestamp },
    ...change,
  };
  const vectors = vectorIds(state, heartbeat).map((id) => [id, mergeVectors(state.vectors?.[id], vector)] as const);
  return {
    ...state,
    incarnationAge: { ageMs: Math.floor(heartbeat.incarnationAgeMs), ...timestamp },
    startedAtMs: startTimeToStoreMs(state, heartbeat),
    vectors: { ...state.vectors, ...Object.fromEntries(vectors) },
    joinedAtMs: joinTimesToStore(state, heartbeat, entry),
    durableAtMs: heartbeat.durableAtMs,
    hadReplicas: state.hadReplicas || heartbeat.hasReplicas,
    entries: { ...state.entries, [entryId]: entry },
  };
}

/**
 * `joinedAtMs` is the start of the tenure, from which a quarantine counts. The heartbeat that gives an incarnation its
 * ballot stores it, and the admission for all keys removes it. An admission for one key prefix leaves it in place,
 * because the processes with other prefixes are still waiting.
 *
 * Without it, the quarantine would count from the start of the incarnation, which is too early if this server has
 * replaced another. The writer may be unable to reach the masters that know of a previous server, so it always stores
 * the time.
 */
function joinTimesToStore(state: GuardState, heartbeat: Heartbeat, entry: MembershipEntry): GuardState['joinedAtMs'] {
  const { entryId, masterClockMs } = heartbeat;
  if (entry.isPrefixScoped) return state.joinedAtMs;
  if (entry.status !== 'admitted') {
    return hasBallot(state, entryId) ? state.joinedAtMs : { ...state.joinedAtMs, [entryId]: masterClockMs };
  }
  const others = Object.entries(state.joinedAtMs ?? {}).filter(([id]) => id !== entryId);
  return others.length === 0 ? undefined : Object.fromEntries(others);
}

/**
 * Gives the last heartbeat of every entry a receipt: its time on the master's clock, from which any host can derive its
 * age. This includes the entries of other memberships, because one that was restored from a peer has the receipt of
 * another clock, and the entries of a membership that has stopped are exactly the ones that must expire.
 *
 * @param masterTimeOf returns the latest time on the master's clock at which a heartbeat can have been sent
 */
export function withReceipts(state: GuardState, masterTimeOf: (heartbeat: HostTimestamp) => number): GuardState {
  const entries = Object.entries(state.entries).map(([id, entry]): [MembershipId, MembershipEntry] => {
    const heartbeatUptimeMs = entry.lastHeartbeat.uptimeMs;
    const masterClockMs = Math.ceil(masterTimeOf(entry.lastHeartbeat));
    return [id, { ...entry, heartbeatReceipt: { heartbeatUptimeMs, masterClockMs } }];
  });
  return { ...state, entries: Object.fromEntries(entries) };
}

/**
 * The start time that is written with a new incarnation is only provisional. That write may be delayed, and the master
 * may lose data again in the meantime, so a quarantine that was counted from that time could end too early. The first
 * heartbeat is written by a process that has seen the incarnation exist, and makes the time final.
 */
function startTimeToStoreMs({ startedAtMs, vectors }: GuardState, heartbeat: Heartbeat): number {
  if (vectors !== undefined) return startedAtMs;
  return Math.ceil(heartbeat.masterClockMs - heartbeat.incarnationAgeMs);
}
