/**
 * Counts work that has begun and not yet ended, so that somebody can wait until there is none. `close` waits like this
 * for rounds, waiters and adoptions. For example, a round is decided as soon as a quorum has voted, but the replies of
 * slower masters, and any rollback that they cause, come later. Closing before that would leave locks behind.
 */
export class InFlight {
  #count: number;
  /** Allocated on first use, because every lock has a counter and few are waited for. */
  #waiters: (() => void)[] | null = null;

  /** @param count how much work has begun already */
  constructor(count = 0) {
    this.#count = count;
  }

  get count(): number {
    return this.#count;
  }

  begin(): void {
    this.#count += 1;
  }

  end(): void {
    this.#count -= 1;
    if (this.#count > 0 || this.#waiters === null) return;
    for (const resolve of this.#waiters.splice(0)) resolve();
  }

  /** Counts `work` until it is fulfilled or rejected. Handling a rejection is left to the caller. */
  add(work: Promise<unknown>): void {
    this.begin();
    const end = (): void => this.end();
    work.then(end, end);
  }

  /** Resolves when nothing is in flight. Work that begins in the meantime is waited for too. */
  async waitUntilIdle(): Promise<void> {
    while (this.#count > 0) await new Promise<void>((resolve) => (this.#waiters ??= []).push(resolve));
  }
}
