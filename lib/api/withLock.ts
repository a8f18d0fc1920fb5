/**
 * The steps that all acquiring methods share: re-enter an enclosing lock if possible, check the request, look for a deadlock,
 * and run the acquire loop. Also the second half of `withLock`, which runs the callback and releases the lease.
 */
import { AcquireLoop } from '../acquire/AcquireLoop';
import type { AcquireRequest } from '../acquire/AcquireRequest';
import type { ContextLike } from '../contract/Context';
import { notOpenedError, lockLostError } from '../contract/errors';
import type { Lease } from '../lease/Lease';
import { notifyLeaseEnd } from '../lease/leaseSignal';
import { REVOKED } from '../lease/lossReasons';
import { EXCLUSIVE } from '../protocol/lockKinds';
import { runHolding } from '../observe/telemetry';
import { currentHolderChain } from '../reentrancy/asyncContext';
import { registerSection, unregisterSection } from '../reentrancy/criticalSections';
import { findConflictingSections, resolveSelfWait, type ReentryPolicy } from '../reentrancy/deadlockDetector';
import { isOnBehalfOfHolder } from '../reentrancy/drainPolicy';
import { reenter } from '../reentrancy/holderChain';
import { runSerialized } from '../reentrancy/nestedQueue';
import { checkRequest } from './acquireRequest';
import type { Lifecycle } from './Lifecycle';
import type { LeaseOptions } from './options';
import type { Session } from './Session';

/**
 * Acquires a lock, waiting for it as the request allows. Like the other steps here, it is not an async function, because every
 * layer of those would cost each call two promises. It may therefore throw synchronously.
 */
export function acquire(
  lifecycle: Lifecycle,
  reentryPolicy: ReentryPolicy,
  request: AcquireRequest,
): Lease | Promise<Lease> {
  request.signal?.throwIfAborted();
  const nested = reenterEnclosing(lifecycle, reentryPolicy, request);
  if (nested !== null) return nested;
  return withSession(lifecycle, request, (session) => {
    const wait = (): Promise<Lease> => new AcquireLoop(session, request, isOnBehalfOfHolder).acquire();
    const conflicts = findConflictingSections(session, request, reentryPolicy);
    if (conflicts.length === 0) return wait();
    return resolveSelfWait(session, request, reentryPolicy, conflicts).then((reentered) => reentered ?? wait());
  });
}

/**
 * Makes one attempt. It cannot deadlock, because it does not wait.
 *
 * @returns null if the lock is held
 */
export function tryAcquire(
  lifecycle: Lifecycle,
  reentryPolicy: ReentryPolicy,
  request: AcquireRequest,
): Lease | null | Promise<Lease | null> {
  const nested = reenterEnclosing(lifecycle, reentryPolicy, request);
  if (nested !== null) return nested;
  return withSession<Lease | null>(lifecycle, request, (session) => {
    // Only an exclusive lock can be refused without asking the masters. A local reader or permit holder may leave room for more.
    const isBusyLocally = request.kind === EXCLUSIVE && session.localQueues.isBusy(request.keys);
    return isBusyLocally ? null : new AcquireLoop(session, request, isOnBehalfOfHolder).tryAcquire();
  });
}

/** Checks the request against the session that may serve it, and continues with that session. */
function withSession<T>(
  lifecycle: Lifecycle,
  request: AcquireRequest,
  next: (session: Session) => T | Promise<T>,
): T | Promise<T> {
  const checkAndContinue = (session: Session): T | Promise<T> => {
    checkRequest(request, session.options);
    return next(session);
  };
  const { session } = lifecycle;
  return session === null ? drainingSessionFor(lifecycle, request).then(checkAndContinue) : checkAndContinue(session);
}

/** Re-enters the lease in `within`, or for a reentrant mutex the one in the async context. Null if neither covers the call. */
function reenterEnclosing(lifecycle: Lifecycle, reentryPolicy: ReentryPolicy, request: AcquireRequest): Lease | null {
  const session = lifecycle.openOrDrainingSession;
  const lease = reenter(session, request, request.leasePolicy.enclosing);
  return lease === null && reentryPolicy === 'reenter' ? reenter(session, request, currentHolderChain()) : lease;
}

/**
 * The session that `close` is draining, for a call that one of its holders needs in order to finish.
 *
 * @throws NOT_OPENED for any other call
 */
async function drainingSessionFor(lifecycle: Lifecycle, request: AcquireRequest): Promise<Session> {
  const session = lifecycle.openOrDrainingSession;
  if (session === null) throw notOpenedError(request.context);
  if (await isOnBehalfOfHolder(session, request)) return session;
  const hint = 'close() is draining it. To take a lock for work that is still running, pass { within: lease }';
  throw notOpenedError(request.context, hint);
}

/**
 * Runs the callback of `withLock`, and releases the lease however the callback ends.
 *
 * @param isFromLocker whether the call was made on a `Locker`, and not on the `RedisLock`
 * @param options the call's timeout and signal, which also limit the wait of a nested callback for its turn
 */
export function runWithLease<T, Held extends Lease>(
  context: ContextLike,
  lease: Held,
  isFromLocker: boolean,
  options: LeaseOptions,
  callback: (lease: Held) => T | Promise<T>,
): Promise<T> {
  const withLock = async (): Promise<T> => {
    let result: T | undefined;
    let failure: { readonly error: unknown } | null = null;
    try {
      result = await runSerialized(context, lease, options, () => runHolding(lease, () => callback(lease)));
    } catch (error) {
      failure = { error };
    }
    let lossError = failure === null ? lease.error : null;
    // Nested callbacks that are still running are told to stop first, while no other process can have the lock yet.
    notifyLeaseEnd(lease);
    try {
      // A lock that was deleted on the masters since the last renewal is noticed only by the release.
      if ((await lease.release()).kind === 'lost') lossError ??= lockLostError(context, lease.keys, REVOKED);
    } catch {
      // A failed release must not replace the callback's result or error. The lock then expires with its TTL.
    }
    unregisterSection(section);
    if (failure !== null) throw failure.error;
    if (lossError !== null) throw Object.assign(lossError, { result });
    return result as T;
  };
  const section = { lease, isFromLocker, run: withLock };
  registerSection(section);
  return withLock();
}
