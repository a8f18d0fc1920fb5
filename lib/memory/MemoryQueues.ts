/**
 * The wait queues and pub/sub channels of a `memory://` master. Each method mirrors the function with the same name in
 * `lib/protocol/lua/lib`, where the reasons for the rules are explained.
 */
import {
  INSTANCE_ID_LENGTH,
  LONG_QUEUE_LENGTH,
  MAX_EARLIER_WAITERS,
  MAX_READERS,
  MAX_SKIPPED_WAITERS,
  READER_WAITER,
  RESERVED_PREFIX,
} from '../protocol/constants';
import { lockNameOf } from '../protocol/lockKinds';
import { channelName, waitsForPermit } from '../protocol/waitQueue';
import { isReservation, type MemoryKeys } from './MemoryKeys';

/** How far a reader looks for an earlier writer. The script reads batches of 4, 8, 16 and so on up to `MAX_READERS`. */
const MAX_WAITERS_SEARCHED_FOR_WRITER = 1_020;

/** A waiter as the arguments of a script describe it. */
export interface WaitingCaller {
  readonly waiterId: string;
  /** When the wait began, on the monotonic clock. */
  readonly startedMs: number;
  readonly queueTtlMs: number;
}

/** A waiter for several keys. */
export interface WaitingList extends WaitingCaller {
  /** When it first joined a wait queue, on the monotonic clock. */
  readonly joinedMs: number;
  readonly reserveMs: number;
  readonly slowHolderId: string;
}

export interface EarlierWriter {
  readonly waiterId: string;
  /** For how much longer it counts as alive without another attempt. */
  readonly aliveMs: number;
}

/** A waiter in a queue. Its times are on the monotonic clock. */
interface QueuedWaiter {
  readonly waiterId: string;
  readonly startedMs: number;
  readonly keepaliveExpiryMs: number;
}

export class MemoryQueues {
  /** The receiver of the messages on each channel. */
  readonly subscribers = new Map<string, (message: string) => void>();
  /** The waiters by lock name and waiter id. */
  readonly #queues = new Map<string, Map<string, QueuedWaiter>>();
  /** The ages of the lists, by {@link keepaliveName}. Like a keepalive, an age outlasts its queue entry. */
  readonly #lists = new Map<string, WaitingList>();

  /** @param reservationMs how long a free key is reserved for the next waiter */
  constructor(
    private readonly keys: MemoryKeys,
    private readonly reservationMs: number,
  ) {}

