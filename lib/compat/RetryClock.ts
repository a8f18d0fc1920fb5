/**
 * Counts the retries that the calls in a `CallLine` would have made by now. As in `redlock`, a retry takes a delay and
 * an attempt, so a stall of the server or of this process does not use them up. One timer serves all of the calls,
 * because a timer for each would again make the work grow with their number.
 */
import type { Health, RetryOptions } from '../api/addOns';
import { busyClockMs } from '../runtime/loadClocks';
import { WakeableTimer } from '../runtime/WakeableTimer';

/**
 * The time that each attempt may take on average before it costs the call a retry. `redlock` starts a delay only when
 * an attempt has ended, so without this, a call with little jitter would give up sooner than it does there.
 */
export const ATTEMPT_ALLOWANCE_MS = 100;

/**
 * The allowance grows up to this much while the process is busy. With `redlock`, each retry of a burst then waits for
 * those of all other calls, so a process with a CPU limit has longer to serve them.
 */
const MAX_BUSY_ALLOWANCE_MS = 300;

/**
 * This part of the jitter is added to each delay. Some calls of a burst would draw long delays, and be served after the
 * others have given up. With the mean delay for all of them, fewer would be served.
 */
const JITTER_FRACTION = 0.25;

export class RetryClock {
  readonly #timer = new WakeableTimer();
  #wholeRetries = 0;
  /** The number of whole retries at the line's latest grant. */
  #grantedAt = -Infinity;
  /** When the current retry began, on the monotonic clock, and how long it lasts. */
  #startedMs = 0;
  #lengthMs = 0;
  #startedBusyMs = Infinity;
  /** How long the line's attempts have taken during the current retry. */
  #attemptsMs = 0;
  /** Since when the line has waited for a reply, on the monotonic clock. Infinity between its attempts. */
  #unansweredSinceMs = Infinity;

  /** @param onRetry called at the end of each retry */
  constructor(
    private readonly schedule: RetryOptions,
    private readonly health: Health,
    private readonly onRetry: () => void,
  ) {}

  /** The retries so far, including the part of the current one that has passed. */
  get retries(): number {
    return this.#wholeRetries + Math.min(1, (performance.now() - this.#startedMs) / this.#lengthMs);
  }

  /** Whether a call of the line has got the lock during this retry or the previous one. */
  get isMoving(): boolean {
    return this.#wholeRetries - this.#grantedAt <= 1;
  }

  /** The least time that an attempt takes, which is a part of every retry. It is 0 before the first reply. */
  get roundTripMs(): number {
    const shortestMs = Math.min(...this.health.masters.map(({ connection }) => connection.roundTrips.minMs));
    return shortestMs === Infinity ? 0 : shortestMs;
  }

  start(): void {
    const { retryTimeoutMs, retryJitterMs } = this.schedule;
    const delayMs = Math.max(1, retryTimeoutMs + JITTER_FRACTION * retryJitterMs);
    const busyMs = Math.min(busyClockMs() - this.#startedBusyMs, MAX_BUSY_ALLOWANCE_MS);
    const attemptsMs = Math.min(this.#attemptsMs, Math.max(ATTEMPT_ALLOWANCE_MS, busyMs));
    this.#startedBusyMs = busyClockMs();
    this.#startedMs = performance.now();
    this.#lengthMs = delayMs + Math.max(attemptsMs, this.roundTripMs);
    this.#attemptsMs = 0;
    this.#timer.start(this.#lengthMs, null, (reason) => {
      if (reason !== 'timeout') return;
      const isStalled = this.#unansweredSinceMs <= this.#startedMs;
      if (!isStalled) this.#wholeRetries += 1;
      this.start();
      this.onRetry();
    });
  }

  stop(): void {
    this.#timer.wake('cancelled');
  }

  beforeAttempt(): void {
    this.#unansweredSinceMs = Math.min(this.#unansweredSinceMs, performance.now());
  }

  afterAttempt(isGranted: boolean): void {
    if (isGranted) this.#grantedAt = this.#wholeRetries;
    this.#attemptsMs += Math.max(0, performance.now() - this.#unansweredSinceMs);
    this.#unansweredSinceMs = Infinity;
  }
}
