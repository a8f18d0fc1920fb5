/**
 * A recovery of a few locks is over within milliseconds. Specs that act or observe while a master is recovering make it
 * last as long as it would with millions of keys.
 */
import { LockCopier } from '../../lib/admission/LockCopier';
import { MasterError } from '../../lib/protocol/errors';
import { sleep } from '../../lib/runtime/sleep';

const RECOVERY_MS = 2_000;

/** Delays each copy in this process until the incarnation is this old. Returns a function that undoes this. */
export function slowDownRecoveries(recoveryMs = RECOVERY_MS): () => void {
  // eslint-disable-next-line @typescript-eslint/unbound-method
  const { copy } = LockCopier.prototype;
  LockCopier.prototype.copy = async function (this: LockCopier, target, ...rest) {
    const { master, signal, guardState, ageTracker } = target;
    const delayMs = recoveryMs - ageTracker.minAgeMs(guardState.incarnation);
    if (delayMs > 0) {
      const message = 'may have lost locks; restoring them from the other masters';
      master.reportNotVoting(new MasterError(master.address, 'recovering', message));
      await sleep(delayMs, signal);
    }
    return copy.call(this, target, ...rest);
  };
  return () => {
    LockCopier.prototype.copy = copy;
  };
}

/** Slows down the recoveries of a suite. Call it in the body of the suite. */
export function useSlowRecoveries(recoveryMs = RECOVERY_MS): void {
  let restore = (): void => {};
  before('slow down recoveries', () => void (restore = slowDownRecoveries(recoveryMs)));
  after('restore the speed of recoveries', () => restore());
}
