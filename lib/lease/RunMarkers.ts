/**
 * Remembers the run markers that this process has left on the masters. No lease holds them, so nobody else would write
 * them back to a master that has lost them, and the job would run again in its period.
 */
import type { OwnLock } from '../admission/AdmissionOwner';
import { RUN_MARKER_SUFFIX } from '../protocol/constants';
import { Stopwatch, systemClock } from '../runtime/Stopwatch';

/** A service may run a job for each of a million users, so only the latest markers are remembered. */
const MAX_MARKERS = 1_000;

/** A marker is never released: it expires, or an operator deletes it. */
const NEVER_RELEASED: OwnLock['source'] = {
  keys: [],
  isReleased: false,
  isReleasedEverywhere: false,
  keptUntilMs: Infinity,
  onceReleased: () => {},
};

interface Marker {
  readonly token: string;
  readonly ttlMs: number;
  /** A `Stopwatch` counts a suspension of the host too, or a restored marker would last into the next period. */
  readonly age: Stopwatch;
}

type KeptLock = { readonly keys: readonly string[]; readonly token: string };

export class RunMarkers {
  /** By key, the oldest first. */
  readonly #markers = new Map<string, Marker>();

  /** Remembers a lock that is about to be left on the masters for `ttlMs`, if it is a run marker. */
  add({ keys, token }: KeptLock, ttlMs: number): void {
    for (const key of keys.filter((each) => each.includes(RUN_MARKER_SUFFIX))) {
      this.#markers.delete(key);
      this.#markers.set(key, { token, ttlMs, age: new Stopwatch(systemClock) });
      this.#forgetOldest();
    }
  }

  /**
   * Forgets the oldest markers while they have expired, or there are too many. Searching all of them would slow down
   * every job, so an expired marker stays for as long as an older one does.
   */
  #forgetOldest(): void {
    for (const [key, { ttlMs, age }] of this.#markers) {
      if (this.#markers.size <= MAX_MARKERS && age.elapsedMs() < ttlMs) return;
      this.#markers.delete(key);
    }
  }

  /** A later run may have replaced the marker, and that one stays. */
  forget({ keys, token }: KeptLock): void {
    for (const key of keys) if (this.#markers.get(key)?.token === token) this.#markers.delete(key);
  }

  /** See `AdmissionOwner`. */
  locksLongerThan(ms: number): readonly OwnLock[] {
    return [...this.#markers].flatMap(([key, { token, ttlMs, age }]) => {
      const leftMs = Math.floor(ttlMs - age.elapsedMs());
      if (leftMs <= 0 || ttlMs <= ms) return [];
      // A marker that a heartbeat finds missing was deleted to let its job run again.
      const lease = { verify: async (): Promise<void> => this.forget({ keys: [key], token }) };
      return { key, token, ttlMs: leftMs, isKeptMarker: true, source: NEVER_RELEASED, lease };
    });
  }
}
