/**
 * Timers that fire when a lease expires, even if the wall clock jumps or the host is suspended.
 *
 * One `setTimeout` per lease would not do. Timers follow the monotonic clock, which stops during a suspension, so a
 * lease can expire on the masters long before its timer is due. Leases that are far from expiry are therefore polled,
 * and get a precise timer only for their last second. This also saves restarting a timer at each renewal.
 */

import { isOriginalSetTimeout } from './fakeTimers';
import { ShortLivedMap } from './ShortLivedMap';
import { afterPendingIo, SharedTimer, Timer } from './Timer';

/** A lease gets a timer of its own when it has this much time left. */
const PRECISE_WITHIN_MS = 1000;

/** At most half of {@link PRECISE_WITHIN_MS}, so that a lease cannot expire between two polls, even if one is late. */
const POLL_INTERVAL_MS = 500;

/**
 * Reporting a loss costs more than a renewal. If thousands were reported in one turn of the event loop, the other
 * leases would expire meanwhile. A lease whose report is waiting already knows that it has expired, because it reads
 * the clock.
 */
const MAX_REPORTS_PER_TURN = 32;

/**
 * Polls the expiry timers of one session that are not yet close to expiry, and paces the reports of those that are due.
 */
export class ExpiryPoller {
  readonly #polled = new ShortLivedMap<ExpiryTimer, null>();
  readonly #timer = new SharedTimer(() => this.#poll());
  readonly #waitingReports: (() => void)[] = [];
  /** The number of reports since the last pause. At the limit, the next turn has been scheduled. */
  #reportCount = 0;

  add(timer: ExpiryTimer): void {
    this.#polled.set(timer, null);
    const nowMs = performance.now();
    this.#timer.start(nowMs + POLL_INTERVAL_MS, nowMs);
  }

  remove(timer: ExpiryTimer): void {
    this.#polled.delete(timer);
    if (this.#polled.size === 0) this.#timer.stop();
  }

  /** Calls back at once, or in a later turn of the event loop if many leases have just expired. */
  report(callback: () => void): void {
    // A test may remove its fake timers before they start the next turn, and all later reports would wait for it.
    // `doTimersFire` would miss a fake without the known marks, whereas a report without pacing is harmless.
    if (!isOriginalSetTimeout()) return callback();
    if (this.#reportCount === MAX_REPORTS_PER_TURN) return void this.#waitingReports.push(callback);
    this.#reportCount += 1;
    if (this.#reportCount === MAX_REPORTS_PER_TURN) afterPendingIo(() => this.#startTurn());
    callback();
  }

  #startTurn(): void {
    this.#reportCount = 0;
    while (this.#reportCount < MAX_REPORTS_PER_TURN) {
      const callback = this.#waitingReports.pop();
      if (callback === undefined) return;
      this.report(callback);
    }
  }

  #poll(): void {
    for (const timer of this.#polled.keys()) {
      if (timer.remaining() <= PRECISE_WITHIN_MS) timer.check();
    }
    if (this.#polled.size > 0) this.#timer.start(performance.now() + POLL_INTERVAL_MS);
  }
}

/** Calls back when one lease expires. It does not keep the process alive. */
export class ExpiryTimer {
  #preciseTimer: Timer | null = null;
  #isReportWaiting = false;

  /**
   * @param remaining returns the lease's remaining time, in ms
   * @param onExpired is called when no time remains: to the millisecond, within a second after a clock jump, or
   *   some turns of the event loop later if many leases expire at once
   */
  constructor(
    private readonly poller: ExpiryPoller,
    readonly remaining: () => number,
    private readonly onExpired: () => void,
  ) {}

  /** Starts the timer, or restarts it after the remaining time has changed. */
  start(): void {
    const remainingMs = this.remaining();
    if (remainingMs > PRECISE_WITHIN_MS) {
      // Fast path: after a renewal the lease is usually being polled already, and there is nothing to stop.
      if (this.#preciseTimer !== null) this.stop();
      this.poller.add(this);
    } else {
      this.stop();
      this.#preciseTimer = new Timer(() => this.check(), Math.ceil(remainingMs), { isBackground: true });
    }
  }

  stop(): void {
    this.poller.remove(this);
    this.#preciseTimer?.clear();
    this.#preciseTimer = null;
    this.#isReportWaiting = false;
  }

  /** Calls back if the lease has expired, and restarts the timer otherwise. */
  check(): void {
    if (this.remaining() > 0) return this.start();
    this.stop();
    this.#isReportWaiting = true;
    this.poller.report(() => {
      if (!this.#isReportWaiting) return;
      this.#isReportWaiting = false;
      this.onExpired();
    });
  }
}
