/**
 * Keeps a burst of `Redlock` calls for the same resources from polling all at once. A few calls *contend*, that is, ask
 * the masters. The others wait here in order of arrival, and use up their retries without sending them. If hundreds
 * polled, their process would be too busy to claim a key that the masters have reserved for one of them.
 *
 * `LocalQueue` does this for `RedisLock`, but its calls wait for a local holder without asking the masters, and keep
 * all of their retries meanwhile. A program for `redlock` may free a lock with DEL or through a `Lock` that it has
 * rebuilt from the value, and expects each call to give up after its own retries.
 */
import { type AttemptResult, countAsWaiter, healthOf, subscribeToReleases } from '../api/addOns';
import type { OpenLock, RetryOptions } from '../api/addOns';
import type { Lease } from '../lease/Lease';
import { onLeaseEnd } from '../lease/leaseSignal';
import { TimerOrigin } from '../runtime/lostTimers';
import { ShortLivedMap } from '../runtime/ShortLivedMap';
import { WakeableTimer, type WakeReason } from '../runtime/WakeableTimer';
import { RetryClock } from './RetryClock';

/** Up to this many calls contend without waiting. Beyond that a line forms, and its calls contend one at a time. */
const MAX_CONTENDERS = 4;

/**
 * A holder that runs `redlock` or deletes its key announces no release, so the key goes to whoever polls next. A single
 * contender would leave it unused, or rarely win against the calls of that host, so up to this many contend then.
 */
const MAX_POLLING_CONTENDERS = 32;

/**
 * The next call waits this long for a local holder's release, which saves it a refusal. After that it asks the masters,
 * because the lock may end without this process noticing.
 */
const HOLDER_WAIT_MS = 10;

interface Call {
  readonly keys: readonly string[];
  readonly startedMs: number;
  /** Null if the retries have no limit. */
  readonly timeoutMs: number | null;
}

/** How a call goes on when it leaves the line. */
export interface Turn {
  /** The retries that the call has left. */
  readonly retryOptions: RetryOptions;
  /** The time limit, counted from the start of the call. */
  readonly timeoutMs: number | null;
  /** See `WaitPolicy`. */
  readonly queuedSinceMs: number;
  /** Whether the call has waited here because the lock was busy. */
  readonly wasBusy: boolean;
  /** The line to which a contender reports its attempts. Null for a call that only makes its last attempt. */
  readonly line: Pick<CallLine, 'beforeAttempt' | 'onAttempt'> | null;
}

interface Waiter {
  readonly call: Call;
  /** The reading of the `RetryClock` at which the call has no retry left. */
  readonly endsAt: number;
  readonly start: (turn: Turn) => void;
}

const linesBySession = new WeakMap<OpenLock, ShortLivedMap<string, CallLine>>();

export class CallLine extends TimerOrigin {
  #contenderCount = 0;
  /** Whether the latest attempt has got the lock or found it taken. */
  #isBusy = false;
  /** Whether the next attempt follows the release of the line's only holder. */
  #followsRelease = false;
  /**
   * Whether such an attempt was refused, because somebody else was waiting on the masters. The next call must then join
   * their wait queue before each release, or the key would go to that later waiter every time.
   */
  #hasRival = false;
  #latestLease: Lease | null = null;
  /** Whether that lease was granted while the one before it was valid, as it is in a program that unlocks with DEL. */
  #wasFreedUnnoticed = false;
  readonly #waiters = new Set<Waiter>();
  readonly #clock: RetryClock;

  private constructor(
    private readonly session: OpenLock,
    private readonly schedule: RetryOptions,
    private readonly onEmpty: () => void,
  ) {
    super();
    this.#clock = new RetryClock(schedule, healthOf(session), () => this.#startWaiters(1));
  }

  /** Only calls with the same settings share a line, so that none waits behind a call that polls more slowly. */
  static of(session: OpenLock, keys: readonly string[], schedule: RetryOptions): CallLine {
    const lines = linesBySession.get(session) ?? new ShortLivedMap<string, CallLine>();
    linesBySession.set(session, lines);
    const name = JSON.stringify([keys, schedule.retries, schedule.retryTimeoutMs, schedule.retryJitterMs]);
    const existing = lines.get(name);
    // The calls that a test has abandoned under fake timers never end, and must not hold up those of the next test.
    if (existing?.isLost === false) return existing;
    const line = new CallLine(session, schedule, () => lines.delete(name));
    lines.set(name, line);
    return line;
  }

  /** Calls `acquire` when it is the call's turn, or when only its last attempt is left. */
  async run(call: Call, closing: AbortSignal, acquire: (turn: Turn) => Promise<Lease | null>): Promise<Lease | null> {
    const isCrowded = this.#waiters.size > 0 || this.#contenderCount >= MAX_CONTENDERS;
    const mustWait = isCrowded && this.schedule.retries !== 0 && this.#mayHoldBack();
    const turn = mustWait ? await this.#wait(call) : this.#contend(call);
    let lease: Lease | null = null;
    try {
      lease = await acquire(turn);
      return lease;
    } finally {
      if (turn.line !== null) this.#endTurn(lease, closing);
    }
  }

