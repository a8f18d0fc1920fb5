import { WakeableTimer, type WakeReason } from '../../runtime/WakeableTimer';

/** A call whose wait ends at its signal, or at {@link CapacityQueue.recheck} if it was cancelled in another way. */
export interface Cancellable {
  readonly signal: AbortSignal | null;
  readonly isCancelled: boolean;
}

/** Callers that are waiting for capacity, in order of arrival. */
export class CapacityQueue {
  #isClosed = false;
  readonly #waiters = new Set<WakeableTimer>();
  /** Kept between calls, because a new iterator would have to skip all the deleted entries at the front of the Set. */
  readonly #cursor = this.#waiters.values();

  get isEmpty(): boolean {
    return this.#waiters.size === 0;
  }

  /**
   * @param deadlineMs on the monotonic clock
   * @param excludedMs a running total of time that does not count. The deadline moves by as much as it grows
   * @returns whether the caller may start its round. If so, it already counts against the limit, and must leave it
   *   afterwards.
   */
  async wait(deadlineMs = Infinity, call: Cancellable | null = null, excludedMs = (): number => 0): Promise<boolean> {
    const waiter = new WakeableTimer();
    let dueMs = Math.max(deadlineMs, performance.now());
    let countedMs = excludedMs();
    let reason = await this.#sleep(waiter, deadlineMs, call);
    while (reason === 'timeout') {
      const extraMs = excludedMs() - countedMs;
      if (dueMs + extraMs <= Math.max(dueMs, performance.now())) break;
      countedMs += extraMs;
      dueMs += extraMs;
      reason = await this.#sleep(waiter, dueMs, call);
    }
    if (reason === 'timeout') {
      // A timer that fires late reveals a stall, during which no round could end. Extend the wait by that much.
      const nowMs = performance.now();
      const stalledMs = nowMs - dueMs;
      reason = await this.#sleep(waiter, nowMs + stalledMs, call);
    }
    if (reason !== 'ready') this.#waiters.delete(waiter);
    return reason === 'ready';
  }

  /** `next` may have dropped the waiter since its last sleep, so each sleep adds it again. */
  async #sleep(waiter: WakeableTimer, untilMs: number, call: Cancellable | null): Promise<WakeReason> {
    if (this.#isClosed) return 'cancelled';
    this.#waiters.add(waiter);
    const reason = await waiter.sleep(untilMs, call?.signal ?? null);
    if (reason !== 'recheck') return reason;
    return call?.isCancelled === true ? 'cancelled' : this.#sleep(waiter, untilMs, call);
  }

  /** Lets each call find out whether a drain has cancelled it. The others, such as a holder's, keep their places. */
  recheck(): void {
    for (const waiter of this.#waiters) waiter.wake('recheck');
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
