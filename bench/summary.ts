/**
 * The `summary` part: the figures of docs/speed.md, each as the median and range of several runs.
 *
 * More rounds cannot replace more runs. How V8 has optimized a process, and on which cores the kernel has placed it and the
 * masters, affects every round of that process alike. So each run has new masters and new processes.
 */
import { cpus } from 'node:os';
import { join } from 'node:path';
import { resultOf } from './childResult';
import { grow } from './contention';
import { type Endpoint, endpointsOf } from './Endpoint';
import { firstLockMs } from './firstLock';
import { handOversMs, type Pair } from './handOver';
import { type Comparison, comparisonOf, interleaved, LANES, median } from './measure';
import { BASELINE, type Side, SIDES } from './messages';
import { msPerSection, runSections } from './sections';
import type { Uncontended, UncontendedSettings } from './uncontendedProcess';
import { overNetwork, withMasters } from './withMasters';
import type { WorkerProcess } from './WorkerProcess';

/** A typical round trip within one data center. */
const DELAY_MS = 0.5;
const HAND_OVERS_PER_ROUND = 80;

/** Adds the result of one run to the row with this title. */
type RecordRun = (title: string, comparison: Comparison) => void;

/** @param rounds is scaled down for each row, so that a run with the default of 60 takes about two minutes */
export async function benchSummary(runs: number, rounds: number, windowMs: number): Promise<void> {
  console.log(`Node.js ${process.versions.node}, ${cpus().length} cores of ${cpus()[0]?.model}`);
  const rows = new Map<string, readonly Comparison[]>();
  const record: RecordRun = (title, comparison) => rows.set(title, [...(rows.get(title) ?? []), comparison]);
  for (let run = 1; run <= runs; run += 1) {
    console.log(`Run ${run} of ${runs}`);
    for (const size of [1, 3]) await measureUncontended(size, rounds, record);
    await withMasters(3, (masters) => measureContended(endpointsOf(masters), Math.ceil(rounds / 30), windowMs, record));
  }
  console.log(
    `\nThe median of ${runs} runs, and their range. A ratio is this library's figure divided by redlock's.\n`,
  );
  console.log('| Scenario | This library | redlock | Ratio |\n| --- | --- | --- | --- |');
  for (const [title, comparisons] of rows) {
    const cells = (['library', 'baseline', 'ratio'] as const).map((field) =>
      spread(comparisons.map((run) => run[field])),
    );
    console.log(`| ${title} | ${cells.join(' | ')} |`);
  }
}

async function measureUncontended(size: number, rounds: number, record: RecordRun): Promise<void> {
  const measure = async (masters: readonly Endpoint[], where: string, sequentialPairs: number): Promise<Comparison> => {
    const settings: UncontendedSettings = {
      masters: endpointsOf(masters),
      rounds: Math.ceil(rounds / 3),
      sequentialPairs,
    };
    const figures = await resultOf<Uncontended>(join(__dirname, 'uncontendedProcess.ts'), settings);
    record(`${where}: µs per pair, one at a time`, figures.microsPerPair);
    record(`${where}: pairs per second, ${LANES} in flight`, figures.pairsPerSecond);
    return figures.promises;
  };
  const name = size === 1 ? '1 master' : `${size} masters`;
  const promises = await withMasters(size, (masters) => measure(masters, `${name}, loopback`, 100));
  record(`${name}: promises per withLock or using`, promises);
  await overNetwork(size, DELAY_MS, async ({ endpoints }) => {
    const where = `${name}, ${DELAY_MS} ms of network`;
    await measure(endpoints, where, 20);
    const firstLock = await compare(Math.ceil(rounds / 6), 1, (side) => firstLockMs(side, endpoints));
    record(`${where}: ms to the first lock of a process`, firstLock);
  });
}

/** The workers warm up by themselves, so no round is discarded. */
async function measureContended(
  masters: readonly Endpoint[],
  rounds: number,
  windowMs: number,
  record: RecordRun,
): Promise<void> {
  const workers: WorkerProcess[] = [];
  try {
    grow(workers, 2);
    const pair = workers.slice() as unknown as Pair;
    const handOver = await compare(rounds, 0, async (side) =>
      median(await handOversMs(pair, { side, clients: 1, masters }, HAND_OVERS_PER_ROUND)),
    );
    record('3 masters, loopback: ms from a release until a waiting process has the lock', handOver);
    for (const processes of [2, 32]) {
      grow(workers, processes);
      const sections = await compare(rounds, 0, async (side) => {
        const [contended] = await runSections({ workers, side, clients: 1, masters, waiters: 1, windowMs });
        return msPerSection(contended, windowMs);
      });
      record(`3 masters, loopback: ms per critical section, ${processes} processes`, sections);
    }
  } finally {
    await Promise.all(workers.map((worker) => worker.stop()));
  }
}

async function compare(rounds: number, warmUp: number, measure: (side: Side) => Promise<number>): Promise<Comparison> {
  const sides = SIDES.map((name) => ({ name }));
  return comparisonOf(await interleaved(sides, rounds, BASELINE, ({ name }) => measure(name), warmUp));
}

/** Formats the median and the range, with three significant digits. */
function spread(values: readonly number[]): string {
  const [middle, low, high] = [median(values), Math.min(...values), Math.max(...values)].map((value) =>
    value.toLocaleString('en-US', { maximumSignificantDigits: 3 }),
  );
  return `${middle} (${low} to ${high})`;
}
