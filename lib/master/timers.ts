/** The function of Node. Its timers always fire, also while a unit test has replaced it. */
const NATIVE = setTimeout;

/** Whether timers that this function has started will never fire: it was the one of a test, which has given the timers back. */
export function isGone(startedBy: typeof setTimeout): boolean {
  return startedBy !== setTimeout && startedBy !== NATIVE;
}

/** Whether a timer that starts now fires by itself. Those of a test may stand still. */
export const areTimersReal = (): boolean => setTimeout === NATIVE;

let present = setTimeout;
let changes = 0;

/**
 * How often tests have replaced the timers or given them back, as far as the library has noticed it. Whoever waits for a
 * timer from before a change may wait for ever.
 */
export function timerChanges(): number {
  if (present !== setTimeout) changes += 1;
  present = setTimeout;
  return changes;
}

/** A timer that can be cleared after a test has replaced the timers, or has given them back. */
export class Timer {
  readonly #startedBy = setTimeout;
  readonly #clear = clearTimeout;
  readonly #timer: NodeJS.Timeout;

  /** @param isBackground it does not keep the process alive */
  constructor(run: () => void, ms: number, isBackground = false) {
    timerChanges();
    this.#timer = setTimeout(run, ms);
    if (isBackground) this.keepAlive(false);
  }

  /** Whether it will never fire. */
  get isLost(): boolean {
    return isGone(this.#startedBy);
  }

  /** Whether it fires in time, whatever a test does. */
  get isCertain(): boolean {
    return this.#startedBy === NATIVE && areTimersReal();
  }

  /** Whether the process has to live until it fires. */
  keepAlive(isNeeded: boolean): void {
    // In the environment of a browser, it is a number.
    if (typeof this.#timer !== 'object') return;
    if (isNeeded) this.#timer.ref();
    else this.#timer.unref();
  }

  clear(): void {
    const clear = this.#clear;
    clear(this.#timer);
  }
}

/**
 * One timer that many share. It fires at the earliest of their times, and does not keep the process alive. A test may
 * replace or delete the timers. So each new time starts it again, unless Node itself has it.
 */
export class SharedTimer {
  #startedMs = -Infinity;
  #dueMs = Infinity;
  #timer: Timer | null = null;

  /** @param onDue takes the time on the monotonic clock; Infinity after a test has set that back */
  constructor(private readonly onDue: (nowMs: number) => void) {}

  /** Fires at this time on the monotonic clock, or before. */
  start(dueMs: number): void {
    const nowMs = performance.now();
    // Thousands of leases come here with each renewal.
    if (nowMs >= this.#startedMs && dueMs >= this.#dueMs && this.#timer?.isCertain === true) return;
    // After the clock was set back, nobody knows when the others are due. So all are.
    this.#dueMs = nowMs < this.#startedMs ? -Infinity : Math.min(this.#dueMs, dueMs);
    this.#startedMs = nowMs;
    this.#timer?.clear();
    this.#timer = this.#dueMs === Infinity ? null : new Timer(this.#fire, Math.max(0, this.#dueMs - nowMs), true);
  }

  stop(): void {
    this.#timer?.clear();
    this.#timer = null;
    this.#dueMs = Infinity;
  }

  readonly #fire = (): void => {
    // A test may replace the timers, and leave the clock as it is. Then the timers say what time it is.
    const nowMs = this.#dueMs === -Infinity ? Infinity : Math.max(performance.now(), this.#dueMs);
    this.#dueMs = Infinity;
    this.onDue(nowMs);
  };
}

/**
 * A timer that reads the sockets once more before it fires. After this process has stood still, timers run before
 * sockets are read. The awaited answer may be there already.
 *
 * @returns a function that cancels the timer
 */
export function stallSafeTimer(ms: number, decide: () => void, isBackground = false): () => void {
  let cancelLook = (): void => {};
  const timer = new Timer(() => (cancelLook = afterSockets(decide)), ms, isBackground);
  return () => {
    timer.clear();
    cancelLook();
  };
}

/**
 * Reads the sockets once, and then decides. Returns a function that cancels this. It does not call `clearImmediate`: a test
 * may have replaced the timers until now, and Node would run no `setImmediate` any more after it got a foreign one.
 */
export function afterSockets(decide: () => void): () => void {
  let isCancelled = false;
  // The environment of a browser has no `setImmediate`.
  const soon: (run: () => void) => unknown = 'setImmediate' in globalThis ? setImmediate : setTimeout;
  soon(() => {
    if (!isCancelled) decide();
  });
  return () => void (isCancelled = true);
}

/**
 * Resolves after `ms`; never by itself where that is Infinity.
 *
 * @param signal ends the pause early. Then it rejects with the signal's reason
 * @param sleepers has a function that ends the pause, for as long as it lasts
 */
export function pause(ms: number, signal?: AbortSignal, sleepers?: Set<() => void>): Promise<void> {
  signal?.throwIfAborted();
  return new Promise((resolve, reject) => {
    const end = (): void => {
      cancelTimer();
      sleepers?.delete(wake);
      signal?.removeEventListener('abort', cancel);
    };
    const wake = (): void => {
      end();
      resolve();
    };
    const cancel = (): void => {
      end();
      reject(signal?.reason as Error);
    };
    // With a signal, it is upkeep. The connections keep the process alive, where they have to.
    const cancelTimer = ms === Infinity ? (): void => {} : stallSafeTimer(ms, wake, signal !== undefined);
    sleepers?.add(wake);
    signal?.addEventListener('abort', cancel);
  });
}

/** Whether work ends in time. A rejection ends it, too. Its error reaches the caller that awaits the work itself. */
export async function settlesWithin(work: Promise<unknown>, ms: number): Promise<boolean> {
  const sleepers = new Set<() => void>();
  let isSettled = false;
  const onSettled = (): void => {
    isSettled = true;
    for (const wake of sleepers) wake();
  };
  work.then(onSettled, onSettled);
  await pause(ms, undefined, sleepers);
  return isSettled;
}

const FIRST_MS = 25;
/** The longest pause. */
export const LONGEST_MS = 800;

/**
 * The pauses between attempts to reconnect to a master. Each is about twice as long as the last, within the upper half
 * of that time at random. So the clients of a master that returns do not all arrive at once.
 */
export class Backoff {
  #failures = 0;

  next(): number {
    // ioredis starts a timer with it.
    timerChanges();
    const ceilingMs = Math.min(LONGEST_MS, FIRST_MS * 2 ** this.#failures);
    this.#failures += 1;
    return Math.round(ceilingMs * (0.5 + Math.random() / 2));
  }

  reset(): void {
    this.#failures = 0;
  }
}
