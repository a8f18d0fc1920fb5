/**
 * Runs the nested `withLock` callbacks that re-enter the same lease one after the other.
 *
 * Suppose a holder calls `Promise.all([save(a), save(b)])`, and each `save` does a read-modify-write in a nested `withLock`.
 * Both calls re-enter the lock, but each is written to run alone. So every lease has a FIFO mutex, which a nested callback
 * must own while it runs.
 *
 * A nested callback can nest further. If `save` passes its own lease on, the inner call takes the mutex of that lease, and all
 * is well. If it passes the outer lease on, the inner call would wait for the mutex that `save` owns. Such a call is redirected
 * to the mutex of `save`'s lease, provided that the holder chain or the stack trace shows that `save` is its caller.
 *
 * These mutexes have the limits of any others. Siblings that nest two keys in opposite orders deadlock, and a nested lease from
 * `acquire`, which has no callback whose end could be awaited, takes no turn at all.
 */
import { lockTimeoutError } from '../acquire/lockTimeout';
import type { ContextLike } from '../contract/Context';
import { quoteKey } from '../contract/printable';
import type { Lease } from '../lease/Lease';
import type { HolderChain } from '../lease/LeasePolicy';
import { onLeaseEnd } from '../lease/leaseSignal';
import { withTimeout } from '../time/sleep';
import { findAwaiters } from '../time/stackTrace';
import { Timer } from '../time/Timer';
import { sectionsHolding } from './criticalSections';
import { FifoMutex } from './FifoMutex';
import { holderChainOf } from './holderChain';

/** The options of a nested call that limit how long it waits. */
export interface WaitOptions {
  readonly timeout?: number | null | undefined;
  readonly signal?: AbortSignal | null | undefined;
}

/** A nested call that is waiting for its turn. */
interface NestedCall extends WaitOptions {
  readonly context: ContextLike;
  readonly lease: Lease;
  readonly holder: HolderChain;
  readonly startedMs: number;
}

/** For each lease: the mutex on which the callbacks that re-enter it take turns. */
const mutexes = new WeakMap<Lease, FifoMutex>();

/** For the lease of each running nested callback: the leases whose mutexes it owns, itself or through its callers. */
const ownedByCallback = new WeakMap<Lease, readonly Lease[]>();

function mutexOf(lease: Lease): FifoMutex {
  const mutex = mutexes.get(lease) ?? new FifoMutex();
  mutexes.set(lease, mutex);
  return mutex;
}

/** The tails of those of the leases' mutexes that are not free. */
const busyTails = (leases: readonly Lease[]): readonly Promise<unknown>[] =>
  leases.flatMap((lease) => mutexes.get(lease)?.tail ?? []);

/**
 * Runs a `withLock` callback. If its lease is nested, it first waits for its turn.
 *
 * @throws LOCK_TIMEOUT, the reason of the signal, or the lease's error if the lease ends during that wait
 */
export function runSerialized<T>(
  context: ContextLike,
  lease: Lease,
  { timeout, signal }: WaitOptions,
  callback: () => T | Promise<T>,
): T | Promise<T> {
  const holder = holderChainOf(lease);
  // A lock of its own already excludes other callbacks, and the callbacks under a read lock do not exclude each other.
  if (holder === null || holder.parents.length === 0 || holder.kind.sharesKey) return callback();
  return runInTurn({ context, lease, holder, timeout, signal, startedMs: performance.now() }, callback);
}

