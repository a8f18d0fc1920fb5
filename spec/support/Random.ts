/**
 * A seeded random number generator (mulberry32). The path selects an independent stream. Each part of a schedule has
 * its own stream, so that changing one part does not change the others.
 */
export class Random {
  #state: number;

  constructor(seed: number, ...path: readonly (string | number)[]) {
    this.#state = seed >>> 0;
    for (const character of path.join('/')) {
      this.#state = Math.imul(this.#state ^ character.charCodeAt(0), 0x01000193) >>> 0;
      this.#state = this.next() * 0x1_0000_0000;
    }
  }

  /** A number in the range [0, 1). */
  next(): number {
    this.#state = (this.#state + 0x6d2b79f5) >>> 0;
    let mixed = Math.imul(this.#state ^ (this.#state >>> 15), this.#state | 1);
    mixed ^= mixed + Math.imul(mixed ^ (mixed >>> 7), mixed | 61);
    return ((mixed ^ (mixed >>> 14)) >>> 0) / 0x1_0000_0000;
  }

  /** A number in the range [low, high). */
  between(low: number, high: number): number {
    return low + this.next() * (high - low);
  }

  /** An integer from `low` to `high`, inclusive. */
  integer(low: number, high: number): number {
    return Math.floor(this.between(low, high + 1));
  }

  hex(digits: number): string {
    return Array.from({ length: digits }, () => this.integer(0, 15).toString(16)).join('');
  }

  uuid(): string {
    return `${this.hex(8)}-0000-4000-8000-${this.hex(12)}`;
  }

  /** True with this probability. */
  chance(probability: number): boolean {
    return this.next() < probability;
  }

  /** A random item. `items` must not be empty. */
  pick<T>(items: readonly T[]): T {
    return items[this.integer(0, items.length - 1)] as T;
  }

  /** `count` distinct random items. */
  sample<T>(items: readonly T[], count: number): readonly T[] {
    const remaining = [...items];
    return Array.from({ length: count }, () => remaining.splice(this.integer(0, remaining.length - 1), 1)).flat();
  }
}
