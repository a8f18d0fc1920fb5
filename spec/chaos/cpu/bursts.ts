/** The bursts of calls that `--cpu` makes, and the APIs through which it makes them. */

/** The APIs of this library. Each is compared with `redlock`. */
export const APIS = ['facade', 'withLock', 'drop-in'] as const;
export type Api = (typeof APIS)[number];
export type ClientName = Api | 'redlock';

/** Calls that one process starts in the same tick. */
export interface Burst {
  readonly name: string;
  readonly calls: number;
  /** The calls are spread evenly over this many keys. */
  readonly keys: number;
  readonly retries: number;
  readonly ttlMs: number;
  /** The synchronous work that each call does under its lock. */
  readonly workMs: number;
  /** How long a call then keeps its lock. If this exceeds the TTL, the lock is renewed. */
  readonly holdMs: number;
}

/** Ten retries are the default of `redlock`. */
const DEFAULTS = { retries: 10, ttlMs: 30_000, workMs: 0, holdMs: 0 };

export const BURSTS: readonly Burst[] = [
  { ...DEFAULTS, name: 'one-key', calls: 200, keys: 1 },
  { ...DEFAULTS, name: 'one-key-large', calls: 600, keys: 1 },
  { ...DEFAULTS, name: 'ten-keys', calls: 600, keys: 10 },
  { ...DEFAULTS, name: 'free-keys', calls: 2000, keys: 2000, retries: 2, workMs: 1 },
  { ...DEFAULTS, name: 'renewed', calls: 500, keys: 500, ttlMs: 5000, holdMs: 8000 },
];
