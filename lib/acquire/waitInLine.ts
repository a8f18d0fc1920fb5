/** How long a call waits in its `KeyLine`s. If its limits end before its turn has come, it makes a last attempt. */
import type { AcquireSession } from './AcquireSession';
import { startRetryTimer } from './AttemptClock';
import type { CallBudget } from './CallBudget';
import type { Cancellation } from './Cancellation';
import type { LinePlace } from './LinePlace';

/**
 * Waits as in the local queue: until the timeout, or without one for as long as the keys change hands. But the calls
 * ahead of a payment ask only for the shop, and would never notice that its customer stays locked. After one retry
 * window, the default wait therefore returns early, for one attempt out of turn.
 */
export async function waitInLine(
  place: LinePlace,
  budget: CallBudget,
  cancellation: Cancellation,
  hasAsked: boolean,
): Promise<void> {
  const mustAsk = !hasAsked && budget.isDefaultWait && place.lines.some((line) => !line.isCrowded);
  let endMs = budget.localQueueDeadlineMs(place.lastProgressMs);
  while (place.isWaiting) {
    const reason = await cancellation.sleep(endMs);
    cancellation.throwIfCancelled();
    if (reason !== 'timeout' || !place.isWaiting) continue;
    const extendedMs = budget.localQueueDeadlineMs(place.lastProgressMs, true);
    if (extendedMs <= endMs) return budget.limitRetries(0);
    if (mustAsk && !place.isPollRedundant) return;
    endMs = extendedMs;
  }
}

/** For a call that gives up after its retries even if the keys change hands, as those of the drop-in class do. */
export async function spendRetriesInLine(
  place: LinePlace,
  budget: CallBudget,
  cancellation: Cancellation,
  { masters }: AcquireSession['masterSet'],
): Promise<void> {
  const shortestMs = Math.min(...masters.map(({ connection }) => connection.roundTrips.minMs));
  const roundTripMs = shortestMs === Infinity ? 0 : shortestMs;
  const readRetriesEndMs = startRetryTimer(place.lines, budget.options, roundTripMs);
  let retriesEndMs = readRetriesEndMs();
  let sleptUntilMs = 0;
  while (place.isWaiting) {
    const endMs = Math.min(budget.attemptDeadlineMs(), retriesEndMs);
    if (endMs <= sleptUntilMs) return budget.limitRetries(0);
    if ((await cancellation.sleep(endMs)) === 'timeout') sleptUntilMs = Math.max(endMs, performance.now());
    cancellation.throwIfCancelled();
    // A test may fake the timers but not the clock, and any allowance would then repeat the whole sleep.
    if (performance.now() < sleptUntilMs) continue;
    retriesEndMs = readRetriesEndMs();
    // The drop-in class's timeout is meant for hung masters, and not for a busy process whose line is moving.
    budget.hasMetBacklog = performance.now() - place.lastProgressMs < budget.options.retryTimeoutMs;
  }
  budget.limitRetries(retriesEndMs - performance.now(), roundTripMs);
}
