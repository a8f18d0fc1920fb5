import { instrumentation } from '../observe/telemetry';
import { Meters } from './Meters';
import { endHold, runHolding, startHold, traceWait } from './spans';

/**
 * Reports every lock of this process to OpenTelemetry, through the global tracer and meter providers. Call it once at
 * startup, before or after the SDK is started. Further calls do nothing.
 *
 * Each call that wants a lock gets the span `redlock wait`, and each lease gets the span `redlock hold`. Both are
 * children of the caller's span.
 *
 * - `redlock wait` covers the call until it has the lock, including the first connection. Its `redlock.outcome` is
 *   `ok`, `refused` (a single attempt) or `cancelled` (by a signal or `close`), or one of the errors `timed-out` and
 *   `failed`.
 * - `redlock hold` covers the lease, until it ends. Its outcome is `released`, `kept`, `handed-over`, `unconfirmed` or
 *   `closed`, or the error `lost`.
 * - A span with an error has the code in `error.type`. A timeout of `oncePer`, `campaign` or a flight is not an error,
 *   because those wait as a matter of course. A lock that is left to expire counts as `lost`.
 *   If discovery or a credential function throws, the type is `_OTHER`, and the text is left out as a possible secret.
 * - Both spans have `redlock.key`, with several keys joined by commas and cut at 1,024 characters. An error's message
 *   is cut at 4,096.
 * - Both have `redlock.kind`, which is `exclusive` for a mutex or a writer, `reader` or `semaphore`. It is `flight` for
 *   a caller that waits for a computation in its own process.
 * - The callbacks of `withLock`, `oncePer`, `campaign`, `compute` and `Redlock.using` run under `redlock hold`. Code
 *   after `acquire()` stays under the caller's span.
 * - A nested call that reuses a lock has no holding span of its own. `adoptLease` starts one in its caller's trace.
 * - Renewals have no spans, and belong to no trace.
 * - With several masters, the locks of a busy process share script calls. If you also trace `ioredis`, the span of such
 *   a call names `redlock:guard` as its key, and does not show one lock's error.
 *
 * The metrics have the same names as those of the `counters` option. Durations are histograms in seconds, and gauges
 * are read at each collection. `redlock.ready` and `redlock.round_trip` have the attribute `redlock.master`, and the
 * gauges of an instance with a Pip.Services descriptor have `redlock.name`. There are no other attributes, so a metric
 * never contains a key or a token.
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
