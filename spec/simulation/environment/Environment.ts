import { Random } from '../../support/Random';
import { EventQueue, Phase, type Event } from './EventQueue';
import type { SimulatedProcess } from './SimulatedProcess';

/**
 * The discrete-event scheduler that all simulated processes and servers share. It owns the virtual time and the random
 * numbers, and runs one event at a time to completion, which makes a simulation deterministic.
 */
export class Environment {
  /** The true time since the start of the simulation, in ms. The clocks of machines drift from it. */
  nowMs = 0;
  readonly random: Random;
  /** The process whose code is currently running, if any. */
  running: SimulatedProcess | null = null;
  /** The process that generated each UUID, and therefore each lock token. */
  readonly tokenOwners = new Map<string, SimulatedProcess | null>();
  readonly #queue = new EventQueue<ScheduledEvent>();
  #scheduled = 0;

  constructor(seed: number) {
    this.random = new Random(seed);
  }

  /** The true wall-clock time. */
  get wallMs(): number {
    return START_MS + this.nowMs;
  }

  /** Schedules an event that belongs to no process. */
  schedule(atMs: number, run: () => void): ScheduledEvent {
    return this.#add(atMs, Phase.sockets, null, -Infinity, run);
  }

  /** Schedules a network event for a process. */
  scheduleFor(process: SimulatedProcess, atMs: number, run: () => void): ScheduledEvent {
    return this.#add(atMs, Phase.sockets, process, -Infinity, run);
  }

  /** `setTimeout` for the running process. As in Node, the timer may fire up to 1 ms early, or late. */
  setTimeout(ms: number, run: () => void): ScheduledEvent {
    const process = this.#runningProcess();
    const delayMs = ms >= 1 && ms <= 2 ** 31 - 1 ? Math.trunc(ms) : 1;
    const dueMs = Math.floor(process.monotonicMs) + delayMs + this.random.next() * 0.3;
    const inMs = process.machine.realDurationOf(Math.max(0, dueMs - process.monotonicMs));
    return this.#add(this.nowMs + inMs, Phase.timers, process, dueMs, run);
  }

  /** `setImmediate` for the running process. */
  setImmediate(run: () => void): ScheduledEvent {
    return this.#add(this.nowMs, Phase.immediates, this.#runningProcess(), -Infinity, run);
  }

  /** Runs a function in a process as soon as that process is able to run. */
  runIn(process: SimulatedProcess, run: () => void): void {
    this.#add(this.nowMs, Phase.sockets, process, -Infinity, run);
  }

  /** Evaluates a function with the clocks of a process, even if the process is stalled. */
  readIn<T>(process: SimulatedProcess, read: () => T): T {
    const { running } = this;
    this.running = process;
    try {
      return read();
    } finally {
      this.running = running;
    }
  }

  /** Runs all events up to `untilMs`. Calls `afterEvent` after each event, and once more at the end. */
  runUntil(untilMs: number, afterEvent: (isInProcess: boolean) => void): void {
    for (let event = this.#queue.pop(untilMs); event !== null; event = this.#queue.pop(untilMs)) {
      if (event.isCancelled || event.process?.isAlive === false || this.#isPostponed(event)) continue;
      this.nowMs = Math.max(this.nowMs, event.atMs);
      this.running = event.process;
      event.run();
      if (event.process !== null) settlePromises();
      this.running = null;
      afterEvent(event.process !== null);
    }
    this.nowMs = Math.max(this.nowMs, untilMs);
    // A call that hangs produces no events, so it would go unnoticed without this check.
    afterEvent(false);
  }

  /** Reschedules an event if its process is stalled, or if its monotonic clock was suspended in the meantime. */
  #isPostponed(event: ScheduledEvent): boolean {
    const { process } = event;
    if (process === null) return false;
    const dueMs = this.nowMs + process.machine.realDurationOf(event.dueMs - process.monotonicMs);
    const atMs = Math.max(process.stalledUntilMs, dueMs);
    // A smaller difference is a rounding error.
    if (atMs - event.atMs < 1e-6) return false;
    event.atMs = atMs;
    this.#queue.push(event);
    return true;
  }

  #runningProcess(): SimulatedProcess {
    if (this.running !== null) return this.running;
    throw new Error('a timer was set outside of all simulated processes');
  }

  #add(atMs: number, phase: Phase, process: SimulatedProcess | null, dueMs: number, run: () => void): ScheduledEvent {
    this.#scheduled += 1;
    const event = { atMs, phase, process, dueMs, run, order: this.#scheduled, isCancelled: false };
    this.#queue.push(event);
    return event;
  }
}

/** The wall time at the start of a simulation. */
const START_MS = 1_700_000_000_000;

export interface ScheduledEvent extends Event {
  /** The process that runs the event, if any. */
  readonly process: SimulatedProcess | null;
  /** For a timer, its due time on the monotonic clock of its process. */
  readonly dueMs: number;
}

/**
 * Drains the promise and `process.nextTick` queues, as Node does after each event. Waiting for a real tick of the event
 * loop would do the same, but take 20 times as long. It has no effect when called from a promise callback.
 */
const { _tickCallback: settlePromises } = process as unknown as { readonly _tickCallback: () => void };

/** @throws Error if microtasks cannot be drained here. The library would never run, so no check could fail. */
export function checkThatPromisesSettle(): void {
  let isSettled = false;
  queueMicrotask(() => (isSettled = true));
  settlePromises();
  if (!isSettled) throw new Error('a simulation cannot run within a promise');
}
