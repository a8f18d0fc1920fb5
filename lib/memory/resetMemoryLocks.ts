/** Lets an application's tests start from empty `memory://` masters. */
import { MemoryServer } from './MemoryServer';

/**
 * Deletes every lock on every `memory://` URI. Call it between tests, after closing their `RedisLock` instances. It
 * removes what `close` leaves behind: locks that were not released, the run markers of `oncePer`, and locks that were
 * handed over or released with `keepFor`.
 */
export function resetMemoryLocks(): void {
  MemoryServer.deleteAllLocks();
}
