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
 * asks with its heartbeats. It does so on a single master too, to which `Grace` writes back locks of any length.
 */
import { majority } from '../config/majority';
import type { Candidate } from '../master/Master';
import { checkLocks, type LockFate } from '../protocol/checkLocks';
import type { Incarnation } from '../protocol/guardRecord';
import { DELETE_ORPHAN } from '../protocol/release';
import type { AdmissionOwner, OwnLock } from './AdmissionOwner';
import type { AdmissionContext, GuardReading } from './guardReading';
import type { GuardStore } from './GuardStore';
import type { LockCopier } from './LockCopier';
import { blockingSetSize } from './membership';

/** How many locks one script checks or writes. A larger page would delay the master's other clients. */
const LOCKS_PER_PAGE = 150;

/** How many locks each heartbeat checks. A process with more of them checks them in turns. */
const LOCKS_PER_HEARTBEAT = 10 * LOCKS_PER_PAGE;

/** The same for a single master, whose provider may charge for each command. A check takes two for each lock. */
const LOCKS_PER_SINGLE_HEARTBEAT = 10;

/** Run markers have turns of their own, or a thousand of them would delay the check of a lease by minutes. */
const MARKERS_PER_HEARTBEAT = 4;

/** Goes through a changing list of locks, one part at a time. */
class Turns {
  #next = 0;

  take(locks: readonly OwnLock[], count: number): readonly OwnLock[] {
    const first = this.#next < locks.length ? this.#next : 0;
    this.#next = first + count;
    return locks.slice(first, this.#next);
  }
}

/** How far the write-back to one incarnation has come. */
interface Progress {
  readonly incarnation: Incarnation;
  /** The tokens that were left out, because their locks seemed to have ended. All others have been written. */
  readonly skipped: ReadonlySet<string>;
}

export class LongLocks {
  readonly #progress = new Map<Candidate, Progress>();
  readonly #leaseTurns = new Turns();
  readonly #markerTurns = new Turns();
  #isVerifying = false;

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

    const locks = this.owner.locksLongerThan(guardMs).filter(({ token }) => due?.has(token) ?? true);
    const skipped = new Set((await countMasters(locks, [candidate, ...peers], (fate) => fate === 'ended')).keys());
    const { entryId } = this.store.copyScopeFor(candidate);
    for (const page of pagesOf(locks.filter(({ token }) => !skipped.has(token)))) {
      const held = page.filter(({ source }) => !source.isReleased);
      for (const lock of held) deleteAtRelease(candidate, lock);
      if (!(await copier.writeUnclaimed(candidate, entryId, held).catch(() => false))) return;
    }
    this.#progress.set(candidate.master, { incarnation, skipped });
  }

  /** Verifies the leases of long locks that so many of these masters lack that they may be lost. A lost lease ends. */
  async verify(masters: readonly AdmissionContext[]): Promise<void> {
    // Verifications have a low priority, and must not pile up while they wait.
    if (this.#isVerifying) return;
    this.#isVerifying = true;
    const { members, guardMs } = this.store.membership;
    const isSingle = members.length === 1;
    const all = this.owner.locksLongerThan(isSingle ? 0 : guardMs);
    const leased = all.filter(({ isKeptMarker }) => !isKeptMarker);
    const markers = all.filter(({ isKeptMarker }) => isKeptMarker);
    const locks = [
      ...this.#leaseTurns.take(leased, isSingle ? LOCKS_PER_SINGLE_HEARTBEAT : LOCKS_PER_HEARTBEAT),
      ...this.#markerTurns.take(markers, MARKERS_PER_HEARTBEAT),
    ];

    const lacking = await countMasters(locks, masters, (fate) => fate !== 'held');
    const doubtful = locks.filter(({ token }) => (lacking.get(token) ?? 0) >= blockingSetSize(members.length));
    await Promise.all([...new Set(doubtful.map(({ lease }) => lease))].map((lease) => lease.verify()));
    this.#isVerifying = false;
  }
}

/**
 * A master in quarantine refuses a release, which becomes an orphan that is deleted after the admission. A job that
 * ends meanwhile does not live that long, and what it has written back would block its key for the rest of the TTL. So
 * the release also deletes that token at once, without an admission proof, and without a vote.
 */
function deleteAtRelease(candidate: GuardReading, { token, source }: OwnLock): void {
  source.onceReleased(candidate.master, () => {
    const { kind } = candidate.master.state;
    // Any other master may yet run the release, which must find its token.
    const refusesRelease = kind === 'quarantined' || kind === 'recovering';
    if (!refusesRelease || !source.isReleasedEverywhere || source.keptUntilMs > performance.now()) return;
    candidate.runScript(DELETE_ORPHAN, source.keys, [token, '']).catch(() => {});
  });
}

/** For each token, on how many masters the fate of one of its keys matches. A master that fails says nothing more. */
async function countMasters(
  locks: readonly OwnLock[],
  masters: readonly AdmissionContext[],
  matches: (fate: LockFate) => boolean,
): Promise<ReadonlyMap<string, number>> {
  const counts = new Map<string, number>();
  const ask = async ({ runScript }: AdmissionContext): Promise<void> => {
    const counted = new Set<string>();
    for (const page of pagesOf(locks)) {
      const fates = await checkLocks(runScript, page);
      for (const [index, { token }] of page.entries()) {
        if (!matches(fates[index] as LockFate) || counted.has(token)) continue;
        counted.add(token);
        counts.set(token, (counts.get(token) ?? 0) + 1);
      }
    }
  };
  await Promise.allSettled(masters.map(ask));
  return counts;
}

export function* pagesOf(locks: readonly OwnLock[]): Generator<readonly OwnLock[], void> {
  for (let first = 0; first < locks.length; first += LOCKS_PER_PAGE) yield locks.slice(first, first + LOCKS_PER_PAGE);
}
