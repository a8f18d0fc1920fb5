/**
 * Enforces the timeout of every command in flight on one connection.
 *
 * The `socketTimeout` of ioredis is not enough, because it limits silence and any byte resets it. With a limit of
 * 500 ms, a command was measured to take 803 ms behind slow scripts, and 6.4 s on a link that delivered a trickle.
 *
 * Redis replies in order and all commands have the same timeout, so the oldest command is always the next to expire.
 * One queue of start times and one timer therefore serve the whole connection.
 *
 * When a command expires, the connection is usually dropped. Its owner may instead wait for the reply a while longer.
 * The command is then **overdue**, and whoever cannot wait that long is told to give up.
 */

import { Timer, afterPendingIo } from '../../time/Timer';
import type { RoundTrips } from './RoundTrips';

/**
 * With an overdue command, the connection ends after this many timeouts without a reply. By default, TCP has
 * retransmitted three times by then, and a new connection is usually quicker than waiting for the fourth time.
 */
export const MAX_SILENCE_FACTOR = 4;

/** Replies that keep arriving extend the wait for a vote only up to this many timeouts, so that no backlog builds up. */
const MAX_BACKLOG_FACTOR = 8;

/**
 * A connection counts as idle if nothing was sent for this long. One that was used more recently is unlikely to be
 * dead. If it were probed too, a short stall of a master would make all its clients open a second connection at once.
 */
export const IDLE_MS = 5000;

/**
 * The half-open probe starts when this fraction of the timeout remains. Starting late lets a master that hangs briefly
 * reply first.
 */
const PROBE_FRACTION = 1 / 3;

/**
 * For a distant server, the probe starts earlier by this many round trips, which it needs for TCP, TLS and its PING. It
 * never starts before a third of the timeout has passed.
 */
const PROBE_ROUND_TRIPS = 6;

/** Tests whether the connection is dead, within the time that the command has left. */
export type HalfOpenProbe = (remainingMs: number) => unknown;

/** Makes the caller of an overdue command give up. */
type GiveUp = (error: Error) => void;

/** Makes the expired commands overdue. The callers that cannot wait get this error. */
export type KeepWaiting = (error: Error) => void;

/**
 * Called when a command has expired. It either drops the connection or calls `keepWaiting`.
 *
 * @param hasStalled whether this process noticed the expiry over a timeout late, and so must have stalled
 * @param keepWaiting null if a command has been overdue for too long
 */
type ExpiryHandler = (hasStalled: boolean, keepWaiting: KeepWaiting | null) => void;

export class Deadlines {
  /** The time of the latest reply, on the monotonic clock; null before the first one on this connection. */
  lastReplyMs: number | null = null;
  /** The start time of each command, oldest first. */
  readonly #startedMs: number[] = [];
  /** For each command, the function that makes its caller give up; null if the caller can wait. */
  readonly #giveUps: (GiveUp | null)[] = [];
  /** The index of the oldest command in flight. The entries before it are answered, and are removed in bulk. */
  #oldest = 0;
  /** How many of the oldest commands in flight are overdue. */
  #overdue = 0;
  /** Cancels the timer, or the final check that follows it; null if neither is pending. */
  #cancel: (() => void) | null = null;
  #timer: Timer | null = null;
  /** The probe of the first command after an idle period, until it is started or that command is answered. */
  #probe: HalfOpenProbe | null = null;
  /** The number of commands in flight that were sent before the one with the probe. */
  #aheadOfProbe = 0;
  #lastSentMs = 0;
  /** The same moment on the wall clock, which also runs while the host is suspended. */
  #lastSentWallMs = 0;

  /** @param unrefWhenIdle whether the process may exit while no command is in flight */
  constructor(
    private readonly timeoutMs: number,
    private readonly onExpired: ExpiryHandler,
    private readonly unrefWhenIdle = false,
    private readonly roundTrips: Pick<RoundTrips, 'minMs'> = { minMs: 0 },
  ) {}

  /** The number of commands that are waiting for a reply. */
  get inFlight(): number {
    return this.#startedMs.length - this.#oldest;
  }

