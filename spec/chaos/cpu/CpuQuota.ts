/** The default period of a container's CPU limit on Linux. */
const PERIOD_MS = 100;
/**
 * The kernel stops a container on time, but our check can be late and let the process overrun. The debt is limited to
 * this many quotas, or repaying it would stop the process for longer than a container is ever stopped.
 */
const MAX_DEBT = 1.9;

/** Decides when a process may run. In each period, it runs until it has used its quota, and is then stopped. */
export class CpuQuota {
  readonly #quotaMs: number;
  #leftMs: number;
  #periodEndMs: number;

  /** @param percent the share of one core */
  constructor(percent: number, nowMs: number) {
    this.#quotaMs = (PERIOD_MS * percent) / 100;
    this.#leftMs = this.#quotaMs;
    this.#periodEndMs = nowMs + PERIOD_MS;
  }

  /** Charges the CPU time used since the last call. Returns whether the process may run, and when to ask again. */
  charge(usedMs: number, nowMs: number): { readonly mayRun: boolean; readonly forMs: number } {
    this.#leftMs = Math.max(this.#leftMs - usedMs, -MAX_DEBT * this.#quotaMs);
    for (; nowMs >= this.#periodEndMs; this.#periodEndMs += PERIOD_MS)
      this.#leftMs = Math.min(this.#quotaMs, this.#leftMs + this.#quotaMs);
    const mayRun = this.#leftMs > 0;
    return { mayRun, forMs: Math.ceil(Math.min(mayRun ? this.#leftMs : Infinity, this.#periodEndMs - nowMs)) };
  }
}
