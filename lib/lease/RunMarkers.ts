/**
 * Remembers the run markers that this process has left on the masters. No lease holds them, so nobody else would write
 * them back to a master that has lost them, and the job would run again in its period.
 */
import type { OwnRunMarker } from '../admission/ownLocks';
import { RUN_MARKER_SUFFIX } from '../protocol/constants';
import { Stopwatch, systemClock } from '../runtime/Stopwatch';

/** A service may run a job for each of a million users, so only the latest markers are remembered. */
const MAX_MARKERS = 1_000;

interface Marker {
  readonly token: string;
  readonly createdAtMs: number;
  readonly ttlMs: number;
  /** A `Stopwatch` counts a suspension of the host too, or a restored marker would last into the next period. */
  readonly age: Stopwatch;
}

type KeptLock = { readonly keys: readonly string[]; readonly token: string; readonly createdAtMs: number };

export class RunMarkers {
  /** By key, the oldest first. */
  readonly #markers = new Map<string, Marker>();

  /** Remembers a lock that is about to be left on the masters for `ttlMs`, if it is a run marker. */
  add({ keys, token, createdAtMs }: KeptLock, ttlMs: number): void {
    for (const key of keys.filter((each) => each.includes(RUN_MARKER_SUFFIX))) {
      this.#markers.delete(key);
      this.#markers.set(key, { token, createdAtMs, ttlMs, age: new Stopwatch(systemClock) });
      this.#makeRoom();
    }
  }

  /**
   * Forgets the expired markers, and then the oldest if there are still too many. Otherwise the expired markers of a
   * thousand short jobs would push out that of a daily one. The search goes past a valid marker only if it needs room.
   */
  #makeRoom(): void {
    const nowMs = performance.now();
    const isFull = this.#markers.size > MAX_MARKERS;
    for (const [key, { ttlMs, age }] of this.#markers) {
      if (nowMs - age.startedMs >= ttlMs) this.#markers.delete(key);
      else if (!isFull) return;
    }
    const [oldest = ''] = this.#markers.keys();
    if (this.#markers.size > MAX_MARKERS) this.#markers.delete(oldest);
  }

  /** A later run may have replaced the marker, and that one stays. */
  forget({ keys, token }: Pick<KeptLock, 'keys' | 'token'>): void {
    for (const key of keys) if (this.#markers.get(key)?.token === token) this.#markers.delete(key);
  }

  /** See `AdmissionOwner`. */
  locksLongerThan(ms: number): readonly OwnRunMarker[] {
    return [...this.#markers].flatMap(([key, { token, createdAtMs, ttlMs, age }]) => {
      const leftMs = Math.floor(ttlMs - age.elapsedMs());
      if (leftMs <= 0 || ttlMs <= ms) return [];
      const forget = (): void => this.forget({ keys: [key], token });
      return { isRunMarker: true, key, token, createdAtMs, ttlMs: leftMs, forget };
    });
  }
}
