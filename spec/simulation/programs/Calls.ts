/**
 * Judges the outcome of each call for a lock in one generated program. The masters are healthy, so a call must succeed
 * unless the program has given it a cause to fail. Otherwise, a library that refused every call would pass.
 */
import { isLockError } from '../../../lib';
import type { Holder, Holders } from './Holders';
import { CONTENDED_KEY, type Hold, keysOf } from './lockPrograms';
import { ROUND_TRIP_MS, type World } from './World';

/** For this long after a call or a block, its releases may still be on their way. */
const SETTLING_MS = 5 * ROUND_TRIP_MS;

export interface Call {
  readonly hold: Hold;
  /** The holder in whose callback or listener the call was made, if that holder was given a lease. */
  readonly enclosing: Holder | undefined;
  readonly startedMs: number;
  /** Infinity while the call is pending. */
  endedMs: number;
  /** Whether the lock was closed when the call began, or has been since. */
  hasMetClose: boolean;
  /** When a `close` stops waiting for this call's release. */
  releaseByMs: number;
  /** Set when the call's body starts. */
  holder?: Holder;
}

export class Calls {
  /** The keys that `keepFor`, a hand-over or a holder who outlasts `close` may leave on the masters. */
  readonly leftKeys = new Set<string>();
  readonly #calls: Call[] = [];
  #blockedUntilMs = -Infinity;
  /** When the latest `close` stops waiting for releases. */
  #releaseByMs = Infinity;

  constructor(
    private readonly world: World,
    private readonly holders: Holders,
  ) {}

  begin(hold: Hold, enclosing: Holder | undefined, isClosed: boolean): Call {
    const times = {
      startedMs: this.world.nowMs,
      endedMs: Infinity,
      releaseByMs: isClosed ? this.#releaseByMs : Infinity,
    };
    const call = { hold, enclosing, ...times, hasMetClose: isClosed };
    this.#calls.push(call);
    return call;
  }

  recordClose(): void {
    for (const call of this.#calls) call.hasMetClose = true;
  }

  /** A `close` has begun that waits this long for the holders. */
  recordTimeToRelease(ms: number): void {
    // The process's clock may run slightly faster than the true time.
    this.#releaseByMs = this.world.nowMs + 0.99 * ms - 1;
    for (const call of this.#calls) call.releaseByMs = Math.min(call.releaseByMs, this.#releaseByMs);
  }

  recordEndOfWork({ hold, releaseByMs }: Call): void {
    // A block that begins now can still delay the release.
    if (Math.max(this.world.nowMs, this.#blockedUntilMs) < releaseByMs) return;
    for (const key of keysOf(hold)) this.leftKeys.add(key);
  }

  recordBlock(ms: number): void {
    this.#blockedUntilMs = Math.max(this.#blockedUntilMs, this.world.nowMs + ms);
  }

  mayThrow(call: Call, error: unknown): boolean {
    const isWaiting = call.holder === undefined;
    if (isLockError(error, 'NOT_OPENED')) return call.hasMetClose && !this.#isServedByDrain(call);
    if (isLockError(error, 'CLOSED')) return call.hasMetClose;
    if (isLockError(error, 'LOCK_TIMEOUT')) return isWaiting && this.#mayBeRefused(call);
    if (isLockError(error, 'DEADLOCK')) return isWaiting && this.#competitorsOf(call).length > 0 && !mustReenter(call);
    if (isLockError(error, 'LOCK_LOST')) return this.#wasBlocked(call) || this.#mayReportLoss(call);
    // A grant that a blocked process reads after its TTL counts as no vote.
    return isLockError(error, 'NO_QUORUM') && this.#wasBlocked(call);
  }

  /** Whether the call may return without having run its body. */
  maySkipBody(call: Call): boolean {
    switch (call.hold.call) {
      case 'oncePer':
        return this.#mayBeRefused(call) || this.#othersOnKeysOf(call).some(({ hold }) => hold.call === 'oncePer');
      case 'campaign':
        return this.#mayBeRefused(call) || call.hasMetClose;
      case 'tryAcquire':
      case 'singleFlight':
        return this.#mayBeRefused(call);
      case 'withLock':
      case 'acquire':
      case 'acquireLock':
        return false;
    }
  }

  /** Whether the call's lock may end before its holder gives it up. */
  mayLoseLock(call: Call, { isRenewed, isNested }: Holder): boolean {
    return !isRenewed || isNested || call.hasMetClose || this.#wasBlocked(call);
  }

  /** A holder gets further locks for as long as `close` waits for it. Its lease may stay valid for longer. */
  #isServedByDrain(call: Call): boolean {
    return passedHolderOf(call)?.isHeld() === true && this.world.nowMs < call.releaseByMs;
  }

  #mayReportLoss(call: Call): boolean {
    const { holder, hold } = call;
    if (holder !== undefined) return !this.holders.hasKeptItsLock(holder) || this.mayLoseLock(call, holder);
    // Without a lock of its own, a call can report the loss of a lock that it re-enters, or of a flight that it joins.
    const isDependent = hold.nesting !== 'none' || hold.call === 'singleFlight';
    return isDependent && this.#othersOnKeysOf(call).some((other) => other.holder?.isHeld() === false);
  }

  #mayBeRefused(call: Call): boolean {
    const keys = keysOf(call.hold);
    // The rival holds its lock so briefly that any call that waits gets its turn.
    const isSingleAttempt = call.hold.options.timeout === 0 || ['tryAcquire', 'oncePer'].includes(call.hold.call);
    const hasMetRival = keys.includes(CONTENDED_KEY) && this.holders.rivalLeftMs + SETTLING_MS >= call.startedMs;
    return (
      (isSingleAttempt && hasMetRival) ||
      this.#competitorsOf(call).length > 0 ||
      keys.some((key) => this.leftKeys.has(key)) ||
      this.#wasBlocked(call)
    );
  }

  #wasBlocked({ startedMs }: Call): boolean {
    return this.#blockedUntilMs + SETTLING_MS >= startedMs;
  }

  #competitorsOf(call: Call): readonly Call[] {
    return this.#othersOnKeysOf(call).filter(({ endedMs }) => endedMs + SETTLING_MS >= call.startedMs);
  }

  #othersOnKeysOf(call: Call): readonly Call[] {
    const keys = keysOf(call.hold);
    return this.#calls.filter((other) => other !== call && keysOf(other.hold).some((key) => keys.includes(key)));
  }
}

/** The holder whose lease the call has passed as `within`. */
function passedHolderOf({ hold, enclosing }: Call): Holder | undefined {
  return hold.nesting === 'within' && !['acquireLock', 'singleFlight'].includes(hold.call) ? enclosing : undefined;
}

/** A read lock cannot be upgraded, and a lock without a fencing token cannot provide one. */
function mustReenter(call: Call): boolean {
  const holder = passedHolderOf(call);
  if (holder === undefined || !holder.isHeld() || holder.isReader || call.hold.options.fencing === true) return false;
  return keysOf(call.hold).every((key) => holder.keys.includes(key));
}
