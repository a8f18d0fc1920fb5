/** Clocks that tell the delays of this process from those of the servers. */

/**
 * A clock that stops while this process is busy, so that its own delays are not blamed on the servers. Fake
 * timers and Deno lack it.
 */
export function idleClockMs(): number {
  // Bun reports a constant idle time once `node:perf_hooks` has been imported, so every delay would measure as zero.
  // Its CPU time stands in for the time in which it was busy.
  if ('Bun' in globalThis) return performance.now() - process.cpuUsage().user / 1000;
  return (performance as Partial<typeof performance>).nodeTiming?.idleTime ?? performance.now();
}

/**
 * A clock that runs while this process may be busy. Bun and Deno do not report their idle time, so there it always
 * runs. CPU time is no substitute: it leaves out the waits for a CPU quota, so a batch with a low one would time out.
 */
export const busyClockMs = (): number =>
  performance.now() - ('Bun' in globalThis || 'Deno' in globalThis ? 0 : idleClockMs());
