/**
 * The entry of this folder, which upholds the invariant that no lock is left orphaned. Whenever a master may hold a
 * token that no release is known to have removed, this class registers the token, and `OrphanCleaner` deletes it.
 */
import type { MasterError } from '../../protocol/errors';
import { isReconnecting } from '../MasterState';
import type { ServerConnection } from '../ServerConnection';
import { OrphanCleaner, type OrphanHost } from './OrphanCleaner';
import type { DueOrphan, OrphanedLock, OrphanSource } from './OrphanedLocks';
import { RecentReleases, type ReleaseHost } from './RecentReleases';

export class Orphans {
  readonly cleaner: OrphanCleaner;
  readonly recentReleases: RecentReleases;

  constructor(
    private readonly master: OrphanHost & ReleaseHost & { awaySinceMs: number; lastError: MasterError | null },
    private readonly index: number,
    private readonly connection: ServerConnection,
    private readonly set: { masters(): readonly { orphans: Orphans }[] },
  ) {
    this.cleaner = new OrphanCleaner(connection, master, this.#onDeleted.bind(this));
    this.recentReleases = new RecentReleases(master);
  }

  /** Whether the master has timed out or is reconnecting, and may have orphaned locks that block their keys. */
  get areOnHungMaster(): boolean {
    const { lastError, state } = this.master;
    return (lastError?.kind === 'timeout' || isReconnecting(state)) && this.cleaner.locks.hasDue;
  }

  /** The acquire may have run, or may still run. Its token becomes an orphan once the lock has ended. */
  onUnconfirmedAcquire(source: OrphanSource, ttlMs: number): void {
    const { keys, token } = source;
    this.add({ keys, token, isReleased: source.mustDeleteOn(this.index), source }, ttlMs, false);
  }

  /**
   * The master may still hold the lock, under its current token or under one from before an adoption.
   *
   * @param options.isRepeated whether the master's previous server has already confirmed the release
   * @param options.isRejected whether the master has replied with an error
   */
  onUnconfirmedRelease(source: OrphanSource, { isRepeated = false, isRejected = false } = {}): void {
    const { keys, previousTokens, longestTtlMs } = source;
    const isReleased = source.mustDeleteOn(this.index);
    // The state is `held` for an adopted lock, and for a copy that the master has extended before it was ready.
    const hasNotVoted = source.stateOn(this.index) === 'unknown';
    const wasMissed = hasNotVoted && source.createdAtMs > this.master.awaySinceMs;
    // If the reply to the acquire was lost instead, the token is an orphan already, and is not taken for a copy.
    const wasAlwaysRejected = hasNotVoted && isRejected && !source.wasRetried;
    // A copy is deleted from the other masters again only if this master really has it. Otherwise all processes would
    // repeat every release of an outage on the healthy masters at once.
    const isCopy = isRepeated || wasMissed || wasAlwaysRejected;
    for (const token of [source.token, ...previousTokens]) {
      this.add({ keys, token, isReleased, source, isCopy, isUnlikely: wasMissed }, longestTtlMs, true);
    }
  }

  /** Makes a lock an orphan if this master may have a longer TTL than its `keepFor`, or may run a request late. */
  onKeep(source: OrphanSource, vote: { kind: string; error?: MasterError } | null, isShortened: boolean): void {
    // The next server behind this master may get the old TTL, from a replica or from a master that has missed the new.
    if (vote?.kind === 'granted' && isShortened) this.recentReleases.add(source, performance.now());
    if (vote?.error === undefined) return;
    if (isShortened || vote.error.mayHaveRun || source.stateOn(this.index) === 'held')
      this.onUnconfirmedRelease(source, { isRejected: vote.error.replyCode !== null });
  }

  /** Call this when a handshake finds another server process than the previous one, before that server can vote. */
  repeatRecentReleases(): void {
    for (const source of this.recentReleases.takeAll()) this.onUnconfirmedRelease(source, { isRepeated: true });
  }

  /**
   * Records a lock that this master may hold without an owner. If the master is ready, the deletion is retried with
   * backoff. Otherwise the lock is deleted before the master votes again, unless it `isUnlikely`.
   *
   * A lock that is still held is recorded only when it is released, or those that just expire would fill the list.
   *
   * @param ttlMs how long the master may keep the lock
   * @param hasRun false if the script that writes the lock may still be on its way to the master
   */
  add(orphan: OrphanedLock, ttlMs: number, hasRun: boolean): void {
    if (!orphan.isReleased()) return orphan.source.onceReleased(this, () => this.add(orphan, ttlMs, hasRun));
    this.cleaner.locks.add(orphan, ttlMs, hasRun);
    this.cleaner.schedule();
  }

  /**
   * Until this deletion, another master may have copied the orphan in a recovery, even after it had confirmed the
   * release itself. So that no lock is left orphaned, the token is deleted from all other masters again.
   *
   * @param deletedCount the number of keys from which the token was deleted
   */
  #onDeleted(orphan: DueOrphan, deletedCount: number): void {
    if (deletedCount === orphan.keys.length) orphan.source.onOrphanDeleted(this.connection.address);
    // After a hand-over, the token on the other masters belongs to the adopting lease.
    if (!orphan.source.isReleasedEverywhere) return;
    // A suspected copy that did not exist cannot have spread. Without this rule the deletions would never end.
    if (orphan.isCopy === true && deletedCount === 0) return;
    for (const { orphans } of this.set.masters()) {
      if (orphans !== this) orphans.add({ ...orphan, isCopy: true, isUnlikely: true }, orphan.ttlMs, true);
    }
  }
}
