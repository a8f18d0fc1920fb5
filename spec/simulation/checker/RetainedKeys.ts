import type { HeldLease } from '../Client';
import type { Environment } from '../environment/Environment';
import type { LockKind } from '../schedule/Schedule';

/**
 * Tracks the keys that a release with `keepFor` has retained, or that `close` has left to a working holder. Nobody may
 * acquire them until that time is up.
 */
export class RetainedKeys {
  readonly #retained = new Map<string, { readonly untilMs: number; readonly isShared: boolean }>();

  constructor(private readonly environment: Environment) {}

  /** @param keepMs the requested `keepFor` or the remaining validity, which counts from the call */
  add({ keys, lockKind }: HeldLease, calledMs: number, keepMs: number): void {
    const untilMs = calledMs + keepMs * SLOWEST_RATE;
    const isShared = lockKind === 'reader';
    for (const key of keys)
      if (untilMs > (this.#retained.get(key)?.untilMs ?? 0)) this.#retained.set(key, { untilMs, isShared });
  }

  /** Whether a key is still closed to this kind of lock. A retained read lock does not exclude other readers. */
  has(key: string, lockKind: LockKind): boolean {
    const { untilMs = 0, isShared = false } = this.#retained.get(key) ?? {};
    return untilMs > this.environment.nowMs && !(isShared && lockKind === 'reader');
  }
}

/** A master's clock may run fast, so only this fraction of `keepFor` is guaranteed. */
const SLOWEST_RATE = 0.99;
