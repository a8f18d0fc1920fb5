/** Defers work until other work that is already pending in this process has been done. */

import { isImmediateReal } from './fakeTimers';

/** Calls back once all pending promise callbacks have run. */
export function atEndOfTick(callback: () => void): void {
  // A `nextTick` callback that is queued from a microtask runs after the microtask queue has drained.
  queueMicrotask(() => process.nextTick(callback));
}

/**
 * Calls back after the timers and I/O callbacks of this turn of the event loop. A fake `setImmediate` would wait for
 * the test to advance its clock, while the test waits for us, so the end of the tick takes its place.
 */
export function atEndOfTurn(callback: () => void): void {
  if (isImmediateReal()) setImmediate(callback);
  else atEndOfTick(callback);
}
