/** The log in which a chaos worker records what it does. The checker reads these logs after the run. */
import { openSync, readFileSync, writeSync } from 'node:fs';

/** The calls that a worker makes. */
export type Operation =
  | 'open'
  | 'tryAcquireLock'
  | 'acquireLock'
  | 'releaseLock'
  | 'tryAcquireLease'
  | 'acquireLease'
  | 'releaseLease'
  | 'close';

/** An event in a worker's log. All times are in ms, on the machine's monotonic clock. */
export type LogEvent =
  /** A call starts, and must settle within `withinMs`. */
  | {
      readonly kind: 'call';
      readonly id: number;
      readonly operation: Operation;
      readonly key: string;
      readonly atMs: number;
      readonly withinMs: number;
    }
  /** `outcome` is `ok`, `contended`, the result of a lease's release, or an error code. */
  | { readonly kind: 'settled'; readonly id: number; readonly atMs: number; readonly outcome: string }
  /**
   * The lock is acquired. `validUntilMs` is the start of the call plus the TTL, minus the drift allowance, and so may
   * already have passed if the call was slow. `token` is the fencing token, or null.
   */
  | {
      readonly kind: 'acquired';
      readonly key: string;
      readonly atMs: number;
      readonly validUntilMs: number;
      readonly token: number | null;
    }
  /** The worker has checked the validity, and enters its critical section. */
  | { readonly kind: 'entered'; readonly key: string; readonly atMs: number }
  /** The worker sent a write with its fencing token to a store, whether or not it still held the lock. */
  | { readonly kind: 'wrote'; readonly key: string; readonly atMs: number; readonly token: number }
  | { readonly kind: 'left'; readonly key: string; readonly atMs: number };

/** Writes each event synchronously, so that a killed process loses none. */
export class WorkerLog<Event = LogEvent> {
  readonly #file: number;

  /** @param path the file to append to */
  constructor(path: string) {
    this.#file = openSync(path, 'a');
  }

  write(event: Event): void {
    writeSync(this.#file, `${JSON.stringify(event)}\n`);
  }
}

/** Reads a worker's events, ignoring an incomplete last line. */
export function readLog<Event = LogEvent>(path: string): readonly Event[] {
  const lines = readFileSync(path, 'utf8').split('\n').slice(0, -1);
  return lines.map((line) => JSON.parse(line) as Event);
}
