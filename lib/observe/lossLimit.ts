/**
 * Limits how many lost locks are logged. An overloaded process can lose 100,000 leases within seconds, and a log line
 * costs more than a renewal, so logging each loss would make it lose the remaining leases too.
 */
import type { EventSink } from './LockEvent';

const MAX_LOGGED_LOSSES = 10;
const WINDOW_MS = 1_000;

/** Passes on all events, except the `lost` and `gone` events beyond the limit. The log says where some are missing. */
export function limitLosses(log: EventSink): EventSink {
  let windowStartMs = -Infinity;
  let lossesInWindow = 0;
  const note = (message: string): unknown => log({ kind: 'warning', context: null, message });
  return (event) => {
    if (event.kind !== 'lost' && event.kind !== 'gone') return log(event);
    const nowMs = performance.now();
    const omitted = lossesInWindow - MAX_LOGGED_LOSSES;
    const startsWindow = nowMs - windowStartMs >= WINDOW_MS;
    if (startsWindow) windowStartMs = nowMs;
    lossesInWindow = startsWindow ? 1 : lossesInWindow + 1;
    if (startsWindow && omitted > 0) {
      return Promise.all([note(`${omitted} earlier warnings about lost locks were left out of this log`), log(event)]);
    }
    if (lossesInWindow <= MAX_LOGGED_LOSSES) return log(event);
    if (lossesInWindow > MAX_LOGGED_LOSSES + 1) return;
    return note(
      `More locks are being lost. Only ${MAX_LOGGED_LOSSES} per second are logged, but the metrics count all`,
    );
  };
}
