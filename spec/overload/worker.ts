/** Runs the cells that it is sent, each with three seeds. It needs a process of its own, because it replaces time and sockets. */

import { replacePlatform } from '../simulation/replacePlatform';
import type { Cell } from './cells';
import { runCell } from './runCell';

/** A cell near the threshold passes with one seed and fails with the next. */
const SEEDS = [1, 2, 3];

const { setImmediate: realSetImmediate } = globalThis;
replacePlatform();
// Capturing the stack traces of thousands of failed calls would take most of the time.
Error.stackTraceLimit = 0;

process.on('message', (cell: Cell) => {
  realSetImmediate(() => process.send?.(SEEDS.map((seed) => runCell(cell, seed))));
});
