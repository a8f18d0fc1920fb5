/** Which callbacks of `withLock` and `using` a shutdown waits for, under any lock of the process. */
import { countRoutines, listSections } from '../../api/addOns';

/**
 * Returns a function that counts the running callbacks, except those whose lease has ended by now. Such a callback may
 * hang for good, as after `maxHold`, and would otherwise delay and fail the next shutdown.
 */
export function watchCallbacks(): () => number {
  const abandoned = new Set(listSections().filter(({ lease }) => !lease.isValid()));
  return () => countRoutines() + listSections().filter((section) => !abandoned.has(section)).length;
}
