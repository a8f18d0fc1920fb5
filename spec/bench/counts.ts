/** The `counts` part: what a free lock costs the client, in units that do not depend on the speed of the machine. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { resultOf } from './childResult';
import type { CountedCall, Counts } from './countsProcess';
import { endpointsOf } from './Endpoint';
import { withMasters } from './withMasters';

const CALLS: readonly CountedCall[] = [
  'tryAcquireLock',
  'withLock',
  'withLock with stopOn',
  'withLock, and another behind its callback',
  'withLock on 10 keys',
  'singleFlight',
  "the drop-in's acquire",
  "the drop-in's using",
  "redlock's acquire",
  "redlock's using",
];
const HEADINGS = ['masters', 'promises', 'clock readings', 'heap bytes', 'bytes sent', 'call'];

/**
 * A compiler in the background would optimize functions at a different moment in each run. In a large young generation,
 * most bursts of calls see no garbage collection.
 */
const NODE_FLAGS = ['--single-threaded', '--min-semi-space-size=16'];

/** Prints the counts, and writes them to `counts.txt`, so that a review sees each change. */
export async function benchCounts(): Promise<void> {
  const rows = [HEADINGS];
  for (const size of [1, 3]) {
    for (const call of CALLS) {
      const { promises, clockReadings, heapBytes, sentBytes } = await withMasters(size, (masters) =>
        resultOf<Counts>(join(__dirname, 'countsProcess.ts'), [call, endpointsOf(masters)], { execArgv: NODE_FLAGS }),
      );
      const figures = [size, promises, clockReadings, 100 * Math.round(heapBytes / 100), sentBytes];
      rows.push([...figures.map((figure) => figure.toFixed(0)), call]);
    }
  }
  const lines = rows.map((row) => row.map((cell, column) => cell.padStart(HEADINGS[column]?.length ?? 0)).join('  '));
  const text = `An acquire and its release, on Node.js ${parseInt(process.versions.node)}\n\n${lines.join('\n')}\n`;
  console.log(`\n${text}`);
  writeFileSync(join(__dirname, 'counts.txt'), text);
}
