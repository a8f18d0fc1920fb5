/** The lock keys of a `memory://` master: who holds each key, and until when. */
import { RESERVED_PREFIX } from '../protocol/constants';
import { kindOf } from '../protocol/lockKinds';
import { ShortLivedMap } from '../runtime/ShortLivedMap';
import { ForwardClock } from '../runtime/Stopwatch';

/** One token on a key. As on a real master, a reservation is stored in place of a token. */
export interface KeyHolder {
  readonly token: string;
  readonly expiryMs: number;
}

export function isReservation(holder: KeyHolder): boolean {
  return holder.token.startsWith(RESERVED_PREFIX);
}

export function isReadHolder(holder: KeyHolder): boolean {
  return !isReservation(holder) && kindOf(holder.token).sharesKey;
}

/** Keys expire lazily, when they are read, so a `memory://` master needs no timers. */
export class MemoryKeys {
  readonly #holders = new ShortLivedMap<string, readonly KeyHolder[]>();
  readonly #clock = new ForwardClock();

  /** All keys, including some that have expired. */
  names(): readonly string[] {
    return [...this.#holders.keys()];
  }

  /** The live holders of a key. */
  holdersOf(key: string): readonly KeyHolder[] {
    const nowMs = this.#clock.nowMs();
    const holders = (this.#holders.get(key) ?? []).filter(({ expiryMs }) => expiryMs > nowMs);
    if (holders.length === 0) this.#holders.delete(key);
    return holders;
  }

  isFree(key: string): boolean {
    return this.holdersOf(key).length === 0;
  }

  /** Whether every key has one of the tokens. */
  areHeldBy(keys: readonly string[], tokens: readonly string[]): boolean {
    return keys.every((key) => this.holdersOf(key).some(({ token }) => tokens.includes(token)));
  }

  remainingMs(holder: KeyHolder): number {
    return holder.expiryMs - this.#clock.nowMs();
  }

  /** The time until the last holder of a key expires. Like PTTL, it is -2 for a free key. */
  ttlMs(key: string): number {
    return Math.max(-2, ...this.holdersOf(key).map((holder) => this.remainingMs(holder)));
  }

  /** Replaces the holders of a key with `others` and a new one. */
  set(key: string, token: string, ttlMs: number, others: readonly KeyHolder[] = []): void {
    this.#holders.set(key, [...others, { token, expiryMs: this.#clock.nowMs() + ttlMs }]);
  }

  /** Removes tokens from a key, and returns whether it had any of them. */
  remove(key: string, tokens: readonly string[]): boolean {
    const holders = this.holdersOf(key);
    const others = holders.filter(({ token }) => !tokens.includes(token));
    if (others.length > 0) this.#holders.set(key, others);
    else this.#holders.delete(key);
    return others.length < holders.length;
  }

  clear(): void {
    this.#holders.clear();
  }
}
