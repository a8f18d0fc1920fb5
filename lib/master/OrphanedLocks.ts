/**
 * Keeps track of the orphaned locks of one master: tokens that it may hold although no lease owns them.
 *
 * They arise when the reply to an acquire is lost, or a release is not confirmed. A timeout does not cancel a command:
 * one that is in the socket buffer of a hung server runs when the server resumes, even if the client has disconnected.
 * Such a lock would cost other clients this master's vote for a whole TTL, so `OrphanCleaner` deletes it.
 */

/** The part of a `QuorumLock` that its orphans refer to. */
interface OrphanSource {
  /** Whether the release goes to every master, because a recovery may have copied the lock to any of them. */
  readonly isReleasedEverywhere: boolean;
  /** `held` if the master with this index is known to have granted the lock. */
  stateOn?(index: number): string | undefined;
  /** Informs a release in flight that the lock was still on this master. */
  onOrphanDeleted(address: string): void;
}

export interface OrphanedLock {
  readonly token: string;
  readonly keys: readonly string[];
  /** Whether the lock was released or rolled back. Until then a lease may own it, and it must not be deleted. */
  readonly isReleased: () => boolean;
  readonly source: OrphanSource;
  /** The master can only have this lock from a recovery, a replication or its disk, as it was before the release. */
  readonly isCopy?: boolean;
  /** The master has this lock only if a recovery has happened to copy it, so other deletions go first. */
  readonly isUnlikely?: boolean;
}

/** An orphaned lock that should be deleted now. */
export interface DueOrphan extends OrphanedLock {
  /** How long the master may keep the lock. */
  readonly ttlMs: number;
}

interface Entry extends DueOrphan {
  /** When the lock has certainly expired, on the monotonic clock. Infinity as long as its acquire may still run. */
  expiresAtMs: number;
  readonly bytes: number;
}

const MAX_BYTES = 128 * 1024 * 1024;

/** The estimated size of an entry and the objects that it retains, not counting its keys and token. */
const ENTRY_OVERHEAD_BYTES = 500;

/** A sweep for expired entries visits every entry, so it is rate limited. */
const MIN_SWEEP_INTERVAL_MS = 1000;

/** The first sweep runs at this size, and each later one at twice the size that the previous one left. */
const FIRST_SWEEP_BYTES = 512 * 1024;

/**
 * The entries are kept in the order in which they should be deleted. Their memory is bounded, so that it stays flat in
 * a long outage. An orphan that does not fit is forgotten, and blocks its keys on this master until it expires.
 */
export class OrphanedLocks {
  readonly #entries = new Map<string, Entry>();
  /**
   * The unlikely locks, oldest first. An outage leaves any number of them, so they join the entries a few at a time,
   * and hold up neither the master's vote nor other deletions. They cannot be dropped, because another process may have
   * copied any of them to the master while this one could not reach it.
   */
  readonly #unlikely: Entry[] = [];
  /** Their tokens. Each of the other masters may report the same possible copy, and one deletion is enough. */
  readonly #unlikelyTokens = new Set<string>();
  #bytes = 0;
  #lastSweepMs = -Infinity;
  #sweepAtBytes = FIRST_SWEEP_BYTES;

  constructor(private readonly maxBytes = MAX_BYTES) {}