  beforeAttempt(): void {
    this.#clock.beforeAttempt();
  }

  onAttempt(attempt: AttemptResult): void {
    this.#clock.afterAttempt(attempt.kind === 'granted');
    this.#hasRival ||= this.#followsRelease && attempt.kind === 'taken';
    this.#followsRelease = false;
    this.#isBusy = attempt.kind !== 'no-quorum';
    if (this.#waiters.size === 0) return;
    if (!this.#isBusy || !this.#mayHoldBack()) this.#startWaiters(Infinity);
    else if (this.#wasFreedUnnoticed || mustPoll(attempt))
      this.#startWaiters(Math.min(this.#contenderCount + 1, MAX_POLLING_CONTENDERS));
  }

  /**
   * In an outage, each call has to fail within its own limits. Without notifications, the line would pass the lock
   * among its own calls, and other hosts would never find it free.
   */
  #mayHoldBack(): boolean {
    return !healthOf(this.session).outage.isActive && subscribeToReleases(this.session);
  }

  async #wait(call: Call): Promise<Turn> {
    if (this.#waiters.size === 0) this.#clock.start();
    const endsAt = this.#clock.retries + this.schedule.retries;
    const stopCounting = countAsWaiter(this.session, call.keys);
    const turn = await new Promise<Turn>((start) => this.#waiters.add({ call, endsAt, start }));
    stopCounting();
    return turn;
  }

  #contend({ timeoutMs, startedMs }: Call): Turn {
    this.#contenderCount += 1;
    return { retryOptions: this.schedule, timeoutMs, queuedSinceMs: startedMs, wasBusy: false, line: this };
  }

  #endTurn(lease: Lease | null, closing: AbortSignal): void {
    if (lease !== null) {
      this.#wasFreedUnnoticed = this.#latestLease?.isValid() === true;
      this.#latestLease = lease;
    }
    const startNext = (reason?: WakeReason): void => {
      this.#contenderCount -= 1;
      this.#followsRelease = reason === 'ready' && this.#contenderCount === 0;
      this.#startWaiters(1);
      if (this.#contenderCount === 0) this.onEmpty();
    };
    if (lease === null || this.#waiters.size === 0 || this.#hasRival) return startNext();
    const timer = new WakeableTimer();
    onLeaseEnd(lease, () => void timer.wake('ready'));
    timer.start(HOLDER_WAIT_MS, closing, startNext);
  }

  /** Starts the calls that have no retry left, and further calls until `contenderCount` of them are contending. */
  #startWaiters(contenderCount: number): void {
    for (const waiter of this.#waiters) {
      const turn = this.#turnOf(waiter);
      if (turn.line !== null && this.#contenderCount >= contenderCount) return;
      if (turn.line !== null) this.#contenderCount += 1;
      this.#waiters.delete(waiter);
      waiter.start(turn);
    }
    this.#clock.stop();
  }

  /** What a waiter has left if it starts now. */
  #turnOf({ call, endsAt }: Waiter): Turn {
    const { schedule } = this;
    const wasBusy = this.#isBusy;
    if (call.timeoutMs === null)
      return { retryOptions: schedule, timeoutMs: null, queuedSinceMs: call.startedMs, wasBusy, line: this };
    const waitedMs = performance.now() - call.startedMs;
    const retriesLeft = endsAt - this.#clock.retries;
    // The time limit is meant for hung masters, so only the retries limit a line that is moving.
    const timeoutMs = Math.max(
      call.timeoutMs,
      this.#clock.isMoving ? waitedMs + retriesLeft * schedule.retryTimeoutMs : 0,
    );
    // A call can last longer here than one that sends its retries. If the masters counted all of that time, the calls
    // of other hosts would give up before they were first in the wait queue, for as long as this line was full.
    const retryMs = schedule.retryTimeoutMs + this.#clock.roundTripMs;
    const maxAgeMs = Math.max(schedule.retries * retryMs, schedule.retryJitterMs);
    const queuedSinceMs = call.startedMs + Math.max(0, waitedMs - maxAgeMs);
    if (retriesLeft <= 0 || waitedMs >= timeoutMs)
      return { retryOptions: { ...schedule, retries: 0 }, timeoutMs, queuedSinceMs, wasBusy, line: null };
    return { retryOptions: withRetriesLeft(schedule, retriesLeft), timeoutMs, queuedSinceMs, wasBusy, line: this };
  }
}

/** A call that leaves the line in the middle of a delay gets shorter delays, so that it gives up at the same time. */
function withRetriesLeft(schedule: RetryOptions, retriesLeft: number): RetryOptions {
  const retries = Math.ceil(retriesLeft);
  return { ...schedule, retries, retryTimeoutMs: (schedule.retryTimeoutMs * retriesLeft) / retries };
}

/** Whether a master has refused the lock, and will not report its release. */
function mustPoll(attempt: AttemptResult): boolean {
  if (attempt.kind !== 'taken') return false;
  return attempt.masterVotes.some(({ vote }) => vote?.kind === 'taken' && vote.position === null);
}
