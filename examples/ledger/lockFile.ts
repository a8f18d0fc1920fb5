/** Writes the lock configuration that all of the demo's workers read. */
import { writeFileSync } from 'node:fs';

/** The TTL frees a lock that is not released, because its worker died or too few masters received the release. */
export const TTL_MS = 5_000;

/** The address of a master. */
export interface Address {
  readonly host: string;
  readonly port: number;
}

export function writeLockFile(file: string, connections: readonly Address[]): void {
  const options = {
    // After this time, every lock that a restarted master lost has expired.
    restart_guard: TTL_MS,
  };
  writeFileSync(file, JSON.stringify({ connections: connections.map(({ host, port }) => ({ host, port })), options }));
}
