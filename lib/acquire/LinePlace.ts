/**
 * One call's place in the `KeyLine` of each of its keys. The call claims all of them during its first attempt, and for
 * a short time while it holds them. After a refusal, it claims only those that it is queued for or has reserved.
 */
import type { FailedAttempt } from '../quorum/QuorumLock';
import { idleClockMs } from '../runtime/loadClocks';
import type { ShortLivedMap } from '../runtime/ShortLivedMap';
import { WakeableTimer } from '../runtime/WakeableTimer';
import { KeyLine, MAX_POLLERS } from './KeyLine';
import type { LocalWaiter } from './LocalQueue';
import { awaitedKeyIndex, holdersOfKeys, queuePosition } from './retryHints';

/** A holder's claim saves the next call a refusal. It is short, because a lock can end unnoticed, as with DEL. */
const HOLDER_CLAIM_MS = { list: 100, dropIn: 10 };

/** If so few of a line's calls want another key, a refusal of that key says little about the rest of the line. */
const MINOR_KEY_FRACTION = 0.25;

/** The calls that arrive in this first part of a call's wait belong to its burst, and may overtake it. */
const BURST_FRACTION = 0.1;
/** Overtaking ends after this much idle time, or at most twice that, so that no transfer waits for a whole burst. */
const OVERTAKING_MS = 100;

export class LinePlace {
  isWaiting = false;
  /** In the order in which the masters get the keys. Empty once the call has left. */
  lines: readonly KeyLine<LinePlace>[];
  /** The keys that a local call had released when this one started, and for which no other local call was asking. */
  #handedOver: KeyLine<LinePlace>[] = [];
  #overtakingEndMs: number | null = null;
  readonly #timer = new WakeableTimer();

  constructor(
    private readonly allLines: ShortLivedMap<string, KeyLine<LinePlace>>,
    private readonly names: readonly string[],
    readonly waiter: LocalWaiter,
    readonly arrivalMs: number,
    private readonly isDropIn: boolean,
  ) {
    waiter.place = this;
    this.lines = names.map((name) => {
      let line = allLines.get(name);
      // The calls that a test has abandoned under fake timers never end, and must not hold up those of the next test.
      if (line === undefined || line.isLost) allLines.set(name, (line = new KeyLine()));
      line.callCount += 1;
      return line;
    });
    if (!this.lines.some((line) => line.isCrowded || line.waiting.length > 0)) this.start();
    else this.isWaiting = !this.#tryStart();
    if (this.isWaiting) for (const line of this.lines) line.add(this);
  }

  get blocksOthers(): boolean {
    return this.lines.some(({ claims, waiting }) => waiting.length > 0 && claims.has(this));
  }

  /** The latest time at which none of the keys was known to stay with its holder, on the monotonic clock. */
  get lastProgressMs(): number {
    // A key that no call asks for may be free by now, so its last refusal counts only if a crowd wants the key.
    const observed = this.lines.filter(({ claims, isCrowded }) => claims.size > 0 || isCrowded);
    return observed.reduce((ms, line) => Math.min(ms, line.stuckSinceMs), performance.now());
  }

  /** Whether a crowd has just asked for a key that this call awaits, so that a poll would only add to a backlog. */
  get isPollRedundant(): boolean {
    const awaited = this.lines.filter(({ claims }) => this.isWaiting || claims.has(this));
    return awaited.some(({ isCrowded, clock }) => isCrowded && clock.hasJustAsked);
  }

  /** Ends the wait in line, and claims all keys for the first attempt. */
  start(): void {
    this.#setClaims(() => true);
    this.waiter.wake('ready');
  }

  /** Whether an attempt was refused only for keys that a crowd is asking for, so that the line can see them move. */
  isDueToCrowd(failure: FailedAttempt): boolean {
    return failure.kind === 'taken' && holdersOfKeys(failure).every((id, at) => id === '' || this.lines[at]?.isCrowded);
  }

