/**
 * Leaves servers in peace that were refused for their settings, such as an eviction policy or a missing permission.
 *
 * A lock on such servers never opens, so each call would start another opening, with new connections and handshakes.
 * Instead, calls get the last error again, during a pause that doubles with each refusal.
 */
import type { ContextLike } from '../../contract/Context';
import type { LockError } from '../../contract/ErrorCode';
import { isRefusalError, repeatRefusal } from '../../quorum/openErrors';
import { Backoff, MAX_REFUSED_BACKOFF_MS } from '../../runtime/Backoff';
import { markOpenError } from '../failures';

export class RefusalPause {
  readonly #backoff = new Backoff();
  /** `endMs` is on the monotonic clock. */
  #refusal: { readonly error: LockError<'NO_QUORUM'>; readonly endMs: number } | null = null;

  get isActive(): boolean {
    return this.#refusal !== null && performance.now() < this.#refusal.endMs;
  }

  onOpeningFailed(error: unknown): void {
    if (!isRefusalError(error)) return this.reset();
    this.#refusal = { error, endMs: performance.now() + this.#backoff.next(MAX_REFUSED_BACKOFF_MS) };
  }

  /** @throws NO_QUORUM with the message of the last refusal */
  throwIfActive(context: ContextLike): void {
    if (this.#refusal === null || !this.isActive) return;
    const error = repeatRefusal(context, this.#refusal.error);
    markOpenError(error);
    throw error;
  }

  reset(): void {
    this.#refusal = null;
    this.#backoff.reset();
  }
}
