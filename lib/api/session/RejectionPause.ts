/**
 * Leaves servers in peace that were rejected for their settings, such as an eviction policy or a missing permission.
 *
 * A lock on such servers never opens, so each call would start another opening, with new connections and handshakes.
 * Instead, calls get the last error again, during a pause that doubles with each rejection.
 */
import type { ContextLike } from '../../contract/Context';
import type { LockError } from '../../contract/ErrorCode';
import { isRejectedServerError, repeatRejection } from '../../quorum/openErrors';
import { Backoff, MAX_REJECTED_BACKOFF_MS } from '../../runtime/Backoff';
import { markOpenError } from '../failures';

export class RejectionPause {
  readonly #backoff = new Backoff();
  /** `endMs` is on the monotonic clock. */
  #rejection: { readonly error: LockError<'NO_QUORUM'>; readonly endMs: number } | null = null;

  get isActive(): boolean {
    return this.#rejection !== null && performance.now() < this.#rejection.endMs;
  }

  onOpeningFailed(error: unknown): void {
    if (!isRejectedServerError(error)) return this.reset();
    this.#rejection = { error, endMs: performance.now() + this.#backoff.next(MAX_REJECTED_BACKOFF_MS) };
  }

  /** @throws NO_QUORUM with the message of the last rejection */
  throwIfActive(context: ContextLike): void {
    if (this.#rejection === null || !this.isActive) return;
    const error = repeatRejection(context, this.#rejection.error);
    markOpenError(error);
    throw error;
  }

  reset(): void {
    this.#rejection = null;
    this.#backoff.reset();
  }
}
