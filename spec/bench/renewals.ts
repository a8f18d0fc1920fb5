/** Measures the cost of holding and renewing many leases at once. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Lease, RedisLock } from '../../lib';

/** The number of concurrent acquires or releases. */
const LANES = 64;

export async function acquireMany(lock: RedisLock, count: number, ttlMs: number): Promise<readonly Lease[]> {
  const leases: Lease[] = [];
  let started = 0;
  const lane = async (): Promise<void> => {
    while (started < count) {
      const key = `bench:renewed:${(started += 1)}`;
      const lease = await lock.tryAcquireLease('bench', key, ttlMs, { autoRenew: true });
      if (lease === null) throw new Error(`${key} was not granted`);
      leases.push(lease);
    }
  };
  await Promise.all(Array.from({ length: LANES }, lane));
  return leases;
}

export async function releaseMany(leases: readonly Lease[]): Promise<void> {
  const remaining = [...leases];
  const lane = async (): Promise<void> => {
    for (let lease = remaining.pop(); lease !== undefined; lease = remaining.pop()) await lease.release();
  };
  await Promise.all(Array.from({ length: LANES }, lane));
}

/** Waits, and returns the CPU time that this process used meanwhile. */
export async function cpuMsDuring(durationMs: number): Promise<number> {
  const before = process.cpuUsage();
  await sleep(durationMs);
  const { user, system } = process.cpuUsage(before);
  return (user + system) / 1000;
}
