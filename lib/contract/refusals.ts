/**
 * Records whether work had begun when an error was thrown. The code cannot tell, because a callback passes on the
 * errors of the locks inside it.
 */
import { sharedValue } from './copies';
import { type ErrorCode, isLockError, type LockError } from './ErrorCode';

/** False is final. Several calls can share an error, and it may leave the callback of only one of them. */
const refusals = sharedValue('refusals', () => new WeakMap<object, boolean>());

/**
 * Returns true if a call ended before its callback started, because the lock was busy, unavailable, closed or stopped.
 * The caller may then repeat the call. It is false once the error has left a callback, a job or a leader. That holds
 * for all calls that share one error, as the callers of a flight do. Under `acquire` and `acquireLock`, the library
 * sees no callback, so it does not know that work has begun.
 *
 * ### Example ###
 *
 * ```ts
 * catch (error) {
 *   response.statusCode = isRefusal(error) ? 503 : 500;
 * }
 * ```
 *
 * @param codes the codes to accept, or none for all. In a retry loop, pass `LOCK_TIMEOUT` and `NO_QUORUM`, because a
 *   closed or stopped lock refuses every call at once, and the loop would never end
 */
export function isRefusal<Code extends ErrorCode = ErrorCode>(
  error: unknown,
  ...codes: readonly Code[]
): error is LockError<Code> & { readonly result?: undefined } {
  // With a plain `LockError` in the predicate, TypeScript would conclude from false that the error is not one.
  return isLockError(error, ...codes) && refusals.get(error) === true;
}

/** Call this for the error of a call whose callback has not started. A mistake of the caller is no refusal. */
export function markAsRefusal<T>(error: T): T {
  if (isLockError(error, 'LOCK_TIMEOUT', 'NO_QUORUM', 'NOT_A_MASTER', 'CLOSED', 'NOT_OPENED', 'STOPPED'))
    refusals.getOrInsert(error, true);
  return error;
}

/**
 * Call this for an error that ends a callback under a lock. Part of the work may be done, but the status 409 or 503
 * would tell an HTTP client that nothing has happened, and it would send the request again.
 */
export function markAsPartlyDone(error: unknown): void {
  if (isLockError(error)) refusals.set(error, false);
  if (isLockError(error, 'LOCK_TIMEOUT', 'STOPPED')) Reflect.set(error, 'status', 500);
}
