/** The bursts of calls that `--cpu` makes, and the APIs through which it makes them. */
import type { KEY_SHAPES } from '../../support/keyShapes';

/** The APIs of this library. Each is compared with `redlock`. */
export const APIS = ['facade', 'withLock', 'drop-in'] as const;
export type Api = (typeof APIS)[number];
export type ClientName = Api | 'redlock';

/** Calls that one process starts in the same tick. */
export interface Burst {
  readonly name: string;
  readonly calls: number;
  /** The calls are spread evenly over this many keys, or draw their keys in this shape. */
  readonly keys: number | keyof typeof KEY_SHAPES;
  readonly retries: number;
  /** Each call of `redlock` and of the drop-in class draws its `retryDelay` from a range of this width. */
  readonly delaySpreadMs: number;
  readonly notify: boolean;
  readonly ttlMs: number;
  /** The synchronous work that each call does under its lock. */
  readonly workMs: number;
  /** How long a call then keeps its lock. If this exceeds the TTL, the lock is renewed. */
  readonly holdMs: number;
}

/** Ten retries are the default of `redlock`. */
const DEFAULTS = { retries: 10, delaySpreadMs: 0, notify: true, ttlMs: 30_000, workMs: 0, holdMs: 0 };

export const BURSTS: readonly Burst[] = [
  { ...DEFAULTS, name: 'one-key', calls: 200, keys: 1 },
  { ...DEFAULTS, name: 'one-key-large', calls: 600, keys: 1 },
  { ...DEFAULTS, name: 'ten-keys', calls: 600, keys: 10 },
  { ...DEFAULTS, name: 'payments', calls: 200, keys: 'payments' },
  { ...DEFAULTS, name: 'transfers', calls: 200, keys: 'transfers' },
  { ...DEFAULTS, name: 'mixed-lists', calls: 200, keys: 'one key, alone or in a list' },
  { ...DEFAULTS, name: 'varied-delays', calls: 200, keys: 1, delaySpreadMs: 100 },
  { ...DEFAULTS, name: 'no-notify', calls: 200, keys: 1, notify: false },
  { ...DEFAULTS, name: 'free-keys', calls: 2000, keys: 2000, retries: 2, workMs: 1 },
  { ...DEFAULTS, name: 'renewed', calls: 500, keys: 500, ttlMs: 5000, holdMs: 8000 },
];
