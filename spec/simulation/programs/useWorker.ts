import { join } from 'node:path';
import { Child } from '../../support/Child';
import type { Tasks } from './worker';

type RunTask = <Name extends keyof Tasks>(
  name: Name,
  argument: Parameters<Tasks[Name]>[0],
) => Promise<ReturnType<Tasks[Name]>>;

/** Returns a function that runs a task of `worker.ts`. Call it in the body of a suite. */
export function useWorker(): RunTask {
  let worker: Child<object> | undefined;
  let isIdle = false;
  after(() => worker?.kill());
  return async (name, argument) => {
    // After a test has timed out, the worker is still busy with its task, and the next test would get that result.
    if (worker === undefined || !isIdle) {
      await worker?.kill();
      worker = new Child(join(__dirname, 'worker.ts'), [], { execArgv: ['--max-semi-space-size=64'] });
    }
    isIdle = false;
    const result = await worker.request<never>([name, argument]);
    isIdle = true;
    return result;
  };
}
