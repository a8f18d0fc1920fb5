/**
 * Keeps track of the orphaned locks of one master: tokens that it may hold although no lease owns them.
 *
 * They arise when the reply to an acquire is lost, or a release is not confirmed. A timeout does not cancel a command:
 * one that is in the socket buffer of a hung server runs when the server resumes, even if the client has disconnected.
 * Such a lock would cost other clients this master's vote for a whole TTL, so `OrphanCleaner` deletes it.
 */

import { OrphanIndex } from './OrphanIndex';

/** The part of a `QuorumLock` that its orphans refer to. That class explains the members. */
export interface OrphanSource {
  readonly keys: readonly string[];
  readonly token: string;
  readonly previousTokens: readonly string[];
  readonly createdAtMs: number;
  readonly longestTtlMs: number;
  readonly keptUntilMs: number;
  readonly revokeForMs: number | undefined;
  readonly wasRetried: boolean;
  readonly isReleasedEverywhere: boolean;
  stateOn(index: number): 'pending' | 'held' | 'absent' | 'unknown';
  mustDeleteOn(index: number): () => boolean;
  onceReleased(master: object, callback: () => void): void;
  onOrphanDeleted(address: string): void;
}

export interface OrphanedLock {
  readonly token: string;
  readonly keys: readonly string[];
  /** Whether the lock was released or rolled back. A hand-over can make this false again, and then for good. */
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

/**
 * Only the `due` orphans are deleted. The others join them a few at a time, each kind from its own queue, so that no
 * kind waits behind another.
 *
 * - `unlikely`: see {@link OrphanedLock.isUnlikely}. An outage leaves any number, which must not hold up the vote.
 * - `rejected`: the master has rejected the deletion, for a reason that will pass.
 * - `denied`: it denies the lock's keys, which may never end.
 * - `rejectedCopy`: it has rejected the deletion of a possible copy. Their number grows with every call.
 */
type Stage = 'due' | 'unlikely' | 'rejected' | 'denied' | 'rejectedCopy';

interface Entry extends DueOrphan {
  /** When the lock has certainly expired, on the monotonic clock. Infinity if its acquire may have run at any time. */
  readonly expiresAtMs: number;
  readonly bytes: number;
  stage: Stage;
}

const MAX_BYTES = 128 * 1024 * 1024;

/** At the limit, this share is freed at once, because finding the oldest element of a set skips all removed ones. */
const EVICTED_SHARE = 0.01;

/**
 * The heap that an entry and each of its keys retain, not counting their characters. The values were measured, and
 * allow for hash tables that have just grown.
 */
const ENTRY_OVERHEAD_BYTES = 1000;
const KEY_OVERHEAD_BYTES = 200;

/** A sweep for expired entries visits every entry, so it is rate limited. */
const MIN_SWEEP_INTERVAL_MS = 1000;

/** The first sweep runs at this size, and each later one at twice the size that the previous one left. */
const FIRST_SWEEP_BYTES = 512 * 1024;

/** How much longer an orphan has to stay because of a `keepFor`. Until then, its deletion only shortens it. */
export function remainingKeepMs({ source }: OrphanedLock): number {
  return Math.max(0, Math.ceil(source.keptUntilMs - performance.now()));
}

/** How much an orphan counts towards the limit on memory. */
export function estimateOrphanBytes({ token, keys }: Pick<OrphanedLock, 'token' | 'keys'>): number {
  let bytes = ENTRY_OVERHEAD_BYTES + token.length;
  // One character beyond ASCII can make the engine use two bytes for every character of the string.
  for (const key of keys) bytes += KEY_OVERHEAD_BYTES + key.length * (Buffer.byteLength(key) === key.length ? 1 : 2);
  return bytes;
}

/**
 * The entries are kept in the order in which they should be deleted. Their memory is bounded, so that it stays flat in
 * a long outage. An orphan that does not fit is forgotten, and blocks its keys on this master until it expires.
 */
export class OrphanedLocks {
  readonly #entries = new Map<string, Entry>();
  /** Each entry is in the queue of its stage, oldest first. */
  readonly #queues: Readonly<Record<Stage, Set<Entry>>> = {
    due: new Set(),
    unlikely: new Set(),
    rejected: new Set(),
    denied: new Set(),
    rejectedCopy: new Set(),
  };
  readonly #index = new OrphanIndex<Entry>();
  #bytes = 0;
  #lastSweepMs = -Infinity;
  #sweepAtBytes = FIRST_SWEEP_BYTES;

  constructor(private readonly maxBytes = MAX_BYTES) {}

  get hasDue(): boolean {
    return this.#entries.size > 0;
  }

  get hasUnlikely(): boolean {
    return this.#queues.unlikely.size > 0;
  }

