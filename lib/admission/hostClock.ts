/** The timestamps that a process stores in a guard record. */
import type { HostTimestamp } from '../protocol/guardRecord';

/**
 * The current time on this host. It mainly serves to tell one heartbeat from the next, because ages are measured by the
 * masters' clocks and by the reader's own.
 */
export function hostTimestamp(): HostTimestamp {
  return { uptimeMs: Number(process.hrtime.bigint() / 1_000_000n), wallMs: Date.now() };
}

/** Whether a timestamp is a real one, and not the placeholder of a field that no process has written yet. */
export function isRecorded(timestamp: HostTimestamp): boolean {
  return timestamp.uptimeMs !== 0;
}
