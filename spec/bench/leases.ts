/** Acquires and releases a lease. */
import type { TryLeaseOptions } from '../../lib';
import type { Master } from '../support/Master';
import { openLock } from './contenders';
import type { Contender } from './measure';

const TTL_MS = 10_000;

export async function byLease(
  masters: readonly Master[],
  options: TryLeaseOptions,
  version: string,
): Promise<Contender> {
  const lock = await openLock(masters, version);
  return {
    name: 'this library',
    pair: async (key) => {
      const lease = await lock.tryAcquireLease('bench', key, TTL_MS, options);
      if (lease === null) throw new Error(`${key} was not granted`);
      await lease.release();
    },
    close: () => lock.close('bench'),
  };
}
