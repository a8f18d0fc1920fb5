import type { Lease } from '../../../lib';
import { until } from '../../support/until';

/** Returns the deadline of a lease on the monotonic clock, or 0 if the lease is not valid. */
export function endMs(lease: Lease): number {
  const nowMs = performance.now();
  return lease.isValid() ? nowMs + lease.remaining() : 0;
}

/** Waits until a lease's signal aborts, and returns the latest deadline that the lease had, on the monotonic clock. */
export async function lastEndMs(lease: Lease): Promise<number> {
  const { signal } = lease;
  let latestMs = 0;
  await until(() => {
    latestMs = Math.max(latestMs, endMs(lease));
    return signal.aborted;
  }, 'the signal is aborted');
  return latestMs;
}
