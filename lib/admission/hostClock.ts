/** The timestamps that a process stores in a guard record. */
import type { HostTimestamp } from '../protocol/guardRecord';

/**
 * The current time on this host. It mainly serves to tell one heartbeat from the next, because ages are measured by the
 * masters' clocks and by the reader's own. The format requires a host id. It is empty, so that no reader takes the
 * timestamp for one of its own host and compares it with its own clocks.
 */
export function hostTimestamp(): HostTimestamp {
  return { hostId: '', uptimeMs: Number(process.hrtime.bigint() / 1_000_000n), wallMs: Date.now() };
}

/** Whether a timestamp is a real one, and not the placeholder of a field that no process has written yet. */
export function isRecorded(timestamp: HostTimestamp): boolean {
  return timestamp.uptimeMs !== 0;
}
