/**
 * The only code that knows whether timers are fake. Only this folder may import it; the others use `lostTimers.ts`.
 *
 * An application's tests may replace the global timer functions (Jest, Vitest, Sinon, node:test) while a lock is open,
 * and restore them later. A timer that was started under the replacement then never fires, so the work that depends on
 * it, such as a reconnection, would be stuck for the rest of the test run. Test frameworks do not announce a
 * replacement, so it is detected by comparing the global `setTimeout` with the one that was seen before.
 */

/** `setTimeout` as it was when the library was loaded. Its timers keep firing while a test has replaced the global. */
const nativeSetTimeout = setTimeout;

let lastSeenSetTimeout = setTimeout;
let generation = 0;

/**
 * Whether `setTimeout` is the one that was there when the library was loaded. It is false under fake timers that were
 * installed since, but also under the wrapper of a monitoring agent.
 */
export function isOriginalSetTimeout(): boolean {
  return setTimeout === nativeSetTimeout;
}

/**
 * Whether `setImmediate` exists and calls back by itself. Fake timers may have been installed before the library was
 * loaded, so a comparison with the function of that time would not tell. But the fakes of Jest, Vitest, Sinon and
 * node:test all have another name, or one of these properties.
 */
export function isImmediateReal(): boolean {
  const installed = globalThis.setImmediate as
    Partial<Record<'name' | 'clock' | 'mock' | 'restore', unknown>> | undefined;
  return installed?.name === 'setImmediate' && (installed.clock ?? installed.mock ?? installed.restore) === undefined;
}

/**
 * Whether `setTimeout` has the marks of a fake, whenever that was installed. It does not suspect the wrapper of a
 * monitoring agent. The fake of node:test is a bound private method.
 */
export function isTimeoutFake(): boolean {
  const installed = setTimeout as Partial<Record<'name' | 'clock' | 'mock', unknown>>;
  return (installed.clock ?? installed.mock) !== undefined || String(installed.name).startsWith('bound #');
}

/** Whether `startedBy` is Node's own `setTimeout`, and is still installed. */
export function areTimersNative(startedBy: typeof setTimeout): boolean {
  return startedBy === nativeSetTimeout && isOriginalSetTimeout();
}

/** Whether `startedBy` belongs to fake timers that have since been removed, so that its timers will never fire. */
export function isFromRemovedFakeTimers(startedBy: typeof setTimeout): boolean {
  return startedBy !== setTimeout && startedBy !== nativeSetTimeout;
}

const isFirstInMockQueue = (handle: unknown): boolean =>
  (handle as { readonly priorityQueuePosition?: number } | undefined)?.priorityQueuePosition === 1;

/**
 * Whether `mock.timers.reset()` of node:test has dropped this timer. A private field of its handle then still claims
 * the head of the mock's queue, so clearing it would remove a timer of the next test. A timer that is really at the
 * head makes way for an earlier one.
 */
export function wasDroppedByNodeTest(
  handle: unknown,
  startedBy: (run: () => void, ms: number) => NodeJS.Timeout,
): boolean {
  if (!isFirstInMockQueue(handle)) return false;
  const earlier = startedBy(() => {}, -Infinity);
  const wasDropped = isFirstInMockQueue(earlier) && isFirstInMockQueue(handle);
  earlier.close();
  return wasDropped;
}

/**
 * Counts how often the timer functions have been replaced or restored.
 *
 * A change is noticed only by a call to this function, so it is called whenever a timer starts. Otherwise a test could
 * install and remove fake timers between two checks, and a timer that was started in between would be lost unnoticed.
 */
export function timerGeneration(): number {
  if (lastSeenSetTimeout !== setTimeout) {
    lastSeenSetTimeout = setTimeout;
    generation += 1;
  }
  return generation;
}
