/** The IPC messages between the benchmark and its worker processes. */
import type { Endpoint } from './Endpoint';

/** The library being measured: this one, or the `redlock` package by itself. */
export const SIDES = ['this library', 'redlock alone'] as const;
export type Side = (typeof SIDES)[number];
/** The libraries that are compared without contention, on one busy key, and in their cost to the masters. */
export const LIBRARIES = [...SIDES, 'redis-semaphore'] as const;
export type Library = (typeof LIBRARIES)[number];
/** The sides of the other libraries whose ioredis clients have `enableAutoPipelining`. */
export const AUTO_PIPELINED = {
  'redlock alone': 'redlock auto-pipelined',
  'redis-semaphore': 'redis-semaphore auto-pipelined',
} as const;
export type Peer = keyof typeof AUTO_PIPELINED;
/** Every configuration of every library. */
export const COMPETITORS = [...LIBRARIES, ...Object.values(AUTO_PIPELINED)] as const;
export type Competitor = (typeof COMPETITORS)[number];

export function libraryOf(competitor: Competitor): Library {
  if (competitor === AUTO_PIPELINED['redlock alone']) return 'redlock alone';
  return competitor === AUTO_PIPELINED['redis-semaphore'] ? 'redis-semaphore' : competitor;
}

export function competitorsOf(libraries: readonly Library[]): readonly Competitor[] {
  return COMPETITORS.filter((competitor) => libraries.includes(libraryOf(competitor)));
}

export function clientOptionsOf(competitor: Competitor): { readonly enableAutoPipelining: boolean } {
  return { enableAutoPipelining: competitor !== libraryOf(competitor) };
}

/** The side to which the ratios that are printed during a run refer. */
export const BASELINE: Side = 'redlock alone';

/** A call that is due `afterMs` after the start of a measurement. */
export interface Arrival {
  readonly afterMs: number;
  readonly keys: readonly string[];
  /** If it is given, the only key names a semaphore of this size. */
  readonly permits?: number | undefined;
}

export interface Outcome {
  readonly isServed: boolean;
  /** The time from when the call was due until it got its lock or gave up. */
  readonly waitMs: number;
}

/** What the benchmark asks a worker to do. Times are on the monotonic clock, which all processes share. */
export type Order =
  /** Closes the previous clients and opens this many new ones, each with its own connections. */
  | {
      readonly kind: 'open';
      readonly side: Competitor;
      readonly clients: number;
      readonly masters: readonly Endpoint[];
      /** The directory of another version of this library. */
      readonly version?: string;
    }
  /** Runs critical sections under one key until the deadline. */
  | {
      readonly kind: 'contend';
      readonly key: string;
      /** The number of concurrent callers per client. */
      readonly waiters: number;
      readonly fromMs: number;
      readonly deadlineMs: number;
    }
  /** Starts each call when it is due, whether or not earlier ones have ended. */
  | {
      readonly kind: 'serve';
      readonly arrivals: readonly Arrival[];
      readonly fromMs: number;
      readonly holdMs: number;
      readonly timeoutMs: number;
    }
  | { readonly kind: 'acquire'; readonly key: string; readonly timeoutMs: number }
  | { readonly kind: 'release'; readonly key: string }
  | { readonly kind: 'close' };

/** The reply to each kind of order. */
export interface Replies {
  readonly open: null;
  /** The number of critical sections that the worker completed before the deadline, and its longest wait until then. */
  readonly contend: { readonly sections: number; readonly longestWaitMs: number };
  readonly serve: readonly Outcome[];
  readonly acquire: { readonly requestedMs: number; readonly heldMs: number };
  /** When the release started. */
  readonly release: number;
  readonly close: null;
}

export interface Request {
  readonly id: number;
  readonly order: Order;
}

export type Response =
  | { readonly kind: 'done'; readonly id: number; readonly reply: Replies[Order['kind']] }
  | { readonly kind: 'failed'; readonly id: number; readonly reason: string };
