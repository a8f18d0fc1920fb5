/**
 * The race of a flight's hosts for the write lock, when the value is still missing after they have waited as readers.
 *
 * If the losers stayed in the wait queue, each would have to hold the lock once to find the winner's value, and they
 * would return one after another. So a host leaves the race when it sees the winner. A time limit would not do: between
 * regions, readers and split votes can delay the winner for seconds, and hosts that left by then would add to that.
 */
import type { AttemptResult } from '../api/addOns';
import type { Locker } from '../api/Locker';
import type { LockerOptions } from '../api/options';
import { isPresent } from '../contract/argumentChecks';
import type { Lease } from '../lease/Lease';
import { abortOnAny } from '../runtime/onAbort';

/**
 * Waits for the write lock until an attempt finds that one other caller holds it.
 *
 * @returns null in that case, or if the caller's signal has fired
 */
export async function acquireUnlessBeaten(
  write: Locker,
  quorum: number,
  options: LockerOptions,
): Promise<Lease | null> {
  const race = new AbortController();
  const onAttempt = (result: AttemptResult): void => {
    if (showsHolder(result, quorum)) race.abort();
  };
  const disconnect = abortOnAny(race, [options.signal].filter(isPresent));
  try {
    return await write.withoutRetryLimit({ onAttempt }).acquire({ ...options, signal: race.signal });
  } catch (error) {
    if (race.signal.aborted) return null;
    throw error;
  } finally {
    disconnect();
  }
}

/**
 * Several readers have no holder id, and neither has a reservation. A contender on fewer masters than a quorum may
 * still roll back. A refusal does not tell the last remaining reader from a writer, so a host can leave the race too
 * early, which costs it one more wait as a reader.
 */
function showsHolder(result: AttemptResult, quorum: number): boolean {
  if (result.kind !== 'taken') return false;
  const ids = result.masterVotes.flatMap(({ vote }) => (vote?.kind === 'taken' ? (vote.holderId ?? []) : []));
  return ids.some((id) => ids.filter((other) => other === id).length >= quorum);
}
