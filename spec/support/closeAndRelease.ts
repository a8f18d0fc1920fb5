import type { RedisLock } from '../../lib';
import { LIFECYCLE } from '../../lib/api/internalMembers';

/**
 * Closes a lock, and releases what it still holds, as holders do that stop at once. After `close` alone, those locks
 * would block the next test until they expire, and each test would spend the time that `close` gives the holders.
 */
export async function closeAndRelease(lock: RedisLock): Promise<void> {
  const leases = lock[LIFECYCLE].session?.leases.validLeases() ?? [];
  // `close` comes first, so that no waiter of this instance gets a lock that is released here.
  await Promise.all([lock.close(null), ...leases.map((lease) => lease.release())]);
}
