/**
 * Mocha root hooks that fail a test if it has left a rejection unhandled.
 *
 * The rejection is reported after the test's cleanup, and is never thrown. Mocha would charge a thrown one to the running
 * hook or to a test that has just passed, and skip the remaining tests in both cases.
 */

/** The rejections since the last test ended. Mocha emits each event twice, so they are stored by their promises. */
const rejections = new Map<Promise<unknown>, unknown>();

function record(reason: unknown, promise: Promise<unknown>): void {
  rejections.set(promise, reason);
}

function takeFirstError(): Error | null {
  const reasons = [...rejections.values()];
  rejections.clear();
  if (reasons.length === 0) return null;
  const [cause] = reasons;
  return new Error(`a rejection was not handled: ${String(cause)}`, { cause });
}

export const mochaHooks = {
  // A worker of a parallel run removes all listeners for this event after each file.
  beforeAll(): void {
    process.on('unhandledRejection', record);
  },

  afterEach(this: Mocha.Context): void {
    const error = takeFirstError();
    // A test that has failed has often not awaited its calls, and those reject when the cleanup closes their lock.
    if (error !== null && this.currentTest?.state === 'passed') (this.test as Mocha.Hook).error(error);
  },

  afterAll(): void {
    const error = takeFirstError();
    if (error !== null) throw error;
  },
};
