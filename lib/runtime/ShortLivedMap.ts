/** A small map is copied after this many additions, which is fewer than fit between two minor garbage collections. */
const MIN_ADDITIONS_PER_COPY = 64;

/**
 * A `Map` for entries that come and go with every lock.
 *
 * V8 replaces the table of such a `Map` every few additions. The discarded table keeps its entries, and points to the
 * next table. Once one table is in the old generation, every later one therefore survives until a full garbage
 * collection, with all the leases that it refers to. Moving the entries to a new `Map` now and then ends that chain.
 *
 * Like a `Map`, it may be changed while it is being iterated.
 */
export class ShortLivedMap<Key, Value> {
  #map = new Map<Key, Value>();
  #additions = 0;
  /** An iterator would miss the changes to a copy, so none is made while one is open. */
  #openIterators = 0;

  get size(): number {
    return this.#map.size;
  }

  get(key: Key): Value | undefined {
    return this.#map.get(key);
  }

  set(key: Key, value: Value): void {
    this.#additions += 1;
    // A larger map is copied less often, so that the amortized cost of an addition is constant.
    if (this.#additions > MIN_ADDITIONS_PER_COPY + 2 * this.#map.size && this.#openIterators === 0) {
      this.#map = new Map(this.#map);
      this.#additions = 0;
    }
    this.#map.set(key, value);
  }

  delete(key: Key): boolean {
    return this.#map.delete(key);
  }

  clear(): void {
    this.#map.clear();
  }

  *keys(): Generator<Key, void> {
    for (const [key] of this) yield key;
  }

  *values(): Generator<Value, void> {
    for (const [, value] of this) yield value;
  }

  *[Symbol.iterator](): Generator<[Key, Value], void> {
    this.#openIterators += 1;
    try {
      yield* this.#map;
    } finally {
      this.#openIterators -= 1;
    }
  }
}
