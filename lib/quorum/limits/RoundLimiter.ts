/**
 * Limits how many rounds this process has in flight.
 *
 * Without a limit, a burst of thousands of calls would be written to the masters at once. The process would then need
 * longer than `node_timeout` just to read the replies, and would mistake its own backlog for unresponsive masters.
 *
 * This limit protects the process. The other two in this folder protect overloaded masters, and a round passes them
 * first: `AttemptThrottle` applies to attempts, and `RenewalLimit` to automatic renewals. Releases have no further
 * limit.
 */

import { InFlight } from '../../runtime/InFlight';
import { doTimersFire } from '../../runtime/lostTimers';
import { isOlderThan } from '../../runtime/Stopwatch';
import { afterPendingIo } from '../../runtime/Timer';
import { CapacityQueue } from './CapacityQueue';

/** Enough rounds to keep nearby masters busy, and few enough that all replies are read in good time. */
export const MAX_CONCURRENT_ROUNDS = 256;

/**
 * Above this round-trip time the capacity grows in proportion, so that distant masters serve as many rounds per second.
 * It is set high because a busy process measures its own delays as round-trip time, and must not start more rounds for
 * that reason.
 */
const NEARBY_ROUND_TRIP_MS = 50;

const CAPACITY_REFRESH_INTERVAL_MS = 100;

/** After this many rounds have overtaken the acquires, one gets a turn. Endless extensions would starve them. */
const MAX_OVERTAKING_ROUNDS = 256;

/** A counting semaphore with two queues. Callers try {@link tryEnter} first, and wait in a queue if that fails. */
export class RoundLimiter {
  readonly #inFlight = new InFlight();
  #capacity = 0;
  #capacityComputedMs = -Infinity;
  #overtakingRounds = 0;
  /**
   * For rounds on locks that are already held, which are served first: a delayed renewal could lose its lock, and other
   * clients are waiting for what a release frees. The wait needs no deadline, because every round ends in bounded time.
   */
  readonly priorityQueue = new CapacityQueue();
  readonly acquireQueue = new CapacityQueue();

  /**
   * @param baseCapacity the capacity for nearby masters
   * @param roundTripMs returns the shortest time that a round can currently take
   */
  constructor(
    private readonly baseCapacity: number,
    private readonly roundTripMs: () => number,
  ) {}

  /** How many rounds may be in flight at present. */
  get capacity(): number {
    if (isOlderThan(this.#capacityComputedMs, CAPACITY_REFRESH_INTERVAL_MS)) {
      this.#capacityComputedMs = performance.now();
      this.#capacity = Math.round(this.baseCapacity * Math.max(1, this.roundTripMs() / NEARBY_ROUND_TRIP_MS));
    }
    return this.#capacity;
  }

  /** The capacity never falls below its base, so most calls need not read the clock for it. */
  #isFull(): boolean {
    return this.#inFlight.count >= this.baseCapacity && this.#inFlight.count >= this.capacity;
  }

  /** Returns whether the caller may start a round now. If so, it must call {@link leave} afterwards. */
  tryEnter(): boolean {
    if (this.#isFull()) return false;
    this.#inFlight.begin();
    return true;
  }

  /** Ends a round, and passes the free capacity to waiting callers. */
  leave(): void {
    this.#inFlight.end();
    while (!this.#isFull() && this.#wakeNext()) this.#inFlight.begin();
  }

  #wakeNext(): boolean {
    if (this.#overtakingRounds < MAX_OVERTAKING_ROUNDS && this.priorityQueue.next()) {
      if (!this.acquireQueue.isEmpty) this.#overtakingRounds += 1;
      return true;
    }
    this.#overtakingRounds = 0;
    return this.acquireQueue.next() || this.priorityQueue.next();
  }

  /**
   * Like {@link leave}, for a caller that may not have sent anything. Thousands of waiting callers may be about to fail
   * in the same way. Waking one after another would keep the event loop from reading the replies to the rounds in
   * flight. Under a test's fake timers, the next turn may never come, so it is not waited for.
   */
  leaveUnused(): void {
    if ((this.priorityQueue.isEmpty && this.acquireQueue.isEmpty) || !doTimersFire()) this.leave();
    else afterPendingIo(() => this.leave());
  }

  /** Turns away the acquires that are waiting, and resolves when all other rounds, waiting or in flight, have ended. */
  async close(): Promise<void> {
    this.acquireQueue.close();
    await this.#inFlight.waitUntilIdle();
  }
}

/** Runs a round for a lock that is already held, as soon as there is capacity, and ahead of waiting acquires. */
export async function withRoundCapacity<T>(roundLimiter: RoundLimiter, runRound: () => Promise<T>): Promise<T> {
  if (!roundLimiter.tryEnter()) await roundLimiter.priorityQueue.wait();
  try {
    const result = await runRound();
    roundLimiter.leave();
    return result;
  } catch (error) {
    // If the lease ended during the wait, `runRound` throws without sending anything.
    roundLimiter.leaveUnused();
    throw error;
  }
}

/** Like {@link withRoundCapacity}, but the round waits in line with the acquires, until `close` turns those away. */
export async function withSpareCapacity<T>(roundLimiter: RoundLimiter, runRound: () => Promise<T>): Promise<T> {
  const hasEntered = roundLimiter.tryEnter() || (await roundLimiter.acquireQueue.wait());
  if (!hasEntered) return withRoundCapacity(roundLimiter, runRound);
  try {
    return await runRound();
  } finally {
    roundLimiter.leave();
  }
}
