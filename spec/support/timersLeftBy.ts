import { createHook } from 'node:async_hooks';
import { setImmediate as nextTurn } from 'node:timers/promises';

/**
 * Runs `work`, and returns where each timer was set that is still pending afterwards. Unlike the check after each
 * suite, this also finds timers that do not keep the process alive.
 */
export async function timersLeftBy(work: () => Promise<void>): Promise<readonly string[]> {
  const origins = new Map<{ readonly _destroyed?: boolean }, string>();
  const hook = createHook({
    init(_id, type, _trigger, resource) {
      if (type === 'Timeout') origins.set(resource, new Error('A timer was set').stack ?? '');
    },
  });
  // Mocha sets the timer of a test when the test first waits.
  await nextTurn();
  hook.enable();
  try {
    await work();
    // A timer whose callback has ended the work is marked only after that callback.
    await nextTurn();
  } finally {
    hook.disable();
  }
  return [...origins].filter(([timer]) => timer._destroyed !== true).map(([, origin]) => origin);
}
