/**
 * Finds out which of this process's locks have ended without its knowledge, while the masters can still tell.
 *
 * Suppose that an operator releases a lock that nothing renews, and the masters then lose their data. The holder would
 * write the lock back, which would block its key, and could cost the next holder its lock.
 */
import { checkLocks, type LockFate } from '../protocol/checkLocks';
import type { AdmissionContext } from './guardReading';
import { type LeasedLock, LOCKS_PER_PAGE, type OwnLock, pagesOf } from './ownLocks';

/** How many leased locks one check looks at. A process with more of them checks them in turns. */
const MAX_LEASED_LOCKS = 10 * LOCKS_PER_PAGE;

/** Run markers have turns of their own, or a thousand of them would delay the check of a lease by minutes. */
const MAX_RUN_MARKERS = 4;

/** Goes through a changing list of locks, one part at a time. */
class Turns {
  #next = 0;

  take(locks: readonly OwnLock[], count: number): readonly OwnLock[] {
    const first = this.#next < locks.length ? this.#next : 0;
    this.#next = first + count;
    return locks.slice(first, this.#next);
  }
}

export class LockChecks {
  readonly #leaseTurns = new Turns();
  readonly #markerTurns = new Turns();
  #isChecking = false;

  /**
   * Checks the locks whose turn it is. A lease that may be lost is verified, and ends if it is. A missing run marker
   * was deleted to let its job run again, and is forgotten.
   *
   * @param findMissing asks the masters, and never rejects
   * @param leasedCount how many leased locks to look at, if that is to be fewer than the limit
   */
  async check(
    locks: readonly OwnLock[],
    findMissing: (due: readonly OwnLock[]) => Promise<readonly OwnLock[]>,
    leasedCount = Infinity,
  ): Promise<void> {
    // Verifications have a low priority, and must not pile up while they wait.
    if (this.#isChecking) return;
    this.#isChecking = true;
    const leased = locks.filter(({ isRunMarker }) => !isRunMarker);
    const markers = locks.filter(({ isRunMarker }) => isRunMarker);
    const missing = await findMissing([
      ...this.#leaseTurns.take(leased, Math.min(leasedCount, MAX_LEASED_LOCKS)),
      ...this.#markerTurns.take(markers, MAX_RUN_MARKERS),
    ]);

    const leases = new Set<LeasedLock['lease']>();
    for (const lock of missing) {
      if (lock.isRunMarker) lock.forget();
      else leases.add(lock.lease);
    }
    await Promise.all([...leases].map((lease) => lease.verify()));
    this.#isChecking = false;
  }
}

/**
 * The locks of which at least `minCount` masters report a matching fate, for any of their keys. A master that fails
 * says nothing more.
 */
export async function findByFate(
  locks: readonly OwnLock[],
  masters: readonly AdmissionContext[],
  minCount: number,
  matches: (fate: LockFate, lock: OwnLock) => boolean,
): Promise<readonly OwnLock[]> {
  const counts = new Map<string, number>();
  const ask = async ({ runScript }: AdmissionContext): Promise<void> => {
    const counted = new Set<string>();
    for (const page of pagesOf(locks)) {
      const fates = await checkLocks(runScript, page);
      for (const [index, lock] of page.entries()) {
        if (!matches(fates[index] as LockFate, lock) || counted.has(lock.token)) continue;
        counted.add(lock.token);
        counts.set(lock.token, (counts.get(lock.token) ?? 0) + 1);
      }
    }
  };
  await Promise.allSettled(masters.map(ask));
  return locks.filter(({ token }) => (counts.get(token) ?? 0) >= minCount);
}
