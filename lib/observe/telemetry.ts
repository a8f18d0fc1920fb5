/**
 * The points at which `lib/otel` attaches to the library. Until it does, each of them only forwards, and the
 * main entry point never loads `@opentelemetry/api`.
 *
 * The diagnostics channels cannot serve this purpose, because a subscriber has no way to run a callback under a span.
 */
import type { Gauges, LockEvent } from './LockEvent';

/** What a call is waiting for. */
export interface TracedWait {
  readonly keys: readonly string[];
  readonly kind: { readonly name: string };
  /** Whether LOCK_TIMEOUT is an ordinary result of this wait, as it is for a job that another host is running. */
  readonly expectsTimeout?: boolean | undefined;
}

/** What telemetry needs from a `Lease`. */
export interface TracedLease {
  readonly keys: readonly string[];
  remaining(): number;
}

export interface Telemetry {
  traceWait<T>(wait: TracedWait, acquire: () => T | Promise<T>): Promise<T>;
  /** Must be called in the async context of the call that has acquired the lock. */
  startHold(lease: TracedLease, kind: TracedWait['kind']): void;
  runHolding<T>(lease: object, work: () => T | Promise<T>): T | Promise<T>;
  /** @param error LOCK_LOST or CLOSED, or null if the holder has ended the lease */
  endHold(lease: object, outcome: Promise<{ readonly kind: string }>, error: Error | null): void;
  record(event: LockEvent): void;
}

interface Instrumentation {
  telemetry: Telemetry | null;
  /**
   * The gauges of each `RedisLock` that is open or opening, which may have been opened before the telemetry was
   * attached.
   */
  readonly openLocks: Set<{ readonly name: string | null; readonly read: () => Gauges }>;
}

/** A bundler may give the file that starts the telemetry its own copy of this module, as Next.js does. */
const INSTRUMENTATION = Symbol.for('pip-services4-redlock-node.instrumentation.1');
const shared = globalThis as { [INSTRUMENTATION]?: Instrumentation };

export const instrumentation: Instrumentation = (shared[INSTRUMENTATION] ??= { telemetry: null, openLocks: new Set() });

/** Runs an acquire call, from before it connects until it has the lock or gives up. A result of null means "held". */
export function traceWait<T>(wait: TracedWait, acquire: () => T | Promise<T>): T | Promise<T> {
  const { telemetry } = instrumentation;
  return telemetry === null ? acquire() : telemetry.traceWait(wait, acquire);
}

/**
 * Runs the application's callback under the span of its lease. A nested lease has none, and leaves the span as it is.
 */
export function runHolding<T>(lease: object, work: () => T | Promise<T>): T | Promise<T> {
  const { telemetry } = instrumentation;
  return telemetry === null ? work() : telemetry.runHolding(lease, work);
}