  /**
   * Starts the timeout of a command.
   *
   * @param giveUp called if the command becomes overdue
   * @returns whether the connection had worked before and was idle until this command, so that a firewall may have dropped
   *   it without notice. Idleness counts from the last command and not from the last reply, because that reply may have
   *   waited in the socket's buffer while this process was frozen
   */
  onSent(giveUp: GiveUp | null = null): boolean {
    const nowMs = performance.now();
    const wallMs = Date.now();
    const unusedMs = Math.max(nowMs - this.#lastSentMs, wallMs - this.#lastSentWallMs);
    this.#lastSentMs = nowMs;
    this.#lastSentWallMs = wallMs;
    // A lost timer means that the clock may have been replaced too, so the start times can no longer be compared with it.
    if (this.#timer?.isLost === true) {
      this.#stopTimer();
      this.#startedMs.fill(nowMs);
    }
    this.#startedMs.push(nowMs);
    this.#giveUps.push(giveUp);
    if (this.unrefWhenIdle && this.inFlight === 1) this.#timer?.keepAlive(true);
    if (this.#cancel === null) this.#checkOldest();
    return this.lastReplyMs !== null && unusedMs > IDLE_MS;
  }

  /** Calls `probe` if most of the latest command's timeout passes without a reply. Only one probe is pending at a time. */
  addProbe(probe: HalfOpenProbe): void {
    if (this.#probe !== null) return;
    this.#probe = probe;
    this.#aheadOfProbe = this.inFlight - 1;
  }

  /** Restarts the timeouts of the commands that were batched since `sinceMs`, because they were only now written. */
  onFlushed(sinceMs: number): void {
    const firstBatched = this.#startedMs.findLastIndex((startedMs) => startedMs < sinceMs) + 1;
    this.#startedMs.fill(performance.now(), firstBatched);
  }

  /** Marks the oldest command as answered, and returns its round-trip time in ms. */
  onReply(): number {
    const startedMs = this.#startedMs[this.#oldest];
    if (startedMs === undefined) return 0;
    this.#oldest += 1;
    if (this.#overdue > 0) this.#overdue -= 1;
    if (this.#aheadOfProbe === 0) this.#probe = null;
    else this.#aheadOfProbe -= 1;
    // `shift` would take quadratic time when a master that hung answers thousands of commands.
    if (2 * this.#oldest >= this.#startedMs.length) {
      this.#startedMs.splice(0, this.#oldest);
      this.#giveUps.splice(0, this.#oldest);
      this.#oldest = 0;
    }
    // The timer is left running, because restarting it for every command would cost more than the rest of this class.
    if (this.unrefWhenIdle && this.inFlight === 0) this.#timer?.keepAlive(false);
    this.lastReplyMs = performance.now();
    return this.lastReplyMs - startedMs;
  }

  /** Forgets all commands, because their connection has closed. */
  clear(): void {
    this.#startedMs.length = 0;
    this.#giveUps.length = 0;
    this.#oldest = 0;
    this.#overdue = 0;
    this.lastReplyMs = null;
    this.#probe = null;
    this.#aheadOfProbe = 0;
    this.#stopTimer();
  }

  /** Acts on the age of the oldest commands, which may not be those for which the timer was started. */
  #checkOldest(): void {
    this.#cancel = null;
    if (this.inFlight === 0) return;

    const nowMs = performance.now();
    const patienceMs = this.#patienceEndsAtMs - nowMs;
    // If all commands are overdue, the next one to expire may be sent at any moment.
    const remainingMs = (this.#startedMs[this.#oldest + this.#overdue] ?? nowMs) + this.timeoutMs - nowMs;
    if (remainingMs <= 0 || patienceMs <= 0) return this.#expireUnlessAnswered(nowMs, -remainingMs > this.timeoutMs);
    if (this.#overdue > 0) return this.#startTimer(Math.min(remainingMs, patienceMs));

    // Wake up for the probe even if this command has none. The timer outlives it, and the next command may have one.
    const probeWindowMs = this.#probeWindowMs;
    const untilProbeMs = remainingMs - probeWindowMs;
    if (untilProbeMs > 0) return this.#startTimer(untilProbeMs);

    this.#startTimer(remainingMs);
    if (this.#aheadOfProbe > 0) return;
    this.#probe?.(probeWindowMs);
    this.#probe = null;
  }

  /**
   * When the oldest command has been in flight for too long. The time counts from the latest reply, so that neither an
   * upload over a slow link nor the recovery from lost packets is cut off while it makes progress.
   */
  get #patienceEndsAtMs(): number {
    const startedMs = this.#startedMs[this.#oldest] ?? Infinity;
    const silenceEndMs = Math.max(startedMs, this.lastReplyMs ?? -Infinity) + MAX_SILENCE_FACTOR * this.timeoutMs;
    if (this.#giveUps[this.#oldest] === null) return silenceEndMs;
    return Math.min(silenceEndMs, startedMs + MAX_BACKLOG_FACTOR * this.timeoutMs);
  }

  /** How long before a command's timeout its probe starts. */
  get #probeWindowMs(): number {
    const { minMs } = this.roundTrips;
    const baseMs = PROBE_FRACTION * this.timeoutMs;
    // The command itself gets two round trips first, or a very distant server would be probed on every call.
    const extraMs = Math.min(PROBE_ROUND_TRIPS * minMs, baseMs, this.timeoutMs - baseMs - 2 * minMs);
    return baseMs + Math.max(0, extraMs);
  }

  /** After a stall of this process, timers fire before sockets are read, so the reply may already have arrived. */
  #expireUnlessAnswered(nowMs: number, hasStalled: boolean): void {
    const { lastReplyMs } = this;
    this.#cancel = afterPendingIo(() => {
      if (this.lastReplyMs !== lastReplyMs) return this.#checkOldest();
      this.#cancel = null;
      this.onExpired(hasStalled, nowMs < this.#patienceEndsAtMs ? (error) => this.#markOverdue(nowMs, error) : null);
    });
  }

  #markOverdue(nowMs: number, error: Error): void {
    while ((this.#startedMs[this.#oldest + this.#overdue] ?? Infinity) + this.timeoutMs - nowMs <= 0) {
      this.#giveUps[this.#oldest + this.#overdue]?.(error);
      this.#overdue += 1;
    }
    this.#checkOldest();
  }

  #startTimer(delayMs: number): void {
    const timer = new Timer(() => this.#checkOldest(), Math.ceil(delayMs));
    this.#timer = timer;
    this.#cancel = () => timer.clear();
  }

  #stopTimer(): void {
    this.#cancel?.();
    this.#cancel = null;
    this.#timer = null;
  }
}
