import { onAbort } from '../contract/CancelSignal';
import { SharedTimer, stallSafeTimer, Timer } from '../master/timers';

/** What ended a sleep. */
export type WakeReason =
  /** Its time was up. */
  | 'time'
  /** It may be the caller's turn: others have left, or have released a lock. */
  | 'turn'
  /** The lock may have been released without a message. */
  | 'unsure'
  /** The wait was cancelled, or the lock was closed. */
  | 'ended';

/** Node fires a longer timer at once. */
export const LONGEST_TIMER_MS = 2_147_483_647;

/** A timer may fire so much before its time. */
const EARLY_MS = 1;

/** A sleep that several things can end. The first one counts. */
export class WakeableTimer {
  #wake: ((reason: WakeReason) => void) | null = null;

  /**
   * Sleeps until a time on the monotonic clock, in ms, or until it is woken.
   *
   * @param signal wakes it too
   */
  sleep(untilMs: number, signal: AbortSignal | null): Promise<WakeReason> {
    if (signal?.aborted === true) return Promise.resolve('ended');
    return new Promise((resolve) => {
      let cancel = (): void => {};
      const forget = signal === null ? null : onAbort(signal, () => this.wake('ended'));
      this.#wake = (reason) => {
        this.#wake = null;
        cancel();
        forget?.();
        resolve(reason);
      };
      const startedMs = performance.now();
      const look = (sleptMs: number): void => {
        const leftMs = untilMs - performance.now();
        // A test may replace the timers, and leave the clock as it is. Then the timers say what time it is.
        if (leftMs <= 0 || (leftMs >= EARLY_MS && startedMs + sleptMs >= untilMs)) return void this.wake('time');
        const nextMs = Math.min(Math.ceil(leftMs), LONGEST_TIMER_MS);
        cancel = stallSafeTimer(nextMs, () => look(sleptMs + nextMs));
      };
      look(0);
    });
  }

  /** Ends the sleep, if there is one. Returns whether there was. */
  wake(reason: WakeReason): boolean {
    if (this.#wake === null) return false;
    this.#wake(reason);
    return true;
  }
}

/** In its last ms, a hold has a timer of its own. Before, all holds are looked at together. */
const NEAR_MS = 1000;

/** At most half of {@link NEAR_MS}: otherwise a hold could end between two looks. */
const LOOK_MS = 500;

/**
 * The expiry timers of one session that are far from their end. A hold may end before any timer says so: the wall clock was set
 * forward, or the machine slept. So one shared timer looks at all of them now and then.
 */
export class FarTimers {
  readonly #all = new Set<ExpiryTimer>();
  readonly #timer = new SharedTimer(() => this.#look());

  add(timer: ExpiryTimer): void {
    this.#all.add(timer);
    this.#timer.start(performance.now() + LOOK_MS);
  }

  remove(timer: ExpiryTimer): void {
    this.#all.delete(timer);
    if (this.#all.size === 0) this.#timer.stop();
  }

  #look(): void {
    for (const timer of this.#all) if (timer.remaining() <= NEAR_MS) timer.look();
    if (this.#all.size > 0) this.#timer.start(performance.now() + LOOK_MS);
  }
}

/** Calls back when a hold expires. It does not keep the process alive. */
export class ExpiryTimer {
  #timer: Timer | null = null;

  /**
   * @param remaining the time that is left, in ms; called again and again
   * @param onEnd called when none is left: to the ms, or within a second where a clock was set
   */
  constructor(
    private readonly far: FarTimers,
    readonly remaining: () => number,
    private readonly onEnd: () => void,
  ) {}

  /** Starts it, or starts it again with the time that is left now. */
  start(): void {
    const leftMs = this.remaining();
    // Each renewal comes here, and mostly the timer stays among the far ones.
    if (leftMs <= NEAR_MS || this.#timer !== null) this.stop();
    if (leftMs > NEAR_MS) this.far.add(this);
    else this.#timer = new Timer(() => this.look(), Math.ceil(leftMs), true);
  }

  stop(): void {
    this.far.remove(this);
    this.#timer?.clear();
    this.#timer = null;
  }

  /** Calls back if no time is left, and goes on otherwise. */
  look(): void {
    if (this.remaining() > 0) return this.start();
    this.stop();
    this.onEnd();
  }
}
