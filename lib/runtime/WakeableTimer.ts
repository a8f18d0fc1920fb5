/** The library's one implementation of sleeping. `sleep`, the timeouts and `ConditionWaiter` are built on it. */

import { onAbort } from './onAbort';
import { MAX_TIMER_MS, stallSafeTimer } from './Timer';

/** Why a sleep ended. */
export type WakeReason =
  /** The time was up. */
  | 'timeout'
  /** The awaited event happened. For example, a lock was released, or the caller reached the head of a queue. */
  | 'ready'
  /** The awaited event may have happened unnoticed. For example, a release notification may have been missed. */
  | 'recheck'
  /** The signal fired, or the owner of the timer was closed. */
  | 'cancelled';

/** Starts the timer of one sleep, and returns a function that cancels it. */
type StartTimer = (onDue: () => void) => () => void;

/** Node rounds times to whole milliseconds, so a real timer may fire up to this much too early. */
const TIMER_RESOLUTION_MS = 1;

/**
 * A sleep that ends when its time is up, its signal fires or {@link wake} is called, whichever comes first. An instance
 * can be reused, for one sleep at a time.
 */
export class WakeableTimer {
  /** Ends the current sleep. Null between sleeps. */
  #end: ((reason: WakeReason) => void) | null = null;

  /**
   * Sleeps until `deadlineMs` on the monotonic clock, and keeps the process alive meanwhile. It never times out before
   * the deadline, and does so immediately if the deadline has passed.
   */
  sleep(deadlineMs: number, signal: AbortSignal | null): Promise<WakeReason> {
    if (signal?.aborted === true) return Promise.resolve('cancelled');
    const nowMs = performance.now();
    if (deadlineMs <= nowMs) return Promise.resolve('timeout');
    return new Promise((resolve) => this.#begin((onDue) => deadlineTimer(nowMs, deadlineMs, onDue), signal, resolve));
  }

  /**
   * Sleeps for `ms`, and then calls `onWake`. Even a sleep of 0 ms lets pending I/O be processed first. A sleep of
   * Infinity starts no timer.
   *
   * @param isBackground whether the process may exit during the sleep
   */
  start(ms: number, signal: AbortSignal | null, onWake: (reason: WakeReason) => void, isBackground = false): void {
    if (signal?.aborted === true) return onWake('cancelled');
    this.#begin(ms === Infinity ? null : (onDue) => stallSafeTimer(ms, onDue, { isBackground }), signal, onWake);
  }

  /** Ends the current sleep, and returns whether there was one. A call between two sleeps is not remembered. */
  wake(reason: WakeReason): boolean {
    if (this.#end === null) return false;
    this.#end(reason);
    return true;
  }

  #begin(startTimer: StartTimer | null, signal: AbortSignal | null, onWake: (reason: WakeReason) => void): void {
    const removeListener = signal === null ? null : onAbort(signal, () => this.wake('cancelled'));
    const cancelTimer = startTimer?.(() => this.wake('timeout'));
    this.#end = (reason) => {
      this.#end = null;
      cancelTimer?.();
      removeListener?.();
      onWake(reason);
    };
  }
}

/**
 * Calls `onDue` at a deadline after `startedMs`. One timer does not always get there: it may fire early, or the
 * deadline may be more than {@link MAX_TIMER_MS} away.
 *
 * @returns a function that cancels the timer
 */
function deadlineTimer(startedMs: number, deadlineMs: number, onDue: () => void): () => void {
  let cancel: () => void;
  let scheduledMs = 0;

  function schedule(remainingMs: number): void {
    const delayMs = Math.min(Math.ceil(remainingMs), MAX_TIMER_MS);
    scheduledMs += delayMs;
    cancel = stallSafeTimer(delayMs, onTimer);
  }

  function onTimer(): void {
    const remainingMs = deadlineMs - performance.now();
    // A test may advance fake timers without faking the clock. Trust the timers then, or the sleep would never end.
    const isClockBehind = remainingMs >= TIMER_RESOLUTION_MS && startedMs + scheduledMs >= deadlineMs;
    if (remainingMs <= 0 || isClockBehind) onDue();
    else schedule(remainingMs);
  }

  schedule(deadlineMs - startedMs);
  return () => cancel();
}
