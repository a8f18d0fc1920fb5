/**
 * Chooses the fencing tokens that this process proposes. A poor choice costs a second round, but never the order of the
 * tokens, which comes from the quorums (see `FencingTokens.ts`).
 */

/** Above this, tokens increase by one at a time, so that a wrong clock cannot exhaust the safe integers. */
const MAX_CLOCK_BASED_TOKEN = 2 ** 52;

/** Synchronized clocks differ by less than this. Such a lead is kept, which spares a slow clock the second round. */
const MAX_SKEW_MICROS = 50_000;

/**
 * The speed at which proposals advance while their lead is larger, as a fraction of the clock's speed. A quarantine
 * puts the tokens 60 s ahead. At full speed they would stay there, and masters that are recreated later would start
 * lower.
 */
const CATCH_UP_SPEED = 0.01;

export class FencingClock {
  /** How far the masters' highest token was ahead of this process's clock at `#observedAtMicros`. */
  #leadMicros = 0;
  #observedAtMicros = 0;
  #lastProposed = 0;

  /** @param nowMicros the wall clock in microseconds, so that two processes rarely propose the same token */
  constructor(private readonly nowMicros: () => number) {}

  propose(): number {
    const nowMicros = this.nowMicros();
    const fromClock = Math.min(nowMicros + this.#leadAt(nowMicros), MAX_CLOCK_BASED_TOKEN);
    this.#lastProposed = Math.max(this.#lastProposed + 1, fromClock);
    return this.#lastProposed;
  }

  /** Records the highest token that the masters have accepted or reported. */
  observe(highestToken: number): void {
    const nowMicros = this.nowMicros();
    if (highestToken - nowMicros <= this.#leadAt(nowMicros)) return;
    this.#leadMicros = highestToken - nowMicros;
    this.#observedAtMicros = nowMicros;
  }

  #leadAt(nowMicros: number): number {
    const caughtUpMicros = Math.floor((1 - CATCH_UP_SPEED) * Math.max(0, nowMicros - this.#observedAtMicros));
    return Math.max(Math.min(this.#leadMicros, MAX_SKEW_MICROS), this.#leadMicros - caughtUpMicros);
  }
}
