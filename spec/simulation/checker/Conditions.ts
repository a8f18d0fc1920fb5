import { GUARD_MS } from '../schedule/Schedule';

/** Records which faults have occurred so far. The checkers use it to decide which guarantees still apply. */
export class Conditions {
  /** True until the first fault. Until then, every call must succeed. */
  isFaultFree = true;
  /** Whether applications differ in host names, membership or key prefix. Each then recovers the masters separately. */
  hasSeveralSets = false;
  /** Whether any client has been unable to reach a master. */
  hadOutage = false;
  /**
   * Whether an assumption behind mutual exclusion has been broken: somebody deleted a lock or changed a master's clock,
   * or a process has no reliable clock.
   */
  mayHaveTwoHolders = false;
  /** Whether some process has no clock that measures elapsed time correctly. */
  hasUnreliableClock = false;
  /** Until this time, a single master may lack the locks that their holders are about to write back. */
  restoringUntilMs = 0;
  /** The last time at which one master lacked its data while another one was down, cut off or not admitted. */
  doubleFailureMs = -Infinity;

  /** @param doHoldersReturn see `Schedule.doHoldersReturn` */
  constructor(readonly doHoldersReturn: boolean) {}

  /**
   * Whether a run marker that was written at one time may be gone at a later one. A quarantine outlasts any other lock,
   * but a marker that is older than the restart guard is promised to survive only one failure at a time.
   */
  mayHaveLostMarker(writtenMs: number, readMs: number): boolean {
    return readMs - writtenMs >= GUARD_MS && this.doubleFailureMs >= writtenMs;
  }
}
