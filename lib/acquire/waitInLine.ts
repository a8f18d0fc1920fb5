/** How long a call waits in its `KeyLine`s. If its limits end before its turn has come, it makes a last attempt. */
import { idleClockMs } from '../runtime/loadClocks';
import { ATTEMPT_ALLOWANCE_MS, BUSY_ALLOWANCE_MS } from './AttemptClock';
import type { CallBudget } from './CallBudget';
import type { Cancellation } from './Cancellation';
import type { LinePlace } from './LinePlace';

/** This part of the jitter is added to each delay, because some calls of a burst would draw long delays. */
const JITTER_FRACTION = 0.25;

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
  let endMs = budget.localQueueDeadlineMs(place.lastProgressMs);
  while (place.isWaiting) {
    const reason = await cancellation.sleep(endMs);
    cancellation.throwIfCancelled();
    if (reason !== 'timeout' || !place.isWaiting) continue;
    const extendedMs = budget.localQueueDeadlineMs(place.lastProgressMs, true, roundTripMs);
    if (extendedMs <= endMs) return budget.leaveLine(0);
    const mustAsk = !hasAsked && budget.isDefaultWait && place.lines.some((line) => !line.isCrowded);
    // The lines record the attempt now, or hundreds of calls that wake together after a stall would each send one.
    if (mustAsk && !place.isPollRedundant) return place.lines.forEach(({ clock }) => clock.beforeAttempt());
    endMs = extendedMs;
  }
}

/** For a call that gives up after its retries even if the keys change hands, as those of the drop-in class do. */
export async function spendRetriesInLine({ place, budget, cancellation, roundTripMs }: Call): Promise<void> {
  const readRetriesEndMs = trackEndOfRetries({ place, budget, roundTripMs });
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

/** @returns a function that says when a call's retries end if they begin now, given the attempts of its lines */
function trackEndOfRetries({ place, budget, roundTripMs }: Omit<Call, 'cancellation'>): () => number {
  const { retries, retryTimeoutMs, retryJitterMs } = budget.options;
  const startedMs = performance.now();
  const delaysEndMs = startedMs + retries * Math.max(1, retryTimeoutMs + JITTER_FRACTION * retryJitterMs);
  const readings = place.lines.map(({ clock }) => ({ clock, before: clock.totals }));
  // On Bun and Deno, `busyClockMs` always runs, so it would prolong the calls of an idle process too.
  const startedBusyMs = startedMs - idleClockMs();
  return () => {
    const attemptsMs = readings.map(({ clock: { totals }, before }) => {
      const stalledMs = totals.stalledMs - before.stalledMs;
      // The calls that have piled up during a stall get one more allowance, in which the line can serve them.
      const catchUpMs = Math.min(stalledMs, ATTEMPT_ALLOWANCE_MS);
      return Math.min(totals.waitedMs - before.waitedMs, retries * ATTEMPT_ALLOWANCE_MS + stalledMs) + catchUpMs;
    });
    const busyMs = Math.min(performance.now() - idleClockMs() - startedBusyMs, retries * BUSY_ALLOWANCE_MS);
    // More time would not help a busy process while a key stays with its holder.
    const usefulBusyMs = Math.min(busyMs, place.lastProgressMs - startedMs);
    return delaysEndMs + Math.max(...attemptsMs, usefulBusyMs, retries * roundTripMs);
  };
}
