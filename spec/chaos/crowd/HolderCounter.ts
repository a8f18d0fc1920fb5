/** Counts the holders of a shared lock. A reader or a permit weighs 1, and a writer weighs the full capacity. */
export class HolderCounter {
  /** The highest total weight that was held at one time. */
  peak = 0;
  #heldWeight = 0;
  #onFull: (() => void)[] = [];

  /**
   * @param capacity how many callers may hold the lock at once
   * @param remainingCallers how many callers will acquire the lock, once each
   */
  constructor(
    readonly capacity: number,
    private remainingCallers: number,
  ) {}

  /** A caller has acquired the lock. */
  enter(weight = 1): void {
    this.#heldWeight += weight;
    this.peak = Math.max(this.peak, this.#heldWeight);
    this.#notifyIfFull();
  }

  /** Resolves once the lock is at capacity, or every remaining caller holds it. */
  full(): Promise<void> {
    return new Promise((resolve) => {
      this.#onFull.push(resolve);
      this.#notifyIfFull();
    });
  }

  /** A caller is about to release the lock, or has given up. */
  leave(weight = 1): void {
    this.#heldWeight -= weight;
    this.remainingCallers -= 1;
    this.#notifyIfFull();
  }

  #notifyIfFull(): void {
    if (this.#heldWeight < Math.min(this.capacity, this.remainingCallers)) return;
    for (const resolve of this.#onFull.splice(0)) resolve();
  }
}
