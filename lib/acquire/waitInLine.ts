/** How long a call waits in its `KeyLine`s. If its limits end before its turn has come, it makes a last attempt. */
import { trackEndOfRetries } from './AttemptClock';
import type { CallBudget } from './CallBudget';
import type { Cancellation } from './Cancellation';
import type { LinePlace } from './LinePlace';

interface Call {
  readonly place: LinePlace;
  readonly budget: CallBudget;
  readonly cancellation: Cancellation;
  /** The least time that an attempt takes, which is a part of every retry that the call does not send. */
  readonly roundTripMs: number;
}

/**
 * Waits as in the local queue: until the timeout, or without one for as long as the keys change hands. But the calls
 * ahead of a payment ask only for the shop, and would never notice that its customer stays locked. After one retry
 * window, the default wait therefore returns early, for one attempt out of turn.
 */
export async function waitInLine({ place, budget, cancellation, roundTripMs }: Call, hasAsked: boolean): Promise<void> {
  const mustAsk = !hasAsked && budget.isDefaultWait && place.lines.some((line) => !line.isCrowded);
  let endMs = budget.localQueueDeadlineMs(place.lastProgressMs);
  while (place.isWaiting) {
    const reason = await cancellation.sleep(endMs);
    cancellation.throwIfCancelled();
    if (reason !== 'timeout' || !place.isWaiting) continue;
    const extendedMs = budget.localQueueDeadlineMs(place.lastProgressMs, true, roundTripMs);
    if (extendedMs <= endMs) return budget.leaveLine(0);
    if (mustAsk && !place.isPollRedundant) return;
    endMs = extendedMs;
  }
}

/** For a call that gives up after its retries even if the keys change hands, as those of the drop-in class do. */
export async function spendRetriesInLine({ place, budget, cancellation, roundTripMs }: Call): Promise<void> {
  const readRetriesEndMs = trackEndOfRetries(place.lines, budget.options, roundTripMs);
  let retriesEndMs = readRetriesEndMs();
  let sleptUntilMs = 0;
  while (place.isWaiting) {
    const endMs = Math.min(budget.attemptDeadlineMs(), retriesEndMs);
    if (endMs <= sleptUntilMs) return budget.leaveLine(0);
    if ((await cancellation.sleep(endMs)) === 'timeout') sleptUntilMs = Math.max(endMs, performance.now());
    cancellation.throwIfCancelled();
    // A test may fake the timers but not the clock, and any allowance would then repeat the whole sleep.
    if (performance.now() < sleptUntilMs) continue;
    retriesEndMs = readRetriesEndMs();
    // The drop-in class's timeout is meant for hung masters, and not for a busy process whose line is moving.
    budget.hasMetBacklog = performance.now() - place.lastProgressMs < budget.options.retryTimeoutMs;
  }
  budget.leaveLine(retriesEndMs - performance.now(), roundTripMs);
}
