/** Decides whether each API has kept up with `redlock` in a burst. */
import type { ClientName } from './bursts';

/** Each API must serve this percentage of the calls that `redlock` serves. */
export const MIN_PERCENT = 95;
/** A call that is still pending after this time has not been served. */
export const BURST_LIMIT_MS = 45_000;

/** What became of one client's calls. */
export interface Tally {
  readonly name: ClientName;
  /** The calls that acquired their lock, did their work and released it without an error. */
  readonly served: number;
  /** The number of failed calls, by the error's code or name. */
  readonly errors: Readonly<Record<string, number>>;
  readonly tookMs: number;
  readonly cpuMs: number;
}

export function findViolations(tallies: readonly Pick<Tally, 'name' | 'served'>[]): readonly string[] {
  const baseline = tallies.find(({ name }) => name === 'redlock')?.served ?? 0;
  // Any result would pass against a baseline of zero, even if the masters were down.
  if (baseline === 0) return ['redlock served no call, so there is nothing to compare with'];
  return tallies
    .filter(({ served }) => 100 * served < MIN_PERCENT * baseline)
    .map(({ name, served }) => `${name} served ${served} calls, less than ${MIN_PERCENT}% of redlock's ${baseline}`);
}
