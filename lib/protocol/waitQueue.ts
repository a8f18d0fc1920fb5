/**
 * The client's side of the wait queues, and the call to `lua/leaveQueues.lua`.
 *
 * Each master keeps one queue for each contended lock, ordered by the start of each wait. An acquire that finds the
 * lock taken adds the caller to it. A release reserves the key for the first waiter, and notifies it by pub/sub. Queues
 * only make waiting fair and fast: mutual exclusion never depends on them, and a waiter that gets no message polls.
 *
 * A waiter id stands for all callers of one instance that want the same lock:
 *
 *     <instance id><queue prefix> <owner>
 *
 * The instance id selects the pub/sub channel. The queue prefix is that of the `LockKind`, or for a multi-key lock
 * a name for its set of keys. The owner is only there for inspection.
 */
import { type ScriptArgument, defineScript } from '../master/Script';
import { CHANNEL_PREFIX } from './constants';
import { LUA } from './scripts.generated';

/** What a caller that is willing to wait sends with each attempt. */
export interface QueueEntry {
  readonly waiterId: string;
  /** When the wait began, on the monotonic clock. */
  readonly startedMs: number;
  /** How long the entry stays valid on a master without another attempt. */
  readonly queueTtlMs: number;
  /**
   * For a multi-key lock: how long masters reserve the free keys while the caller waits for another key; 0 for never.
   */
  readonly reserveMs: number;
  /** For a multi-key lock: a holder that has outlasted such a reservation, and gets no second one; empty for none. */
  readonly slowHolderId: string;
  /**
   * For a semaphore: whether some master has reserved a permit for the caller. Other masters may have reserved the same
   * permit for another waiter, so that neither could reach a quorum. The caller may therefore take any reserved permit.
   */
  readonly takesAnyReservation?: boolean;
  /**
   * Whether this call has already yielded a free key to an earlier waiter. It yields only once, because that waiter may
   * be unable to reach a quorum.
   */
  readonly hasYielded?: boolean;
}

export const LEAVE_QUEUES = defineScript(LUA.leaveQueues);

export function encodeLeaveQueues(waiterId: string): readonly ScriptArgument[] {
  return [waiterId];
}

/**
 * How long a caller has waited so far, in ms with three decimals. Masters get a duration and not a start time, so the
 * order of a queue does not depend on the clocks of the clients.
 */
export function waitedMs(entry: QueueEntry): number {
  return Math.round((performance.now() - entry.startedMs) * 1000) / 1000;
}

/** The pub/sub channel on which the waiters of an instance are notified. */
export function channelName(instanceId: string): string {
  return CHANNEL_PREFIX + instanceId;
}
