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
 * asks with each heartbeat.
 */
import { majority } from '../config/majority';
import type { Candidate } from '../master/Master';
import { checkLocks, type LockFate } from '../protocol/checkLocks';
import type { Incarnation } from '../protocol/guardRecord';
import type { AdmissionOwner, OwnLock } from './AdmissionOwner';
import type { GuardReading } from './guardReading';
import type { GuardStore } from './GuardStore';
import type { LockCopier } from './LockCopier';

/** How many locks one script checks or writes. A larger page would delay the master's other clients. */
const LOCKS_PER_PAGE = 150;

export class LongLocks {
  /** The incarnation of each master that has got all of our long locks. */
  readonly #restored = new Map<Candidate, Incarnation>();
  #isVerifying = false;

  constructor(
    private readonly store: GuardStore,
    private readonly owner: Pick<AdmissionOwner, 'locksLongerThan'>,
  ) {}

  /**
   * Writes the long locks to a master that is not admitted. Like any copy, this only adds tokens. A lease that ends
   * meanwhile leaves an orphan, which is deleted after the admission.
   *
   * It never rejects. The next call tries again after a failure, and also after a lock has seemed to have ended,
   * because a waiter's attempt looks like a new holder for a moment.
   *
   * @param peers the other masters that have just replied
   */
  async writeBack(candidate: GuardReading, peers: readonly GuardReading[], copier: LockCopier): Promise<void> {
    const { master, guardState } = candidate;
    const { members, guardMs } = this.store.membership;
    if (this.#restored.get(master) === guardState.incarnation) return;
    // A forced release has reached a quorum, so fewer masters than a majority may all have missed it.
    if (1 + peers.length < majority(members.length)) return;

    const locks = this.owner.locksLongerThan(guardMs);
    const ended = await findTokens(locks, [candidate, ...peers], (fate) => fate === 'ended');
    const { entryId } = this.store.copyScopeFor(candidate);
    for (const page of pagesOf(locks.filter(({ token }) => !ended.has(token)))) {
      if (!(await copier.writeUnclaimed(candidate, entryId, page).catch(() => false))) return;
    }
    if (ended.size === 0) this.#restored.set(master, guardState.incarnation);
  }

  /** Verifies the lease of each long lock that one of these masters lacks. A lease that a quorum has lost then ends. */
  async verify(masters: readonly GuardReading[]): Promise<void> {
    // Verifications have a low priority, and must not pile up while they wait.
    if (this.#isVerifying) return;
    this.#isVerifying = true;
    const locks = this.owner.locksLongerThan(this.store.membership.guardMs);
    const doubtful = await findTokens(locks, masters, (fate) => fate !== 'held');
    const leases = new Set(locks.filter(({ token }) => doubtful.has(token)).map(({ lease }) => lease));
    await Promise.all([...leases].map((lease) => lease.verify()));
    this.#isVerifying = false;
  }
}

/** The tokens of the locks whose fate matches on any of their keys and masters. A master that fails says nothing. */
async function findTokens(
  locks: readonly OwnLock[],
  masters: readonly GuardReading[],
  matches: (fate: LockFate) => boolean,
): Promise<ReadonlySet<string>> {
  const tokens = new Set<string>();
  const ask = async ({ runScript }: GuardReading): Promise<void> => {
    for (const page of pagesOf(locks)) {
      const fates = await checkLocks(runScript, page);
      for (const [index, { token }] of page.entries()) {
        if (matches(fates[index] as LockFate)) tokens.add(token);
      }
    }
  };
  await Promise.allSettled(masters.map(ask));
  return tokens;
}

function* pagesOf(locks: readonly OwnLock[]): Generator<readonly OwnLock[], void> {
  for (let first = 0; first < locks.length; first += LOCKS_PER_PAGE) yield locks.slice(first, first + LOCKS_PER_PAGE);
}
