/**
 * The timers on which the rest of the library is built. Unlike a bare `setTimeout`, they cope with two hazards:
 *
 * - Fake timers, which an application's tests may install or remove at any moment (see `fakeTimers.ts`).
 * - Stalls, in which the process does not run because of a blocked event loop, garbage collection or suspension.
 *
 * The global timer functions are looked up at each use, because the simulation replaces them.
 */

import { runDetached } from './detached';
import { isImmediateReal, timerGeneration, wasDroppedByNodeTest } from './fakeTimers';
import { TimerOrigin } from './lostTimers';

/** The longest delay that `setTimeout` supports. Node fires a timer with a longer delay after 1 ms. */
export const MAX_TIMER_MS = 2_147_483_647;

interface TimerOptions {
  /** Whether the process may exit while the timer is pending. */
  readonly isBackground?: boolean;
}

const startTimeout = (onDue: () => void, ms: number): NodeJS.Timeout => setTimeout(onDue, ms);

/**
 * A `setTimeout` that can still be cleared after the timer functions have been replaced or restored. Its callback runs
 * outside the async context of whoever started it, because most timers serve many calls.
 */
export class Timer extends TimerOrigin {
  /** Only the `clearTimeout` that was installed when the timer started knows its handle. */
  readonly #clearTimeout = clearTimeout;
  readonly #handle: NodeJS.Timeout;

  /**
   * @param ms a delay above {@link MAX_TIMER_MS} is shortened to it. A very long lock is then renewed early, not in a
   *   loop
   */
  constructor(onDue: () => void, ms: number, { isBackground = false }: TimerOptions = {}) {
    super();
    // Record which timer functions are in use, so that a LostTimerDetector notices if they are removed.
    timerGeneration();
    this.#handle = runDetached(startTimeout, onDue, Math.min(ms, MAX_TIMER_MS));
    if (isBackground) this.keepAlive(false);
  }

  /** Sets whether the timer keeps the process alive. */
  keepAlive(isNeeded: boolean): void {
    // In a browser-like test environment such as jsdom, the handle is a number.
    if (typeof this.#handle !== 'object') return;
    if (isNeeded) this.#handle.ref();
    else this.#handle.unref();
  }

  clear(): void {
    if (wasDroppedByNodeTest(this.#handle, this.startedBy)) return;
    // Call it as a plain function: a browser's clearTimeout rejects any other `this`.
    const clear = this.#clearTimeout;
    clear(this.#handle);
  }
}

/**
 * One timer for many deadlines, such as the renewals of all leases. It fires once, at the earliest deadline, and its
 * owner then starts it again for those that remain. It does not keep the process alive.
 */
export class SharedTimer {
  #startedMs = -Infinity;
  /** The earliest deadline. Infinity means that there is none, and -Infinity that all of them count as due. */
  #dueMs = Infinity;
  #timer: Timer | null = null;

  /** @param onDue receives the time on the monotonic clock, or Infinity if all deadlines must be treated as due */
  constructor(private readonly onDue: (nowMs: number) => void) {}

  /** Makes the timer fire no later than `dueMs` on the monotonic clock. */
  start(dueMs: number, nowMs = performance.now()): void {
    const wasClockSetBack = nowMs < this.#startedMs;
    // Fast path: the pending timer fires early enough. A fake timer is always restarted, because a test may have
    // deleted it without a trace.
    if (!wasClockSetBack && dueMs >= this.#dueMs && this.#timer?.isNative === true) return;

    // A test that swaps the clock makes the earlier deadlines meaningless. Waiting for them could take forever.
    this.#dueMs = wasClockSetBack ? -Infinity : Math.min(this.#dueMs, dueMs);
    this.#startedMs = nowMs;
    this.#timer?.clear();
    this.#timer =
      this.#dueMs === Infinity ? null : new Timer(this.#fire, Math.max(0, this.#dueMs - nowMs), { isBackground: true });
  }

  /**
   * Makes the timer fire no later than `delayMs` after an earlier event. An event that appears to lie in the future,
   * because a test has replaced the clock, counts as happening now.
   */
  startAfter(eventMs: number, delayMs: number): void {
    this.start(Math.min(eventMs, performance.now()) + delayMs);
  }

  stop(): void {
    this.#timer?.clear();
    this.#timer = null;
    this.#dueMs = Infinity;
  }

  readonly #fire = (): void => {
    // A test may advance fake timers without faking the clock. The deadline has then been reached, whatever the clock
    // says.
    const nowMs = this.#dueMs === -Infinity ? Infinity : Math.max(performance.now(), this.#dueMs);
    this.#dueMs = Infinity;
    this.onDue(nowMs);
  };
}

/**
 * Starts a timer that lets pending I/O be processed before it fires. After a stall, Node runs overdue timers before it
 * reads the sockets, so a plain timer would report a timeout for a reply that has already arrived.
 *
 * @returns a function that cancels the timer
 */
export function stallSafeTimer(ms: number, onDue: () => void, options?: TimerOptions): () => void {
  let cancelAfterIo: (() => void) | null = null;
  const timer = new Timer(() => (cancelAfterIo = afterPendingIo(onDue)), ms, options);
  return () => {
    timer.clear();
    cancelAfterIo?.();
  };
}

/**
 * Calls back once the event loop has read the sockets. On Node.js, that takes one immediate. Bun runs a timer's
 * immediates before it polls, and Deno polls only in every 61st turn while it has other work.
 *
 * @returns a function that cancels the call
 */
export function afterPendingIo(callback: () => void): () => void {
  // Cancel with a flag. If fake timers were removed in the meantime, Node's clearImmediate would be given a fake
  // handle, which corrupts its count of immediates so that none ever runs again.
  let isCancelled = false;
  // Browser-like test environments have no setImmediate.
  const schedule: (run: () => void) => unknown = 'setImmediate' in globalThis ? setImmediate : setTimeout;
  const turnsPerPoll = 'Deno' in globalThis ? 64 : 'Bun' in globalThis ? 2 : 1;
  // Fake immediates read no socket, and a test would have to advance its clock for each of them.
  let turnsLeft = isImmediateReal() ? turnsPerPoll : 1;
  schedule(function onTurn() {
    if (isCancelled) return;
    if ((turnsLeft -= 1) > 0) schedule(onTurn);
    else callback();
  });
  return () => {
    isCancelled = true;
  };
}