  /** The waiters in the queue of a lock, by the start of the wait, and then in their order of arrival. */
  waitersOf(lockName: string): readonly QueuedWaiter[] {
    const waiters = [...(this.#queues.get(lockName)?.values() ?? [])];
    // Redis breaks ties by id, which is random. Here ties are common, because a test may stop the clock.
    return waiters.sort((left, right) => left.startedMs - right.startedMs);
  }

  /** Adds a waiter or refreshes its entry. Returns the number of waiters ahead of it, or -1 if it must poll. */
  enqueue(key: string, { waiterId, startedMs, queueTtlMs }: WaitingCaller): number {
    const lockName = lockNameOf(key);
    const queue = this.#queues.getOrInsertComputed(lockName, () => new Map());
    queue.set(waiterId, { waiterId, startedMs, keepaliveExpiryMs: performance.now() + queueTtlMs });
    this.#lists.delete(keepaliveName(key, waiterId));

    const waiterIds = this.waitersOf(lockName).map((waiter) => waiter.waiterId);
    const position = waiterIds.indexOf(waiterId);
    const predecessor = waiterIds[position - 1] ?? '';
    if (position >= LONG_QUEUE_LENGTH && !this.#isSubscribed(predecessor)) queue.delete(predecessor);
    return this.#isSubscribed(waiterId) ? position : -1;
  }

  recordListAge(key: string, list: WaitingList): void {
    this.#lists.set(keepaliveName(key, list.waiterId), list);
  }

  /**
   * Whether the key is reserved for a younger list that has to give way, as in `mayTake.lua`.
   *
   * @param hasReservation whether another of the caller's keys is reserved for the caller
   */
  mayTake(key: string, caller: WaitingList, hasReservation: boolean): boolean {
    const reservation = this.keys.holdersOf(key).find(isReservation);
    const rival = reservation && this.#lists.get(keepaliveName(key, reservation.token.slice(RESERVED_PREFIX.length)));
    if (rival === undefined || rival.joinedMs <= caller.joinedMs) return false;
    if (!this.#isSubscribed(caller.waiterId)) return false;
    return hasReservation || channelOf(rival.waiterId) !== channelOf(caller.waiterId);
  }

  /** @param reservedKey the awaited key, if it is reserved for another waiter */
  isBehindTwoWaiters(keys: readonly string[], reservedKey: string | null, caller: WaitingCaller): boolean {
    return keys.some((key) => this.#countWaitersAhead(key, caller) + (key === reservedKey ? 1 : 0) >= 2);
  }

  #countWaitersAhead(key: string, caller: WaitingCaller): number {
    let aheadCount = 0;
    for (const { waiterId, startedMs } of this.waitersOf(key).slice(0, MAX_EARLIER_WAITERS)) {
      if (waiterId === caller.waiterId || startedMs >= caller.startedMs) break;
      if (!waitsForPermit(waiterId) && this.#isSubscribed(waiterId)) aheadCount += 1;
    }
    return aheadCount;
  }

  dequeue(key: string, waiterId: string): void {
    this.#removeEntry(key, waiterId);
    this.#lists.delete(keepaliveName(key, waiterId));
  }

  #removeEntry(key: string, waiterId: string): void {
    const queue = this.#queues.get(lockNameOf(key));
    queue?.delete(waiterId);
    if (queue?.size === 0) this.#queues.delete(lockNameOf(key));
  }

  /** Deletes the key if it is reserved for this waiter. Returns whether the key is free afterwards. */
  cancelReservation(key: string, waiterId: string): boolean {
    this.keys.remove(key, [RESERVED_PREFIX + waiterId]);
    return this.keys.isFree(key);
  }

  /** Reserves a free key for the first waiter that is still subscribed, and notifies it. */
  reserveForNextWaiter(key: string): void {
    for (const { waiterId } of this.waitersOf(lockNameOf(key)).slice(0, MAX_SKIPPED_WAITERS)) {
      this.#removeEntry(key, waiterId);
      if (!this.#isSubscribed(waiterId)) continue;
      this.notify(waiterId, key);
      this.keys.set(key, RESERVED_PREFIX + waiterId, this.reservationMs);
      return;
    }
  }

  /** If a live waiter has waited longer than the caller, reserves the free key for it and returns true. */
  yieldToEarlierWaiter(key: string, caller: WaitingCaller, isPermit: boolean): boolean {
    const nowMs = performance.now();
    const head = this.waitersOf(lockNameOf(key)).slice(0, MAX_EARLIER_WAITERS);
    for (const [position, { waiterId, startedMs, keepaliveExpiryMs }] of head.entries()) {
      if (waiterId === caller.waiterId || startedMs > caller.startedMs) return false;
      if (waitsForPermit(waiterId) !== isPermit) return false;
      if (!this.#isSubscribed(waiterId) || keepaliveExpiryMs <= nowMs) continue;
      for (const unresponsive of head.slice(0, position)) this.dequeue(key, unresponsive.waiterId);
      this.reserveForNextWaiter(key);
      return true;
    }
    return false;
  }

  /** The first live writer ahead of a reader. */
  findEarlierWriter(key: string, readerId: string | undefined): EarlierWriter | null {
    const head = this.waitersOf(lockNameOf(key)).slice(0, MAX_WAITERS_SEARCHED_FOR_WRITER);
    for (const { waiterId, keepaliveExpiryMs } of head) {
      if (waiterId === readerId) return null;
      const aliveMs = isWriterWaiter(waiterId) ? Math.ceil(keepaliveExpiryMs - performance.now()) : 0;
      if (aliveMs > 0) return { waiterId, aliveMs };
    }
    return null;
  }

  /** Notifies the readers ahead of the first writer that they can share the key now. */
  notifyWaitingReaders(key: string): void {
    for (const { waiterId } of this.waitersOf(lockNameOf(key)).slice(0, MAX_READERS + 1)) {
      if (isWriterWaiter(waiterId)) return;
      if (isReaderWaiter(waiterId)) this.notify(waiterId, key);
    }
  }

  notify(waiterId: string, key: string): void {
    const subscriber = this.subscribers.get(channelOf(waiterId));
    // Deliver the message after the script has returned, so that no subscriber runs in the middle of a script.
    void Promise.resolve().then(() => subscriber?.(`${waiterId.slice(INSTANCE_ID_LENGTH)}:${key}`));
  }

  #isSubscribed(waiterId: string): boolean {
    return this.subscribers.has(channelOf(waiterId));
  }
}

function keepaliveName(key: string, waiterId: string): string {
  return `${lockNameOf(key)} ${waiterId}`;
}

function channelOf(waiterId: string): string {
  return channelName(waiterId.slice(0, INSTANCE_ID_LENGTH));
}

export function isReaderWaiter(waiterId: string): boolean {
  return waiterId.charAt(INSTANCE_ID_LENGTH) === READER_WAITER;
}

function isWriterWaiter(waiterId: string): boolean {
  return !isReaderWaiter(waiterId) && !waitsForPermit(waiterId);
}
