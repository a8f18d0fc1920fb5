import { isOlderThan } from '../runtime/Stopwatch';

/** A cause may name a key, and an application may use any number of keys. */
const MAX_CAUSES = 1_000;

/** Remembers what has been logged, so that a fault that lasts, or a call in a loop, cannot flood the log. */
export class WarningHistory {
  /** When each cause was last logged, on the monotonic clock. The oldest comes first. */
  readonly #loggedAtMs = new Map<string, number>();

  /** Whether to log a warning with this cause now. If so, the answer is false for the next `quietMs`. */
  admit(cause: string, quietMs: number): boolean {
    const loggedAtMs = this.#loggedAtMs.get(cause);
    if (loggedAtMs !== undefined && !isOlderThan(loggedAtMs, quietMs)) return false;

    this.#loggedAtMs.delete(cause);
    this.#loggedAtMs.set(cause, performance.now());
    const [oldest = ''] = this.#loggedAtMs.keys();
    if (this.#loggedAtMs.size > MAX_CAUSES) this.#loggedAtMs.delete(oldest);
    return true;
  }

  /** Lets every cause be logged again. */
  clear(): void {
    this.#loggedAtMs.clear();
  }
}
