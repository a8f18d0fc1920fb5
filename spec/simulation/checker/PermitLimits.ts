import type { HeldLease } from '../Client';

/** How long a waiter may take to acquire a permit that a holder with a higher number has passed to it. */
const HAND_OFF_MS = 1_000;

/**
 * Knows how many holders a semaphore may have while its number of permits is being lowered. The higher number applies
 * until its last lease has ended, and so have the leases that were granted up to then.
 */
export class PermitLimits {
  /** For each semaphore and each number of permits, when a lease with that number was last valid. */
  readonly #lastUsedMs = new Map<string, Map<number, number>>();
  /** The highest number that was in use when each lease was granted. */
  readonly #limits = new WeakMap<HeldLease, number>();

  /** Call it after every event with all valid permits. Returns null if no semaphore has too many holders. */
  describeExcess(permits: readonly HeldLease[], nowMs: number): string | null {
    for (const name of new Set(permits.map(nameOf))) {
      const limits = permits.filter((held) => nameOf(held) === name).map((held) => this.#observe(held, nowMs));
      const limit = Math.max(...limits);
      if (limits.length > limit) return `${limits.length} leases hold ${name}, which has ${limit} permits`;
    }
    return null;
  }

  /** Records that the lease's number is in use, and returns the limit that applies while the lease is valid. */
  #observe(held: HeldLease, nowMs: number): number {
    const lastUsedMs = this.#lastUsedMs.getOrInsertComputed(nameOf(held), () => new Map());
    lastUsedMs.set(Number(held.lockKind), nowMs);
    const inUse = [...lastUsedMs].filter(([, usedMs]) => nowMs - usedMs <= HAND_OFF_MS).map(([count]) => count);
    const limit = this.#limits.get(held) ?? Math.max(...inUse);
    this.#limits.set(held, limit);
    return limit;
  }
}

const nameOf = ({ requestedKeys: [name = ''] }: HeldLease): string => name;
