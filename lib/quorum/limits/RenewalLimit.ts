/**
 * The fraction of the concurrent rounds that renewals may use. Thousands of leases can be due at once, and after a
 * stall all are. Without this cap, every other round would have to wait for the last of them.
 */
const CAPACITY_FRACTION = 0.75;

/**
 * A lease with less validity than this is renewed whatever has failed before. The limit needs eight round trips to open
 * again, so on a distant or slow master it would otherwise lose the locks that it is meant to save.
 */
const URGENT_MS = 5_000;

/**
 * Limits how many automatic renewals this process has in flight.
 *
 * After an outage, the renewals of all processes are due at once, and would make each other time out until the locks
 * expire. So a renewal that fails is not replaced by another, and one that succeeds is replaced by two. Unlike the
 * limit on attempts, this one ignores slow replies, because locks must be renewed on a slow server too.
 */
export class RenewalLimit {
  #inFlight = 0;
  #limit = Infinity;

  /** @param roundCapacity returns the current limit on concurrent rounds */
  constructor(private readonly roundCapacity: () => number) {}

  /** @param remainingMs the validity that the lease has left */
  admits(remainingMs: number): boolean {
    if (this.#inFlight >= CAPACITY_FRACTION * this.roundCapacity()) return false;
    return this.#inFlight < this.#limit || remainingMs < URGENT_MS;
  }

  enter(): void {
    this.#inFlight += 1;
  }

  leave(): void {
    this.#inFlight -= 1;
  }

  onRenewed(): void {
    this.#limit += 1;
  }

  /** Call this before the renewal that has failed leaves. */
  onFailed(): void {
    this.#limit = Math.max(1, this.#inFlight - 1);
  }
}
