/**
 * Checks this process's locks on a single master, and concludes which of them `Grace` may write back.
 *
 * A single master gets no heartbeats, and its provider may charge for each command. So the checks look at few locks
 * while all is well, and stop while the process has only run markers.
 */
import type { LockFate } from '../protocol/checkLocks';
import { parseOwner, SECRET_LENGTH } from '../protocol/token';
import { doTimersFire } from '../runtime/lostTimers';
import { Timer } from '../runtime/Timer';
import type { AdmissionOwner } from './AdmissionOwner';
import { Deletions, DELETIONS_REMEMBERED_MS } from './Deletions';
import type { AdmissionContext } from './guardReading';
import { findByFate, LockChecks } from './LockChecks';
import { type LeasedLock, type OwnLock, withoutReplacedLocks } from './ownLocks';

/**
 * How many leased locks a check looks at, with two commands for each. Each one that is missing adds as many to the next
 * check, or releases in other processes would outrun the checks.
 */
const LOCKS_PER_CHECK = 10;

/** A program that rebuilds a lock may pass its value as a number. */
const isOwnFormat = (token: unknown): boolean => parseOwner(String(token).slice(SECRET_LENGTH)) !== null;

export class SingleMasterChecks {
  readonly #checks = new LockChecks();
  readonly #deletions = new Deletions();
  /** Null before the first connection, after `close`, and while the server hides its restarts. */
  #context: AdmissionContext | null = null;
  #timer: Timer | null = null;
  /** When a new server last missed a write-back, on the monotonic clock. */
  #lastLossMs = -Infinity;
  #missingCount = 0;

  constructor(
    private readonly intervalMs: number,
    private readonly owner: Pick<AdmissionOwner, 'locksLongerThan'>,
  ) {}

  /** The locks that are probably still in use. If the program deletes its locks, only a renewal shows that. */
  locksToWriteBack(): readonly OwnLock[] {
    const locks = withoutReplacedLocks(this.owner.locksLongerThan(0));
    return this.#deletions.isHabit ? locks.filter((lock) => lock.isRunMarker || lock.isRenewed) : locks;
  }

  /** Records that a new server may lack any of the present locks, so that their absence is no sign of a deletion. */
  onLocksMayBeLost(): void {
    this.#lastLossMs = performance.now();
  }

  /** Sends the checks through this connection from now on. */
  start(context: AdmissionContext): void {
    this.#context = context;
    this.schedule();
  }

  stop(): void {
    this.#context = null;
    this.#timer?.clear();
    this.#timer = null;
  }

  /** Starts the timer unless it is running. Fake timers would never run out with it. */
  schedule(): void {
    if (this.#context === null || this.#timer?.isLost === false || !doTimersFire()) return;
    this.#timer?.clear();
    this.#timer = new Timer(() => this.#onTimer(), this.intervalMs, { isBackground: true });
  }

  #onTimer(): void {
    this.#timer = null;
    this.schedule();
    const context = this.#context;
    if (context?.master.state.kind !== 'ready') return;
    const locks = this.owner.locksLongerThan(0);
    const leasedCount = locks.filter(({ isRunMarker }) => !isRunMarker).length;
    // Checking the marker of a nightly job would cost a million commands a month.
    if (leasedCount === 0) return;
    // A habit must not be forgotten merely because the checks have been busy with the locks that are still held.
    const minCount = this.#deletions.isHabit ? (2 * leasedCount * this.intervalMs) / DELETIONS_REMEMBERED_MS : 0;
    const count = Math.max(LOCKS_PER_CHECK * (1 + this.#missingCount), Math.ceil(minCount));
    void this.#checks.check(locks, (due) => this.#findMissing(due, context), count);
  }

  async #findMissing(due: readonly OwnLock[], context: AdmissionContext): Promise<readonly OwnLock[]> {
    const deleted: LeasedLock[] = [];
    const missing = await findByFate(due, [context], 1, (fate, lock) => {
      if (!lock.isRunMarker && this.#wasDeleted(lock, fate)) deleted.push(lock);
      return fate !== 'held';
    });
    if (deleted.length === 0) this.#deletions.onQuietCheck(this.intervalMs);
    for (const lock of deleted) this.#deletions.onDeleted(lock);
    // A lock that was rebuilt from another library's value is missing in every check, even while it is held.
    this.#missingCount = missing.filter(({ isRunMarker, token }) => !isRunMarker && isOwnFormat(token)).length;
    return missing;
  }

  /** Whether an unrenewed lock is gone for a reason that lies outside this library. */
  #wasDeleted({ isRenewed, createdAtMs, source, lease }: LeasedLock, fate: LockFate): boolean {
    if (fate === 'held' || fate === 'revoked' || isRenewed) return false;
    // The process that has acquired a foreign lock releases it without a revocation.
    if (source.isForeign) return false;
    if (createdAtMs <= this.#lastLossMs) return false;
    // The lease may have been released or handed over, or may have expired, while the check was on its way.
    return lease.isValid();
  }
}
