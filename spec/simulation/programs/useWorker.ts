import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { forkTypescript } from '../../support/typescript';
import type { Tasks } from './worker';

type RunTask = <Name extends keyof Tasks>(
  name: Name,
  argument: Parameters<Tasks[Name]>[0],
) => Promise<ReturnType<Tasks[Name]>>;

/** Returns a function that runs a task of `worker.ts`. Call it in the body of a suite. */
export function useWorker(): RunTask {
  let worker: ChildProcess;
  let exited: Promise<unknown>;
  before(() => {
    worker = forkTypescript(join(__dirname, 'worker.ts'), [], { execArgv: ['--max-semi-space-size=64'] });
    exited = once(worker, 'exit');
  });
  after(async () => {
    worker.kill();
    await exited;
  });
  return async (name, argument) => {
    worker.send([name, argument]);
    const crashed = exited.then(() => Promise.reject(new Error('The worker has crashed')));
    const [result] = (await Promise.race([once(worker, 'message'), crashed])) as [never];
    return result;
  };
}