  /** Whether any of the locks has been released, and so may be deleted. */
  get hasDue(): boolean {
    for (const { isReleased } of this.#entries.values()) if (isReleased()) return true;
    return this.hasUnlikely;
  }

  get hasUnlikely(): boolean {
    return this.#unlikely.length > 0;
  }

  /** The released locks that may block any of these keys. */
  dueOn(keys: readonly string[]): readonly OrphanedLock[] {
    return [...this.#entries.values(), ...this.#unlikely].filter(
      (entry) => entry.keys.some((key) => keys.includes(key)) && entry.isReleased(),
    );
  }

  /** The lock with this token, if it has been released. */
  findDue(token: string): DueOrphan | undefined {
    const entry = this.#entries.get(token);
    return entry?.isReleased() === true ? entry : undefined;
  }

  /** Does not count the unlikely locks until they are queued. */
  get size(): number {
    return this.#entries.size;
  }

  /**
   * Adds an orphan, or merges it with the entry for the same token.
   *
   * @param ttlMs how long the master may keep the lock
   * @param hasRun whether the master has already run the acquire, so that the TTL is counting. An acquire without a
   *   reply may run at any time until the server closes its connection
   */
  add(orphan: OrphanedLock, ttlMs: number, hasRun: boolean): void {
    const { token, keys, isReleased, source } = orphan;
    if (orphan.isUnlikely === true && this.#unlikelyTokens.has(token)) return;
    const bytes = [token, ...keys].reduce((sum, text) => sum + Buffer.byteLength(text), ENTRY_OVERHEAD_BYTES);
    // `nextDue` also drops expired entries, but is not called while the master is unavailable.
    if (this.#bytes + bytes > Math.min(this.#sweepAtBytes, this.maxBytes)) this.#sweep();
    const existing = this.#entries.get(token);
    if (existing === undefined && this.#bytes + bytes > this.maxBytes) return;

    this.#remove(existing);
    // Every release comes here during an outage, so the entry is a plain literal and not a slower spread of `orphan`.
    const entry = {
      token,
      keys,
      isReleased,
      source,
      isCopy: orphan.isCopy === true && existing?.isCopy !== false,
      ttlMs: Math.max(existing?.ttlMs ?? 0, ttlMs),
      expiresAtMs: Math.max(existing?.expiresAtMs ?? 0, hasRun ? performance.now() + ttlMs : Infinity),
      bytes,
    };
    if (orphan.isUnlikely === true && existing === undefined) {
      this.#unlikely.push(entry);
      this.#unlikelyTokens.add(token);
    } else {
      this.#entries.set(token, entry);
    }
    this.#bytes += bytes;
  }

  /** Passes unlikely locks on to {@link nextDue}, starting with the newest: a recovery usually ends the outage. */
  queueUnlikely(count: number): void {
    if (this.hasUnlikely) this.#sweep();
    for (const entry of this.#unlikely.splice(-count)) {
      this.#forgetUnlikely(entry);
      this.add(entry, entry.expiresAtMs - performance.now(), true);
    }
  }

  /**
   * Returns up to `limit` locks to delete. Call this only after the previous connection has been killed: it assumes
   * that no lost acquire can run any more, and starts counting their TTLs.
   *
   * Locks that are still held are skipped. This master may have confirmed an extension, and deleting the lock would
   * withdraw a vote that the lease relies on. The lease's own release will go to this master too.
   */
  nextDue(limit: number): readonly DueOrphan[] {
    const nowMs = performance.now();
    const due: DueOrphan[] = [];
    for (const entry of this.#entries.values()) {
      if (due.length === limit) break;
      if (entry.expiresAtMs <= nowMs) this.#remove(entry);
      else if (entry.isReleased()) due.push(entry);
      else entry.expiresAtMs = Math.min(entry.expiresAtMs, nowMs + entry.ttlMs);
    }
    return due;
  }

  /** Forgets a deleted lock, unless its token was added again while the deletion was in flight. */
  markDeleted(orphan: OrphanedLock): void {
    const entry = this.#entries.get(orphan.token);
    if (entry === orphan) this.#remove(entry);
  }

  /** Moves a lock to the end, so that one whose deletion keeps failing does not hold up the rest. */
  postpone(orphan: OrphanedLock): void {
    const entry = this.#entries.get(orphan.token);
    if (entry !== orphan) return;
    this.#entries.delete(orphan.token);
    this.#entries.set(orphan.token, entry);
  }

  #sweep(): void {
    const nowMs = performance.now();
    if (nowMs - this.#lastSweepMs < MIN_SWEEP_INTERVAL_MS) return;
    this.#lastSweepMs = nowMs;
    for (const entry of this.#entries.values()) if (entry.expiresAtMs <= nowMs) this.#remove(entry);
    for (const entry of this.#unlikely.splice(0)) {
      if (entry.expiresAtMs <= nowMs) this.#forgetUnlikely(entry);
      else this.#unlikely.push(entry);
    }
    this.#sweepAtBytes = Math.max(FIRST_SWEEP_BYTES, 2 * this.#bytes);
  }

  #forgetUnlikely({ token, bytes }: Entry): void {
    this.#unlikelyTokens.delete(token);
    this.#bytes -= bytes;
  }

  #remove(entry: Entry | undefined): void {
    if (entry === undefined) return;
    this.#entries.delete(entry.token);
    this.#bytes -= entry.bytes;
  }
}
