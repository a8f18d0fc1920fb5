/** Clocks that tell the delays of this process from those of the servers. */

/**
 * A clock that stops while this process is busy, so that its own delays are not blamed on the servers. Fake
 * timers and other runtimes may lack it.
 */
export function idleClockMs(): number {
  // Bun reports a constant idle time once `node:perf_hooks` has been imported, so every delay would measure as zero.
  // Its CPU time stands in for the time in which it was busy.
  if ('Bun' in globalThis) return performance.now() - process.cpuUsage().user / 1000;
  return (performance as Partial<typeof performance>).nodeTiming?.idleTime ?? performance.now();
}

/** A clock that runs only while this process is busy. It does not advance where the idle time is unknown. */
export const busyClockMs = (): number => performance.now() - idleClockMs();
