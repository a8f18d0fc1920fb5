/**
 * Keeps this process's long locks, whose TTL exceeds the guard, through a quarantine.
 *
 * A quarantine ends after the guard. Suppose that all masters lose their data while a lock has five minutes left. Only
 * its holder still knows of that lock, so it writes the lock back to each master that has no sources to copy from. A
 * longer quarantine would do too, but would stop all other locks for as long.
 *
 * The holder may be wrong, because nothing renews such a lock, or only rarely. If an operator has released it by force,
 * it must not come back, or it would block its key, and could cost the next holder its lock. So the holder first asks
 * all masters that it can reach whether the lock has ended. They may all have lost that knowledge, which is why it also
 * asks with its heartbeats (`LockChecks`).
 */
import { majority } from '../config/majority';
import type { Candidate } from '../master/Master';
import type { LockFate } from '../protocol/checkLocks';
import type { Incarnation } from '../protocol/guardRecord';
import { DELETE_ORPHAN } from '../protocol/release';
import type { AdmissionOwner } from './AdmissionOwner';
import type { GuardReading } from './guardReading';
import type { GuardStore } from './GuardStore';
import { findByFate } from './LockChecks';
import type { LockCopier } from './LockCopier';
import { isUnreleased, type LeasedLock, pagesOf, withoutReplacedLocks } from './ownLocks';

const hasEnded = (fate: LockFate): boolean => fate === 'ended' || fate === 'revoked';

/** How far the write-back to one incarnation has come. */
interface Progress {
  readonly incarnation: Incarnation;
  /** The tokens that were left out, because their locks seemed to have ended. All others have been written. */
  readonly skipped: ReadonlySet<string>;
}

export class LongLocks {
  readonly #progress = new Map<Candidate, Progress>();

  constructor(
    private readonly store: GuardStore,
    private readonly owner: Pick<AdmissionOwner, 'locksLongerThan'>,
  ) {}

  /**
   * Writes the long locks to a master that is not admitted. Like any copy, this only adds tokens.
   *
   * It never rejects. The next call tries again after a failure. It also looks again at a lock that has seemed to have
   * ended, because a waiter's attempt looks like a new holder for a moment.
   *
   * @param peers the other masters that have just replied
   */
  async writeBack(candidate: GuardReading, peers: readonly GuardReading[], copier: LockCopier): Promise<void> {
    const { members, guardMs } = this.store.membership;
    const { incarnation } = candidate.guardState;
    const progress = this.#progress.get(candidate.master);
    const due = progress?.incarnation === incarnation ? progress.skipped : null;
    // A forced release has reached a quorum, so fewer masters than a majority may all have missed it.
    if (due?.size === 0 || 1 + peers.length < majority(members.length)) return;

    const longLocks = withoutReplacedLocks(this.owner.locksLongerThan(guardMs));
    const locks = longLocks.filter(({ token }) => due?.has(token) ?? true);
    const skipped = new Set((await findByFate(locks, [candidate, ...peers], 1, hasEnded)).map(({ token }) => token));
    const { entryId } = this.store.copyScopeFor(candidate);
    for (const page of pagesOf(locks.filter(({ token }) => !skipped.has(token)))) {
      const held = page.filter(isUnreleased);
      for (const lock of held) if (!lock.isRunMarker) deleteAtRelease(candidate, lock);
      if (!(await copier.writeUnclaimed(candidate, entryId, held).catch(() => false))) return;
    }
    this.#progress.set(candidate.master, { incarnation, skipped });
  }
}

/**
 * A master in quarantine refuses a release, which becomes an orphan that is deleted after the admission. A job that
 * ends meanwhile does not live that long, and what it has written back would block its key for the rest of the TTL. So
 * the release also deletes that token at once, without an admission proof, and without a vote.
 */
function deleteAtRelease(candidate: GuardReading, { token, source }: LeasedLock): void {
  source.onceReleased(candidate.master, () => {
    const { kind } = candidate.master.state;
    // Any other master may yet run the release, which must find its token.
    const refusesRelease = kind === 'quarantined' || kind === 'recovering';
    if (!refusesRelease || !source.isReleasedEverywhere || source.keptUntilMs > performance.now()) return;
    candidate.runScript(DELETE_ORPHAN, source.keys, [token, '']).catch(() => {});
  });
}