async function runInTurn<T>(call: NestedCall, callback: () => T | Promise<T>): Promise<T> {
  const { lease, holder } = call;
  const callers = leasesInChain(holder.enclosing);
  // The targets are the leases whose mutexes this call has to own.
  let targets = redirectToCallers(holder.parents, callers);
  // The stack trace is expensive, so it is consulted only if the call would otherwise wait.
  if (busyTails(targets).length > 0) {
    targets = redirectToCallers(holder.parents, [...callers, ...(await findAwaitingCallbacks(callers))]);
  }
  const ownedByCallers = targets.flatMap((target) => ownedByCallback.get(target) ?? []);

  // A call that needs several mutexes takes them together, when all are free. If it queued for one while it waited for
  // another, it could deadlock with the owner of the second, which may still want the first.
  while (targets.length > 1 && busyTails(targets).length > 0) await waitForTurn(call, busyTails(targets));

  const predecessors = busyTails(targets);
  let leave: (after: unknown) => void = () => {};
  const hasLeft = Promise.all([...predecessors, new Promise((resolve) => (leave = resolve))]);
  for (const target of targets) mutexOf(target).join(hasLeft);
  try {
    if (predecessors.length > 0) await waitForTurn(call, predecessors);
    lease.signal.throwIfAborted();
    ownedByCallback.set(lease, [...targets, ...ownedByCallers]);
    return await callback();
  } finally {
    ownedByCallback.delete(lease);
    // The callback may have started nested callbacks without awaiting them. The next sibling has to wait for those too.
    leave(mutexes.get(lease)?.tail);
  }
}

function leasesInChain(chain: HolderChain | null): readonly Lease[] {
  const leases: Lease[] = [];
  for (let holder = chain; holder !== null; holder = holder.enclosing) {
    if (holder.lease !== null) leases.push(holder.lease);
  }
  return leases;
}

/** The leases of the running nested callbacks, on the same keys, that the stack trace shows to be awaiting this call. */
async function findAwaitingCallbacks(callers: readonly Lease[]): Promise<readonly Lease[]> {
  const sections = sectionsHolding(callers.flatMap(({ keys }) => keys));
  const awaiting = await findAwaiters(sections.filter(({ lease }) => ownedByCallback.has(lease)));
  return awaiting.map(({ candidate }) => candidate.lease);
}

/**
 * The leases whose mutexes a call has to take. Normally these are the leases that it re-enters. If one of the call's own
 * callers owns such a mutex, that caller's lease takes its place, and so on inwards.
 */
function redirectToCallers(parents: readonly Lease[], callers: readonly Lease[]): readonly Lease[] {
  const redirect = (target: Lease): Lease => {
    const owner = callers.find((caller) => ownedByCallback.get(caller)?.includes(target));
    return owner === undefined ? target : redirect(owner);
  };
  return [...new Set(parents.map(redirect))];
}

/** Waits until the predecessors have left or the lease has ended, within the call's timeout and signal. */
async function waitForTurn(call: NestedCall, predecessors: readonly Promise<unknown>[]): Promise<void> {
  const { context, lease, holder, startedMs, timeout = null, signal = null } = call;
  lease.signal.throwIfAborted();
  const leaseEnded = new Promise<void>((resolve) => onLeaseEnd(lease, resolve));
  const remainingOf = (limitMs: number): number => Math.max(0, startedMs + limitMs - performance.now());
  const retries = 0;
  const timeoutError = (): Error =>
    lockTimeoutError(
      { context, keys: lease.keys, timeoutMs: timeout },
      { masterVotes: [], attempts: 0 },
      startedMs,
      retries,
    );
  const isBackground = true;
  const warningTimer = new Timer(() => warnOfLongWait(call), remainingOf(holder.ttlMs), isBackground);
  try {
    const turn = Promise.race([Promise.all(predecessors), leaseEnded]);
    await withTimeout(turn, remainingOf(timeout ?? Infinity), signal, timeoutError);
  } finally {
    warningTimer.clear();
  }
}

/**
 * Libraries such as p-map and RxJS cut the stack trace, so a call that comes through them cannot be redirected, and waits for
 * its own caller. That cannot be told apart from a wait behind a slow sibling under `Promise.all`, which must succeed, so the
 * call is warned and not rejected.
 */
function warnOfLongWait({ context, lease, holder: { session, ttlMs } }: NestedCall): void {
  const message =
    `A nested withLock() for ${lease.keys.map(quoteKey).join(', ')} has waited ${ttlMs} ms for another nested callback ` +
    'to return. If that callback is its own caller, it will wait forever: pass the lease of the innermost withLock() ' +
    'as { within: lease }, not the lease of an outer one';
  session.masterSet.warnOnce(message, 'nested wait', context);
}
