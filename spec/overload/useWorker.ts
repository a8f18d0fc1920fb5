import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { forkTypescript } from '../support/typescript';
import type { CellRuns } from './cells';
import type { Burst } from './runBurst';
import type { CellResult } from './runCell';

/** Returns a function that runs a cell with each of its seeds, or a burst. Call it in the body of a suite. */
export function useWorker<Job extends CellRuns | Burst = CellRuns, Result = readonly CellResult[]>(): (
  job: Job,
) => Promise<Result> {
  let worker: ChildProcess;
  before(() => (worker = forkTypescript(join(__dirname, 'worker.ts'), [], { execArgv: ['--max-semi-space-size=64'] })));
  after(async () => {
    if (worker.kill()) await once(worker, 'exit');
  });
  return async (job) => {
    worker.send(job);
    const [results] = (await once(worker, 'message')) as [Result];
    return results;
  };
}
