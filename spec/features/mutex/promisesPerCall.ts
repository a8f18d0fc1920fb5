/** Counts the promises that one locked call creates. Unlike a timing, this count does not depend on the machine's load. */
import { promiseHooks } from 'node:v8';

const CALLS = 200;

/** The median over many calls, so that the occasional heartbeat does not count. It includes the caller's own `await`. */
export async function promisesPerCall(call: () => Promise<unknown>): Promise<number> {
  for (let index = 0; index < CALLS; index += 1) await call();
  let count = 0;
  const counts: number[] = [];
  const stop = promiseHooks.onInit(() => (count += 1)) as () => void;
  for (let index = 0; index < CALLS; index += 1) {
    count = 0;
    await call();
    counts.push(count);
  }
  stop();
  return counts.sort((left, right) => left - right)[CALLS / 2] ?? NaN;
}
