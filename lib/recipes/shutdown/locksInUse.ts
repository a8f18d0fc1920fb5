/** Tells a shutdown which locks the process still holds or awaits. */
import { isOpening, statusOf, waitForCalls } from '../../api/addOns';
import type { Lock } from '../../api/Lock';
import { quoteKeys } from '../../contract/printable';
import { nextTurn } from '../../runtime/nextTurn';
import { sleep } from '../../runtime/sleep';

/** The end of the last lease wakes only one sleeper, and that has to be the drain, which anybody may start. */
const HOLDER_POLL_MS = 20;

/** As many keys as `quoteKeys` names without counting the rest. */
const SAMPLE_KEY_COUNT = 5;

/** A lease, or the calls that wait for the same keys. */
interface KeyUser {
  readonly keys: readonly string[];
}

/**
 * Resolves when no lock is held or awaited. Work that takes one lock after another has neither while it waits for the
 * reply to a release. So the locks must be unused both before such replies and after their callers have continued.
 *
 * @param hasOtherWork whether there is further work to wait for, which may still call one of these locks
 */
export async function waitUntilUnused(locks: ReadonlySet<Lock>, hasOtherWork: () => boolean): Promise<void> {
  const isIdle = (): boolean => !areInUse(locks) && !hasOtherWork();
  for (;;) {
    const wasIdle = isIdle();
    await Promise.all([...locks].map(waitForCalls));
    await (wasIdle ? nextTurn() : sleep(HOLDER_POLL_MS));
    if (wasIdle && isIdle()) return;
  }
}

/**
 * Returns a function that tells whether one of the locks has begun to open since this call, and is still opening. A
 * status does not count the call that waits for this. An earlier opening may be that of a probe during an outage.
 */
export function watchNewOpenings(locks: ReadonlySet<Lock>): () => boolean {
  const others = [...locks].filter((lock) => !isOpening(lock));
  return () => others.some(isOpening);
}

export function areInUse(locks: ReadonlySet<Lock>): boolean {
  return [...locks].map(statusOf).some(({ held, waiters }) => held + waiters > 0);
}

export function hasWaitingCalls(locks: ReadonlySet<Lock>): boolean {
  return [...locks].some((lock) => statusOf(lock).waiters > 0);
}

/** Returns a sentence such as `Locks held: "a", "b"; awaited: none`. */
export function describeLocksInUse(locks: ReadonlySet<Lock>): string {
  const statuses = [...locks].map(statusOf);
  const leases = statuses.flatMap((status) => status.leases);
  const waits = statuses.flatMap((status) => status.waits);
  const leaseCount = sumOf(statuses.map((status) => status.held));
  const callCount = sumOf(statuses.map((status) => status.waiters));
  const listedCallCount = sumOf(waits.map((wait) => wait.waiters));
  const held = leases.length < leaseCount ? listSomeKeys(leases, `${leaseCount} leases`) : listKeys(leases);
  const awaited = listedCallCount < callCount ? listSomeKeys(waits, `${callCount} calls`) : listKeys(waits);
  return `Locks held: ${held}; awaited: ${awaited}`;
}

function listKeys(users: readonly KeyUser[]): string {
  return users.length === 0 ? 'none' : quoteKeys(distinctKeysOf(users));
}

/** A status lists only its first leases and waits. Beyond those, it counts the leases and calls, but not their keys. */
function listSomeKeys(users: readonly KeyUser[], allUsers: string): string {
  return `${quoteKeys(distinctKeysOf(users).slice(0, SAMPLE_KEY_COUNT))}, among the keys of ${allUsers}`;
}

function distinctKeysOf(users: readonly KeyUser[]): readonly string[] {
  return [...new Set(users.flatMap((user) => user.keys))];
}

function sumOf(counts: readonly number[]): number {
  return counts.reduce((sum, count) => sum + count, 0);
}
