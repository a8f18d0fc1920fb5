import type { Lease, Locker } from '../../../lib';

/**
 * Reports each lease that `campaign` gets through this locker. A leader is not given its lease, so the public API does
 * not show whether it is nested.
 */
export function watchLeaderLeases(locker: Locker, onLease: (lease: Lease) => void): void {
  const withoutRetryLimit = locker.withoutRetryLimit.bind(locker);
  locker.withoutRetryLimit = (hooks) => {
    const patient = withoutRetryLimit(hooks);
    const runCallback = patient.runCallback.bind(patient);
    patient.runCallback = (lease, ...rest) => {
      onLease(lease);
      return runCallback(lease, ...rest);
    };
    return patient;
  };
}
