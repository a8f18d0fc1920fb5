import { instrumentation } from '../observe/telemetry';
import { Meters } from './Meters';
import { endHold, runHolding, startHold, traceWait } from './spans';

/**
 * Reports every lock of this process to OpenTelemetry, through the global tracer and meter providers. Call it once at
 * startup, before or after the SDK is started. Further calls do nothing.
 *
 * Each call that wants a lock gets the span `redlock wait`, and each lease gets the span `redlock hold`. Both are children
 * of the caller's span, and have the attributes `redlock.key`, `redlock.kind` and `redlock.outcome`. A `withLock` callback
 * runs under the second span, whose status is an error if the lock is lost. Renewals have no spans.
 *
 * The metrics have the same names as those of the `counters` option, with durations in seconds. Their attributes never
 * contain a key or a token.
 *
 * ### Example ###
 *
 * ```ts
 * import { instrumentLocks } from 'pip-services4-redlock-node/opentelemetry';
 *
 * instrumentLocks();
 * ```
 */
export function instrumentLocks(): void {
  if (instrumentation.telemetry !== null) return;
  const meters = new Meters();
  meters.awaitSdk();
  instrumentation.telemetry = { traceWait, startHold, runHolding, endHold, record: (event) => meters.record(event) };
}
