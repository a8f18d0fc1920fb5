/** Runs the cells and bursts that it is sent. It needs a process of its own, because it replaces time and sockets. */

import { replacePlatform } from '../simulation/replacePlatform';
import type { Cell } from './cells';
import { type Burst, runBurst } from './runBurst';
import { runCell } from './runCell';

/** Tune the library on other seeds, with `SEEDS=1,2,3`, or the committed results would flatter it. */
const SEEDS = (process.env['SEEDS'] ?? '101,102,103').split(',').map(Number);

const { setImmediate: realSetImmediate } = globalThis;
replacePlatform();
// Capturing the stack traces of thousands of failed calls would take most of the time.
Error.stackTraceLimit = 0;

process.on('message', (job: Cell | Burst) => {
  realSetImmediate(() => process.send?.('shape' in job ? runBurst(job) : SEEDS.map((seed) => runCell(job, seed))));
});
