/** Formats the tally of a burst for the terminal. */
import type { Burst } from './bursts';
import type { Tally } from './verdict';

/** The share of a core shows whether the limit worked, and whether a busy machine gave the client less than that. */
export function describeTally({ calls }: Burst, { name, served, errors, tookMs, cpuMs }: Tally): string {
  const pending = Object.values(errors).reduce((left, count) => left - count, calls - served);
  return [
    `  ${name.padEnd(9)}${String(served).padStart(5)} served in ${(tookMs / 1000).toFixed(1).padStart(4)} s`,
    `${Math.round((100 * cpuMs) / tookMs)}% of a core`,
    ...Object.entries({ ...errors, ...(pending > 0 && { pending }) }).map(([kind, count]) => `${count} ${kind}`),
  ].join(', ');
}
