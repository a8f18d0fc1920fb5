import type { Lease, RedisLock } from '../../../lib';
import { LONG } from '../../support/until';

/** The key that a holder and its rival compete for. */
export const KEY = 'invoices';

/** Lets a rival try to acquire the key of a lease, and returns how many valid holders that key has afterwards. */
export async function countHolders(lease: Lease, rival: RedisLock): Promise<number> {
  const isGranted = await rival.tryAcquireLock(null, KEY, LONG);
  return Number(isGranted) + Number(lease.isValid());
}