  onFailed(failure: FailedAttempt, joinedQueue?: boolean, isReserving?: boolean, isSubscribed?: boolean): void {
    const { lines } = this;
    // A call that has tried out of turn stays in line if that is all that it has to wait for.
    if (this.isWaiting && this.isDueToCrowd(failure)) return;
    const index = awaitedKeyIndex(failure);
    const claimed = new Set(index === -1 ? [] : lines.slice(isReserving ? 0 : index, index + 1));
    // No call waits in line in an outage, in which each has to fail within its own limits, or without notifications.
    if (failure.kind !== 'taken' || (joinedQueue && !isSubscribed)) for (const line of lines) line.maxClaims = Infinity;
    else if (joinedQueue && queuePosition(failure) === null) for (const line of claimed) line.maxClaims = MAX_POLLERS;
    this.#keepClaims(claimed, holdersOfKeys(failure), lines[index]?.callCount ?? Infinity);
  }

  onAcquired(): void {
    for (const line of this.lines) line.onAcquired(this.waiter);
    this.#setClaimsAndStartOthers(({ hasRival }) => !hasRival);
    if (this.lines.every(({ waiting }) => waiting.length === 0)) return this.leave();
    this.#timer.start(this.isDropIn ? HOLDER_CLAIM_MS.dropIn : HOLDER_CLAIM_MS.list, null, () => this.leave());
    this.waiter.watchExpiry();
  }

  /** Calling it again does nothing. */
  leave(): void {
    for (const [i, line] of this.lines.entries()) if (--line.callCount === 0) this.allLines.delete(this.names[i] ?? '');
    this.#setClaimsAndStartOthers(() => false);
    this.lines = [];
    this.#handedOver = [];
    this.#timer.wake('cancelled');
  }

  #keepClaims(claimed: Set<KeyLine<LinePlace>>, holderIds: readonly string[], callsForAwaitedKey: number): void {
    for (const line of this.#handedOver.splice(0)) line.hasRival ||= claimed.has(line);
    for (const [at, line] of this.lines.entries()) {
      const sinceMs = Math.min(performance.now(), Math.max(line.stuckSinceMs, this.waiter.queue.lastProgressMs));
      line.stuckSinceMs = claimed.has(line) || holderIds[at] ? sinceMs : Infinity;
      // Many payments may each need a locked customer. If they found that out one at a time, the shop would be idle.
      const isGivenUp = line.claims.has(this) && !claimed.has(line);
      if (isGivenUp && callsForAwaitedKey <= MINOR_KEY_FRACTION * line.callCount) line.maxClaims += 1;
    }
    this.#setClaimsAndStartOthers((line) => claimed.has(line));
  }

  /** Ends the call's wait in line, changes its claims, and starts the calls that nothing blocks any longer. */
  #setClaimsAndStartOthers(isClaimed: (line: KeyLine<LinePlace>) => boolean): void {
    const mayHaveRoom = this.lines.filter((line) => line.maxClaims > 1 || (line.claims.has(this) && !isClaimed(line)));
    this.#setClaims(isClaimed);
    for (const line of mayHaveRoom) {
      for (let index = 0, next = line.waiting[0]; next && !line.blocks(next); next = line.waiting[index]) {
        if (!next.#tryStart()) index += 1;
      }
    }
  }

  #setClaims(isClaimed: (line: KeyLine<LinePlace>) => boolean): void {
    for (const line of this.lines) {
      if (this.isWaiting) line.waiting.splice(line.waiting.indexOf(this), 1);
      if (isClaimed(line)) line.claims.add(this);
      else line.claims.delete(this);
    }
    if (this.isWaiting) this.#timer.wake('cancelled');
    this.isWaiting = false;
  }

  #tryStart(): boolean {
    if (this.lines.some((line) => line.blocks(this))) return false;
    // The masters would refuse a key that a later call has. In a burst of transfers, such refusals double the CPU time.
    const burstEndMs = this.arrivalMs + BURST_FRACTION * (performance.now() - this.arrivalMs);
    const isOvertaken = this.lines.some((line) => line.isCrowded && line.blocks(this, burstEndMs));
    if (isOvertaken && idleClockMs() < (this.#overtakingEndMs ??= idleClockMs() + OVERTAKING_MS)) {
      // The later call may be waiting for a slow holder, and then no change of claims would start this one in time.
      this.#timer.wake('cancelled');
      this.#timer.start(OVERTAKING_MS, null, (reason) => reason === 'timeout' && this.#tryStart());
      return false;
    }
    this.start();
    const released = this.lines.filter(({ latestHolder }) => latestHolder?.hasLeft === true);
    this.#handedOver = released.filter(({ callCount, waiting }) => callCount === waiting.length + 1);
    return true;
  }
}
