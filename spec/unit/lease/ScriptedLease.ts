export const TTL_MS = 3000;
/** Renewals that are due within this time are batched, so a renewal may come that much early. */
export const BATCH_WINDOW_MS = 25;

interface Extension {
  readonly atMs: number;
  readonly ttlMs: number;
}

/** A lease that records its extensions, and lets the spec decide how they end. */
export class ScriptedLease {
  readonly extensions: Extension[] = [];
  /** How the following extensions end. With `never`, they stay in flight. */
  nextResult: 'extended' | 'no-quorum' | 'lost' | 'never' = 'extended';
  /** An extension by the holder, which a renewal has to wait for. */
  pendingExtension: Promise<void> | null = null;
  /** How much of its TTL each extension uses up. */
  latencyMs = 0;
  #expiresAtMs: number;

  /** Whether the renewer has asked for an expiry timer. */
  isExpiryWatched = false;
  readonly #maxHoldDeadlineMs: number;

  constructor(ttlMs = TTL_MS, maxHoldMs = Infinity) {
    this.#expiresAtMs = performance.now() + ttlMs;
    this.#maxHoldDeadlineMs = performance.now() + maxHoldMs;
  }

  remainingMaxHoldMs = (): number => Math.floor(this.#maxHoldDeadlineMs - performance.now());
  watchExpiry = (): void => void (this.isExpiryWatched = true);

  remaining = (): number => Math.max(0, this.#expiresAtMs - performance.now());
  isValid = (): boolean => this.remaining() > 0;
  end = (): void => void (this.#expiresAtMs = 0);
  verifyCount = 0;
  verify = async (): Promise<void> => void (this.verifyCount += 1);

  async renew(chooseTtl: () => number): Promise<void> {
    if (this.pendingExtension !== null) await this.pendingExtension;
    const ttlMs = chooseTtl();
    if (ttlMs > 0) await this.#extend(ttlMs);
  }

  async #extend(requestedTtlMs: number): Promise<void> {
    const ttlMs = Math.min(requestedTtlMs, this.remainingMaxHoldMs());
    this.extensions.push({ atMs: performance.now(), ttlMs });
    if (this.nextResult === 'never') await new Promise(() => {});
    if (this.nextResult === 'lost') this.end();
    if (this.nextResult !== 'extended') throw new Error(this.nextResult);
    this.#expiresAtMs = performance.now() + ttlMs - this.latencyMs;
  }
}
