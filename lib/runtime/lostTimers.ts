/**
 * Lets other folders notice a *lost timer*: one that has been started but will never fire, so that the work which waits
 * for it must be started again. This never happens in production. `fakeTimers.ts` says how it happens in an
 * application's tests.
 */

import {
  areTimersNative,
  isFromRemovedFakeTimers,
  isImmediateReal,
  isTimeoutFake,
  timerGeneration,
} from './fakeTimers';

export { wasDroppedByNodeTest } from './fakeTimers';

/** False under fake timers, where a wait that only a timer can end would hang the application's test. */
export const doTimersFire = (): boolean => !isTimeoutFake() && isImmediateReal();

/** Remembers which timer functions were installed when an operation began. */
export class TimerOrigin {
  protected readonly startedBy = setTimeout;

  /** Whether the timers that the operation started will never fire. */
  get isLost(): boolean {
    return isFromRemovedFakeTimers(this.startedBy);
  }

  /** Whether those timers are Node's own, and no test has replaced the timer functions at present. */
  get isNative(): boolean {
    return areTimersNative(this.startedBy);
  }
}

/**
 * Protects work that waits for timers which its owner cannot inspect, such as the reconnection timer of ioredis. No
 * timer could do the checking, since it might be lost too, so the owner calls {@link check} whenever it is used.
 */
export class LostTimerDetector {
  #generation = timerGeneration();

  /** @param restart resumes the work. It must be harmless if the timers were not lost after all. */
  constructor(private readonly restart: () => void) {}

  /** Calls `restart` if a timer may have been lost since the previous check. That never happens in production. */
  check(): void {
    const generation = timerGeneration();
    if (generation === this.#generation) return;
    this.#generation = generation;
    this.restart();
  }
}
