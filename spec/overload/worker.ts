/** Runs the cells and bursts that it is sent. It needs a process of its own, because it replaces time and sockets. */

import { replacePlatform } from '../simulation/replacePlatform';
import type { CellRuns } from './cells';
import { type Burst, runBurst } from './runBurst';
import { runCell } from './runCell';

const { setImmediate: realSetImmediate } = globalThis;
replacePlatform();
// Capturing the stack traces of thousands of failed calls would take most of the time.
Error.stackTraceLimit = 0;

process.on('message', (job: CellRuns | Burst) => {
  realSetImmediate(() =>
    process.send?.('shape' in job ? runBurst(job) : job.seeds.map((seed) => runCell(job.cell, seed))),
  );
});