  /** The released locks that may block any of these keys. */
  dueOn(keys: readonly string[]): readonly OrphanedLock[] {
    const entries = keys.flatMap((key) => this.#index.on(key));
    return entries.filter((entry) => entry.isReleased() && remainingKeepMs(entry) === 0);
  }

  /** The lock with this token, if it has been released. */
  findDue(token: string): DueOrphan | undefined {
    const entry = this.#entries.get(token);
    return entry?.isReleased() === true ? entry : undefined;
  }

  /** Does not count the unlikely and the rejected locks until they are queued. */
  get size(): number {
    return this.#queues.due.size;
  }

  /**
   * Adds a released lock, or merges it with the entry for the same token.
   *
   * @param ttlMs how long the master may keep the lock
   * @param hasRun whether the master has already run the acquire, so that the TTL is counting. An acquire without a
   *   reply may run at any time until the server closes its connection
   */
  add(orphan: OrphanedLock, ttlMs: number, hasRun: boolean): void {
    const { token, keys, isReleased, source } = orphan;
    const existing = this.#entries.get(token);
    // Each of the other masters may report the same possible copy, and one deletion is enough.
    if (orphan.isUnlikely === true && existing?.stage === 'unlikely') return;
    const bytes = estimateOrphanBytes(orphan);
    if (existing !== undefined) this.#remove(existing);
    else if (!this.#makeRoom(bytes)) return;

    // Every release comes here during an outage, so the entry is a plain literal and not a slower spread of `orphan`.
    const entry: Entry = {
      token,
      keys,
      isReleased,
      source,
      isCopy: orphan.isCopy === true && existing?.isCopy !== false,
      ttlMs: Math.max(existing?.ttlMs ?? 0, ttlMs),
      expiresAtMs: Math.max(existing?.expiresAtMs ?? 0, hasRun ? performance.now() + ttlMs : Infinity),
      bytes,
      stage: orphan.isUnlikely === true && existing === undefined ? 'unlikely' : 'due',
    };
    this.#entries.set(token, entry);
    this.#queues[entry.stage].add(entry);
    this.#index.add(entry);
    this.#bytes += bytes;
  }

  /** Passes unlikely locks on to {@link nextDue}, starting with the newest: a recovery usually ends the outage. */
  queueUnlikely(count: number): void {
    if (this.hasUnlikely) this.#sweep();
    this.#makeDue([...this.#queues.unlikely].slice(-count), count);
  }

  /** Passes on to {@link nextDue} the rejected locks, and the rejected possible copies, that have waited longest. */
  queueRejected(lockCount: number, copyCount = lockCount): void {
    this.#makeDue(this.#queues.rejected, lockCount);
    this.#makeDue(this.#queues.denied, lockCount);
    this.#makeDue(this.#queues.rejectedCopy, copyCount);
  }

  /**
   * Returns up to `limit` locks to delete. Call this only after the previous connection has been killed, so that no
   * lost acquire can run any more.
   *
   * A lock that has since been handed over on this master is forgotten, because the adopting lease relies on its vote.
   */
  nextDue(limit: number): readonly DueOrphan[] {
    const nowMs = performance.now();
    const due: DueOrphan[] = [];
    for (const entry of this.#queues.due) {
      if (due.length === limit) break;
      if (entry.expiresAtMs > nowMs && entry.isReleased()) due.push(entry);
      else this.#remove(entry);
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
    this.#move(orphan, 'due');
  }

  /** Sets a lock aside until {@link queueRejected} reaches it. */
  markRejected(orphan: OrphanedLock, isKeyDenied: boolean): void {
    if (orphan.isCopy === true) this.#move(orphan, 'rejectedCopy');
    else this.#move(orphan, isKeyDenied ? 'denied' : 'rejected');
  }

  #move(orphan: OrphanedLock, stage: Stage): void {
    const entry = this.#entries.get(orphan.token);
    if (entry !== orphan) return;
    this.#queues[entry.stage].delete(entry);
    entry.stage = stage;
    this.#queues[stage].add(entry);
  }

  #makeDue(entries: Iterable<Entry>, count: number): void {
    const nowMs = performance.now();
    const endSize = this.size + count;
    for (const entry of entries) {
      if (this.size >= endSize) return;
      if (entry.expiresAtMs <= nowMs) this.#remove(entry);
      else this.#move(entry, 'due');
    }
  }

  /** Returns whether an entry fits. The oldest possible copies give way, since a recovery usually ends the outage. */
  #makeRoom(bytes: number): boolean {
    // `nextDue` also drops expired entries, but is not called while the master is unavailable.
    if (this.#bytes + bytes > Math.min(this.#sweepAtBytes, this.maxBytes)) this.#sweep();
    if (this.#bytes + bytes <= this.maxBytes) return true;
    for (const queue of [this.#queues.rejectedCopy, this.#queues.unlikely]) {
      for (const entry of queue) {
        if (this.#bytes + bytes <= (1 - EVICTED_SHARE) * this.maxBytes) return true;
        this.#remove(entry);
      }
    }
    return this.#bytes + bytes <= this.maxBytes;
  }

  #sweep(): void {
    const nowMs = performance.now();
    if (nowMs - this.#lastSweepMs < MIN_SWEEP_INTERVAL_MS) return;
    this.#lastSweepMs = nowMs;
    for (const entry of this.#entries.values()) if (entry.expiresAtMs <= nowMs) this.#remove(entry);
    this.#sweepAtBytes = Math.max(FIRST_SWEEP_BYTES, 2 * this.#bytes);
  }

  #remove(entry: Entry): void {
    this.#entries.delete(entry.token);
    this.#queues[entry.stage].delete(entry);
    this.#index.delete(entry);
    this.#bytes -= entry.bytes;
  }
}
