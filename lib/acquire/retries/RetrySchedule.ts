/** Chooses when the next retry of a call is due, within its `CallBudget`. `RetryBackoff` supplies the delays. */
import { BUSY_ALLOWANCE_MS } from './allowances';
import type { CallBudget } from './CallBudget';
import { RetryBackoff } from './RetryBackoff';

/** About how long a contended lock takes to pass from one waiter to the next, apart from the holder's work. */
const ROUND_TRIPS_PER_TURN = 3;

/** Retries are skipped for at most this long, because the waiters ahead may have stalled. */
const MAX_DELAY_BEFORE_TURN_MS = 1000;

/** What the call has learned from its last attempt. */
export interface RetryHints {
  /**
   * The number of waiters ahead in the masters' wait queues, or null if a release might not be reported to this call.
   */
  readonly position: number | null;
  /** Whether the lock has changed hands since the previous retry was scheduled. */
  readonly hasProgress: boolean;
  /** How long the attempt took, which is normally one round trip. */
  readonly attemptMs: number;
  /** Whether too few masters can vote. The end of the outage wakes the call, which then calls `resetBackoff`. */
  readonly isOutage: boolean;
}

export class RetrySchedule {
  #nextAttemptMs = 0;
  readonly #backoff: RetryBackoff;
  /**
   * How long the call expected to wait for its turn when the last retry was scheduled. 0 if it must not skip retries.
   */
  #untilTurnMs = 0;

  constructor(readonly budget: CallBudget) {
    this.#backoff = new RetryBackoff(budget.options);
  }

  /** When the scheduled retry is due, on the monotonic clock. */
  get nextAttemptMs(): number {
    return this.#nextAttemptMs;
  }

  /** An upper bound for the delay that follows the next attempt. */
  get maxDelayMs(): number {
    return Math.max(this.#backoff.maxNextDelayMs, this.#untilTurnMs);
  }

  /**
   * Sets {@link nextAttemptMs}.
   *
   * @returns false if the budget is used up
   */
  scheduleNext({ position, hasProgress, attemptMs, isOutage }: RetryHints): boolean {
    if (!this.budget.consumeDelay(hasProgress)) return false;

    // The attempt has told the masters this bound. They rely on it to decide whether to wake the call if the waiter
    // ahead stalls.
    const announcedMs = this.maxDelayMs;
    this.#untilTurnMs = this.#estimateWaitForTurn(position, attemptMs);
    this.#adjustBackoff(position, hasProgress);
    // Thousands of calls that retry during an outage would leave this process no time to reconnect.
    const waitsForEndOfOutage = isOutage && !this.budget.hasRetryLimit;
    const delayMs = waitsForEndOfOutage ? Infinity : this.#backoff.nextDelayMs();
    const spareMs = Math.min(this.#untilTurnMs, announcedMs) - delayMs;
    const skippedMs = hasProgress ? this.#skipRetries(spareMs, attemptMs) : 0;
    this.#nextAttemptMs = this.budget.retryTimeMs(performance.now() + delayMs + skippedMs);
    return true;
  }

  /** Brings the next retry forward to one base delay from now, because the call may have missed a notification. */
  resetBackoff(): void {
    this.#backoff.reset();
    this.#nextAttemptMs = this.budget.retryTimeMs(performance.now() + this.#backoff.nextDelayMs(), this.#nextAttemptMs);
  }

  /** Lets the retry that is due take as long as a real one, without sending it. Returns false for the last retries. */
  skipDueRetry(attemptMs: number): boolean {
    if (this.budget.isPastDeadline || this.budget.isPastOutageLimit || this.budget.skipRetries(1) === 0) return false;
    this.budget.onBacklog();
    const retryMs = Math.min(attemptMs, BUSY_ALLOWANCE_MS) + this.#backoff.nextDelayMs();
    // Without a real sleep, a call with no delay would spin, and the reply that ends the skipping would never be read.
    this.#nextAttemptMs = this.budget.retryTimeMs(performance.now() + Math.max(1, retryMs));
    return true;
  }

  #estimateWaitForTurn(position: number | null, attemptMs: number): number {
    // With the default wait, the calls in the local queue give up unless the retries keep showing that the lock changes
    // hands.
    if (position === null || this.budget.isDefaultWait) return 0;
    return Math.min((position + 1) * ROUND_TRIPS_PER_TURN * attemptMs, MAX_DELAY_BEFORE_TURN_MS);
  }

  /**
   * Skips the retries that would come before the call's turn in a wait queue that is moving. They would only slow the
   * queue down: hundreds of waiters use up the CPU time of their process, and a distant waiter is still busy with a
   * retry when it is notified. A skipped retry is counted and takes as long as a real one, so the call gives up at the
   * same time.
   *
   * @param spareMs the time between the next retry and the call's turn
   * @returns how much later the next retry is due
   */
  #skipRetries(spareMs: number, attemptMs: number): number {
    if (spareMs <= 0) return 0;
    const intervalMs = attemptMs + this.budget.options.retryTimeoutMs;
    return this.budget.skipRetries(Math.floor(spareMs / intervalMs)) * intervalMs;
  }

  /**
   * Only a call that will be notified backs off, and only if its retries are not counted, since longer delays would
   * change what `retries` means. While the lock is changing hands, the delay is capped by the call's position, so that
   * the waiters near the front soon notice a stalled one ahead of them.
   */
  #adjustBackoff(position: number | null, hasProgress: boolean): void {
    if (position === null || this.budget.hasRetryLimit) this.#backoff.reset();
    else if (hasProgress) this.#backoff.increase(Math.max(1, position));
    else this.#backoff.increase();
  }
}
