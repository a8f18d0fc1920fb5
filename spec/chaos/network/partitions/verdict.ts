/** Judges what the clients on the two sides of a partition have seen. */

/** The control omits the remedy. If it had one holder too, the partition would say nothing about the remedy. */
export type Variant = 'remedy' | 'control';

/** The times are counted from the start of the partition. */
export interface Outcome {
  /** How many of the two clients had a valid lease on the same key at once. */
  readonly holders: number;
  /** When the side that was cut off last granted a free lock. */
  readonly lastOldGrantMs: number;
  /** When the other side granted the contested lock, after its failover. */
  readonly newGrantMs: number;
}

/** Why the trial has failed, or null if it has passed. */
export function findFailure(variant: Variant, { holders, lastOldGrantMs, newGrantMs }: Outcome): string | null {
  if (variant === 'control') return holders === 2 ? null : 'The control did not lead to two holders.';
  if (holders !== 1) return `The lock had ${holders} holders in spite of the remedy.`;
  return lastOldGrantMs < newGrantMs ? null : 'Both sides granted locks in spite of the remedy.';
}

export function describeOutcome({ holders, lastOldGrantMs, newGrantMs }: Outcome): string {
  const seconds = (ms: number): string => `${(ms / 1000).toFixed(1)} s`;
  return (
    `Holders: ${holders}. The side that was cut off granted its last lock after ${seconds(lastOldGrantMs)}, ` +
    `and the other side its first after ${seconds(newGrantMs)}.`
  );
}
