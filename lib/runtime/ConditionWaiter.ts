/** Waits for a condition, with a timeout that does not count the time for which this process was stalled. */

import { isOriginalSetTimeout } from './fakeTimers';
import { Notifier, sleep } from './sleep';

/** A wait is divided into steps of at most this length, so that a stall shows up as one very long step. */
const MAX_STEP_MS = 50;

/** A step that takes this many times as long as planned was a stall. A process that is merely busy is not that late. */
const STALL_FACTOR = 4;

export class ConditionWaiter {
  readonly #notifier = new Notifier();

  /** Makes all waits check their condition and their signal now. */
  wake(): void {
    this.#notifier.notifyAll();
  }

  /**
   * Returns whether `condition` became true within `timeoutMs`. A stall counts as a single step. Otherwise a blocked
   * event loop at startup would use up `connect_timeout` before the process had a chance to talk to the masters.
   *
   * @throws the reason of `signal`, at the next step or {@link wake} after it fires
   */
  async until(condition: () => boolean, timeoutMs: number, signal?: AbortSignal): Promise<boolean> {
    const stepMs = Math.min(MAX_STEP_MS, timeoutMs / 10);
    let remainingMs = timeoutMs;
    for (;;) {
      signal?.throwIfAborted();
      if (condition()) return true;
      if (remainingMs <= 0) return false;
      const startedMs = performance.now();
      await sleep(Math.min(remainingMs, stepMs), undefined, this.#notifier);
      const elapsedMs = performance.now() - startedMs;
      const wasStalled = elapsedMs >= STALL_FACTOR * stepMs;
      remainingMs -= wasStalled ? stepMs : elapsedMs;
    }
  }

  /**
   * Like {@link until}, for a wait that is useful but not necessary. It is skipped under fake timers, where its timeout
   * might never come. `doTimersFire` would miss a fake without the known marks, and the wait would then hang.
   */
  async untilBestEffort(condition: () => boolean, timeoutMs: number): Promise<void> {
    if (isOriginalSetTimeout()) await this.until(condition, timeoutMs);
  }
}
