/**
 * Detects that a master may have lost data, and builds the guard state that follows. No I/O.
 *
 * An incarnation is a period in which a master has lost no data. An admission is valid for one incarnation only, so
 * starting a new one takes the master's vote away from all processes at once. That happens when the guard record is
 * missing or damaged, and when it was written before the server's last restart or promotion. A restart with data counts
 * too, because the data may come from an old snapshot.
 *
 * See docs/internals/admission.md, "Detecting data loss".
 */
import { randomBytes } from 'node:crypto';
import { isDurable, type ServerInfo } from '../protocol/ServerInfo';
import { INCARNATION_LENGTH } from '../protocol/constants';
import { EMPTY_GUARD_STATE, type GuardState, type MembershipEntry } from '../protocol/guardRecord';
import type { GuardRecord } from '../protocol/guardScripts';
import { type AdmissionContext, hasExpiredByMasterClock, minUptimeMs } from './guardReading';

/**
 * Whether the guard state was written since the server's last restart and promotion. The run id alone is not enough: a
 * server can become a replica, receive an older copy of its data, and be promoted again without restarting.
 *
 * A process that cannot see restarts accepts any run id. Its substitute differs from the real id that a process with
 * INFO stores, and if that counted as a restart, the two would quarantine healthy masters in turn.
 */
export function isCurrentIncarnation(state: GuardState, server: ServerInfo): boolean {
  // Redis forgets its previous replication id after `repl-backlog-ttl` without a replica. That is not a new promotion.
  const hasNoNewPromotion = server.promotedFrom === '' || server.promotedFrom === state.promotedFrom;
  return (state.runId === server.runId || !server.showsRestarts) && hasNoNewPromotion;
}

/**
 * Takes over an incarnation that was started by a process that cannot see restarts, by giving it this server's run id.
 * That process would have overlooked a restart from a snapshot or a promotion, so we must rule both out.
 *
 * @returns null if the state has another kind of run id, or if the server may have lost data during the incarnation
 */
export function takeOverIncarnation(record: GuardRecord, context: AdmissionContext): GuardState | null {
  const { state, undatedRunId, time } = record;
  const { server } = context;
  if (state?.runId !== undatedRunId) return null;
  // A promoted replica has a long uptime too, and Redis does not say when it was promoted.
  if (server.promotedFrom !== '') return null;

  // Redis dates its start only to the second, and running processes start an incarnation within that second. In that
  // case, the state could also be one that was saved just before a restart, unless the server has loaded no snapshot.
  // An append-only file loses writes only if the machine goes down, and no machine is back within a second.
  const intactSinceMs =
    server.startedAtS === null
      ? time.clockMs - minUptimeMs(context)
      : 1000 * (server.startedAtS + (server.mayHaveLoadedSnapshot ? 1 : 0));
  return state.startedAtMs >= intactSinceMs ? { ...state, ...identityOf(server) } : null;
}

/** The guard state for a master that has no guard record at all. */
export function startFirstIncarnation(server: ServerInfo, db: number): GuardState {
  const mayHaveKeys = !server.allowsInfo || (server.keyCounts.get(db) ?? 0) > 0;
  return { ...startIncarnation(null, server), origin: 'pristine', ...(mayHaveKeys && { hadKeys: true }) };
}

/**
 * The guard state for a master whose stored state is not current. That is a new incarnation, unless the operator has
 * promised that restarts lose nothing, and the server's persistence settings make that plausible.
 *
 * @param previous null if the stored state is damaged
 * @param isDurableConfigured whether this process has `options.durable`
 */
export function stateAfterRestart(
  previous: GuardState | null,
  server: ServerInfo,
  isDurableConfigured: boolean,
): GuardState {
  if (previous === null) return startIncarnation(null, server);
  // The first process to see a restart decides for all. It may be `redlock status`, without the service's options, so
  // the service's `durable` is also stored on the master.
  const isDurablePromised = isDurableConfigured || previous.durableAtMs !== undefined;
  // The promise covers only the server that wrote the state. A replica that is restarted as a master has an append-only
  // file too, but may lack the latest locks of its old master.
  const hasKeptData = isDurablePromised && isDurable(server) && !mayBePromoted(previous, server);
  if (hasKeptData) return { ...previous, ...identityOf(server) };
  return startIncarnation(previous, server);
}

/**
 * Whether a restart shows that nobody has used the master for a guard. An append-only file lags behind by seconds at
 * most, so it has a heartbeat for every lock that is still held, unless the membership became active within those
 * seconds. A snapshot shows nothing of the kind, because it can be of any age.
 */
export function isIdleRestart(record: GuardRecord, server: ServerInfo): boolean {
  const { state } = record;
  if (state === null || !server.hasReplayedAppendOnlyFile || !isDurable(server) || mayBePromoted(state, server)) {
    return false;
  }
  // A file without entries may have been started just now, after the previous one was lost.
  const entries = Object.values(state.entries);
  return entries.length > 0 && entries.every((entry) => hasExpiredByMasterClock(entry, record));
}

/** The guard state for a master that may have lost data. It is admitted for no membership. */
export function startIncarnation(previous: GuardState | null, server: ServerInfo): GuardState {
  const entries = Object.entries(previous?.entries ?? {}).map(([id, entry]) => [id, revokeEntry(entry)] as const);
  return {
    ...EMPTY_GUARD_STATE,
    ...identityOf(server),
    incarnation: randomBytes(INCARNATION_LENGTH / 2).toString('hex'),
    origin: previous !== null && mayBePromoted(previous, server) ? 'promotion' : 'data-loss',
    entries: Object.fromEntries(entries),
  };
}

/**
 * The guard state for a superseded server that is in use again, because the master's name has been pointed back at it.
 * It has missed the locks that its replacement granted, and that replacement may still be running.
 */
export function stateAfterReturn(state: GuardState, server: ServerInfo): GuardState {
  return { ...startIncarnation(state, server), origin: 'promotion' };
}

function identityOf(server: ServerInfo): Pick<GuardState, 'runId' | 'promotedFrom' | 'hadReplicas'> {
  return { runId: server.runId, promotedFrom: server.promotedFrom, hadReplicas: server.hasReplicas };
}

/** The entry is kept, because it shows that the membership is active and may have live locks. */
function revokeEntry(entry: MembershipEntry): MembershipEntry {
  const status = entry.status === 'pending' ? 'pending' : 'lapsed';
  return { ...entry, status, founders: [] };
}

/**
 * Whether the server may have replaced another one, which could still be running. If so, we do not trust it to have
 * kept its data, despite `options.durable` or an append-only file, and our copy cannot stand in for that of another
 * membership (`coversOverlapping`). Our own crash vector supersedes the previous server whatever this function returns.
 */
function mayBePromoted(previous: GuardState, server: ServerInfo): boolean {
  const reportsNewPromotion = server.promotedFrom !== '' && server.promotedFrom !== previous.promotedFrom;
  // A replica that is restarted as a master reports no promotion, and looks just like its old master after a restart.
  return reportsNewPromotion || (server.runId !== previous.runId && previous.hadReplicas);
}
