/**
 * Returns code after which timers with one of these delays outlast the test. A program uses it to take a limit of the
 * shutdown out of the race with a busy machine, or to show that something else ends the wait.
 */
export const stretchTimers = (...delaysMs: readonly number[]): string => `{
  const { setTimeout: start } = globalThis;
  globalThis.setTimeout = (run, ms, ...rest) => start(run, [${delaysMs.join()}].includes(ms) ? 600_000 : ms, ...rest);
}`;
