import { WakeableTimer } from '../../runtime/WakeableTimer';

/** Callers that are waiting for capacity, in order of arrival. */
export class CapacityQueue {
  #isClosed = false;
  readonly #waiters = new Set<WakeableTimer>();
  /** Kept between calls, because a new iterator would have to skip all the deleted entries at the front of the Set. */
  readonly #cursor = this.#waiters.values();

  get isClosed(): boolean {
    return this.#isClosed;
  }

  get isEmpty(): boolean {
    return this.#waiters.size === 0;
  }

  /**
   * @param deadlineMs on the monotonic clock
   * @param excludedMs a running total of time that does not count. The deadline moves by as much as it grows
   * @returns whether the caller may start its round. If so, it already counts against the limit, and must leave it
   *   afterwards.
   */
  async wait(deadlineMs = Infinity, signal: AbortSignal | null = null, excludedMs = (): number => 0): Promise<boolean> {
    if (this.#isClosed) return false;
    const waiter = new WakeableTimer();
    this.#waiters.add(waiter);
    let dueMs = Math.max(deadlineMs, performance.now());
    let countedMs = excludedMs();
    let reason = await waiter.sleep(deadlineMs, signal);
    while (reason === 'timeout' && !this.#isClosed) {
      const extraMs = excludedMs() - countedMs;
      if (dueMs + extraMs <= Math.max(dueMs, performance.now())) break;
      countedMs += extraMs;
      dueMs += extraMs;
      this.#waiters.add(waiter);
      reason = await waiter.sleep(dueMs, signal);
    }
    if (reason === 'timeout' && !this.#isClosed) {
      // A timer that fires late reveals a stall, during which no round could end. Extend the wait by that much. `next`
      // may have dropped the waiter between its two sleeps, so add it again.
      const nowMs = performance.now();
      const stalledMs = nowMs - dueMs;
      this.#waiters.add(waiter);
      reason = await waiter.sleep(nowMs + stalledMs, signal);
    }
    if (reason !== 'ready') this.#waiters.delete(waiter);
    return reason === 'ready';
  }

  /** Wakes the first caller that is still waiting, and returns whether there was one. */
  next(): boolean {
    while (this.#waiters.size > 0) {
      // Every entry that the cursor has passed is deleted, so it never reaches the end, after which it would see no
      // additions.
      const waiter = this.#cursor.next().value as WakeableTimer;
      this.#waiters.delete(waiter);
      if (waiter.wake('ready')) return true;
    }
    return false;
  }

  close(): void {
    this.#isClosed = true;
    for (const waiter of this.#waiters) waiter.wake('cancelled');
  }
}
