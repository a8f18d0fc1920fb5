/**
 * The machine's monotonic clock, in ms. All processes read the same clock (CLOCK_MONOTONIC on Linux), so their times
 * can be compared.
 */
export function nowMs(): number {
  return Number(process.hrtime.bigint()) / 1e6;
}
