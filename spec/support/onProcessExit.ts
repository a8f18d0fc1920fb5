const cleanups = new Set<() => void>();
let hooked = false;

/**
 * Calls `cleanup` synchronously when this process exits, whether normally, through `process.exit` or on a catchable
 * signal, so that nothing outlives a test run. Cleanups run in reverse order, because a child process must be killed
 * before the folder that it writes to is removed.
 *
 * Start such a program with `node --require tsx/cjs`. The `tsx` launcher can kill a child that is busy when a signal arrives.
 *
 * @returns a function that unregisters `cleanup`
 */
export function onProcessExit(cleanup: () => void): () => void {
  if (!hooked) {
    hooked = true;
    process.on('exit', runCleanups);
    for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) process.on(signal, exitOnSignal);
  }
  cleanups.add(cleanup);
  return () => cleanups.delete(cleanup);
}

/** Runs every cleanup, even if one throws. The process then fails with that error. */
function runCleanups(): void {
  const cleanup = [...cleanups].at(-1);
  if (!cleanup) return;
  cleanups.delete(cleanup);
  try {
    cleanup();
  } finally {
    runCleanups();
  }
}

function exitOnSignal(signal: NodeJS.Signals): void {
  // If there is another listener, such as Mocha's for SIGINT, it decides when to exit, and 'exit' fires then.
  const isAlone = process.listenerCount(signal) === 1;
  // This listener stays during the cleanups. npm can deliver Ctrl+C twice, and the second signal would cut them off.
  if (isAlone) runCleanups();
  process.off(signal, exitOnSignal);
  if (isAlone) process.kill(process.pid, signal);
}
