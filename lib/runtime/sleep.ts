/** Sleeping for a duration, and waiting for a promise with a timeout. Both are thin wrappers around `WakeableTimer`. */

import { WakeableTimer, type WakeReason } from './WakeableTimer';

/** Ends sleeps early, like a condition variable. Pass it to {@link sleep}. */
export class Notifier {
  /** The sleeps in progress. Only {@link sleep} changes this set. */
  readonly sleeping = new Set<WakeableTimer>();

  /** Ends all sleeps that are in progress. Later sleeps are not affected. */
  notifyAll(): void {
    for (const timer of this.sleeping) timer.wake('ready');
  }
}

/**
 * Resolves after `ms`, which may be Infinity.
 *
 * @param signal rejects the sleep with its reason. A sleep with a signal belongs to background work that runs until the
 *   lock is closed, so it does not keep the process alive.
 * @param notifier resolves the sleep early
 */
export function sleep(ms: number, signal?: AbortSignal, notifier?: Notifier): Promise<void> {
  signal?.throwIfAborted();
  return new Promise((resolve, reject) => {
    const timer = new WakeableTimer();
    const onWake = (reason: WakeReason): void => {
      notifier?.sleeping.delete(timer);
      if (reason === 'cancelled') reject(signal?.reason as Error);
      else resolve();
    };
    notifier?.sleeping.add(timer);
    timer.start(ms, signal ?? null, onWake, signal !== undefined);
  });
}

/**
 * Waits until `promise` is fulfilled or rejected, and returns whether that happened within `ms`, which may be Infinity.
 * To get the value or the error, await the promise itself. A late rejection is not reported as unhandled.
 *
 * @param signal rejects the wait with its reason
 */
export async function settlesWithin(
  promise: Promise<unknown>,
  ms: number,
  signal: AbortSignal | null = null,
): Promise<boolean> {
  const timer = new WakeableTimer();
  const onSettled = (): void => void timer.wake('ready');
  promise.then(onSettled, onSettled);
  const reason = await new Promise<WakeReason>((resolve) => timer.start(ms, signal, resolve));
  if (reason === 'cancelled') throw signal?.reason;
  return reason === 'ready';
}

/** Returns the result of the promise, unless the signal fires first. */
export async function untilAborted<T>(promise: Promise<T>, signal: AbortSignal | null): Promise<T> {
  await settlesWithin(promise, Infinity, signal);
  return await promise;
}

/**
 * Like {@link settlesWithin}, but returns the result of the operation, and throws if there is none in time. The
 * operation itself is not cancelled.
 *
 * @param timeoutError creates the error from a phrase such as `did not respond within 10000 ms`
 */
export async function withTimeout<T>(
  result: T | PromiseLike<T>,
  ms: number,
  signal: AbortSignal | null,
  timeoutError: (problem: string) => Error,
): Promise<T> {
  const promise = Promise.resolve(result);
  if (await settlesWithin(promise, ms, signal)) return await promise;
  throw timeoutError(`did not respond within ${ms} ms. Check that its source is reachable`);
}
