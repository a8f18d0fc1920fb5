/**
 * Handles a call that is about to wait for a lock that its own caller holds. Such a call would wait until its timeout, or
 * forever, because the caller cannot release the lock before the call returns.
 */
import type { AcquireRequest } from '../acquire/AcquireRequest';
import type { AcquireSession } from '../acquire/AcquireSession';
import { deadlockError } from '../contract/errors';
import { quoteKey } from '../contract/printable';
import type { Lease } from '../lease/Lease';
import { blocks } from '../protocol/lockKinds';
import { type CriticalSection, findAwaitingSections, sectionsHolding } from './criticalSections';
import { holderChainOf, reenter, sharesLockNamespace } from './holderChain';

/**
 * What a call does if its own caller holds the lock, and has not passed its lease as `within`.
 *
 * - `reenter`: a mutex or read-write lock with `reentrant: true` re-enters the lock, or throws DEADLOCK if it cannot.
 * - `throw`: any other mutex or read-write lock throws DEADLOCK.
 * - `wait`: the Pip.Services methods wait until their timeout, as the `ILock` contract requires. So does a semaphore.
 *
 * The first two apply only if the enclosing callback was started by a mutex or read-write lock too (a *lock object*,
 * see `isFromLocker`). `RedisLock.withLock` belongs to the Pip.Services methods, under which a held key makes every
 * other call wait, and existing programs rely on that.
 */
export type ReentryPolicy = 'reenter' | 'throw' | 'wait';

/**
 * The running sections that block this call, and for which it would matter if they were awaiting it. This is a cheap
 * filter, and usually finds none, so that the stack trace is rarely needed.
 */
export function findConflictingSections(
  session: AcquireSession,
  request: AcquireRequest,
  reentryPolicy: ReentryPolicy,
): readonly CriticalSection[] {
  const { keys, kind, timeoutMs } = request;
  const waitsForever = timeoutMs === Infinity || (timeoutMs === null && session.options.retries === -1);
  // A semaphore may get its permit from another holder, and a `wait` call with a limit simply times out.
  if (kind.permitCount !== null || (reentryPolicy === 'wait' && !waitsForever)) return [];
  return sectionsHolding(keys).filter(({ lease, isFromLocker }) => {
    const holder = holderChainOf(lease);
    // A reentrant call also looks for a lock object's section that has lost the lock, so that it does not acquire the
    // lock again.
    const isRelevant = lease.isValid() || (reentryPolicy === 'reenter' && isFromLocker && lease.wasLost);
    // Under a section of `RedisLock.withLock` the call always waits, so that section matters only for the warning.
    if (holder === null || !isRelevant || !(isFromLocker || waitsForever)) return false;
    return blocks(holder.kind, kind) && sharesLockNamespace(session, holder.session);
  });
}

/**
 * Checks whether one of the conflicting sections is awaiting this call, and applies the policy if so.
 *
 * @returns a nested lease if the call has re-entered the lock, or null if it should go on to wait
 * @throws DEADLOCK, or LOCK_LOST if the section that it would re-enter has lost its lock
 */
export async function resolveSelfWait(
  session: AcquireSession,
  request: AcquireRequest,
  reentryPolicy: ReentryPolicy,
  conflictingSections: readonly CriticalSection[],
): Promise<Lease | null> {
  const [caller] = await findAwaitingSections(conflictingSections);
  if (caller === undefined) return null;
  const { context, keys } = request;
  if (reentryPolicy !== 'wait' && caller.isFromLocker) {
    // A reentrant call gets here if the enclosing lease does not cover it, which ends in DEADLOCK. It also gets here if
    // the process's first reentrant mutex was created inside a callback that was already running, and so has no async
    // context.
    const lease = reentryPolicy === 'reenter' ? reenter(session, request, holderChainOf(caller.lease)) : null;
    if (lease !== null || isSingleAttemptOfOtherInstance(session, request, caller)) return lease;
    throw deadlockError(context, keys, caller.callSite);
  }
  const location = caller.callSite === null ? '' : ` at ${caller.callSite}`;
  const message =
    `This call will wait forever for ${keys.map(quoteKey).join(', ')}, because the enclosing withLock()${location} holds it ` +
    'and awaits this call. Pass { within: lease } to re-enter the lock, or set a timeout';
  session.observer.emit({ kind: 'warning', context, message });
  return null;
}

/**
 * A test uses a second `RedisLock` to stand in for another host, and calls it while the first one holds the lock. A call
 * that does not wait cannot deadlock, so it gets the result that the other host would get.
 */
function isSingleAttemptOfOtherInstance(
  session: AcquireSession,
  { timeoutMs }: AcquireRequest,
  caller: CriticalSection,
): boolean {
  const isSingleAttempt = timeoutMs === 0 || (timeoutMs === null && session.options.retries === 0);
  return isSingleAttempt && holderChainOf(caller.lease)?.session !== session;
}
