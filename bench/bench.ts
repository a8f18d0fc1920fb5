/**
 * `npm run bench`: measures this library against the `redlock` package, or with `--beside FOLDER` against another
 * version of itself. docs/speed.md describes the method.
 */
import { writeFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { startMasters } from '../spec/support/masters';
import type { Master } from '../spec/support/Master';
import { chart, type Comparison } from './chart';
import { benchContention } from './contention';
import { bareCommands } from './bareCommands';
import { facade, redisSemaphore, redlockAlone } from './contenders';
import { benchLeases } from './leases';
import { benchNetwork } from './network';
import { benchOutage } from './outage';
import { reportPromises } from './promises';
import { benchWaiters } from './waiters';
import { benchSemaphores } from './semaphores';
import { benchBeside } from './beside';
import { compared, inFlight, interleaved, sequential, type Contender, type Figures } from './measure';

const LANES = 64;
const BASELINE = 'redlock alone';

const PARTS = ['pairs', 'network', 'outage', 'contention', 'waiters', 'leases', 'semaphores'];
/** The parts whose results appear in the chart. */
const CHARTED = ['pairs', 'contention'];

async function main(): Promise<void> {
  const { only, rounds, seconds, svg, beside } = readOptions();
  if (beside !== null) return benchBeside(beside, rounds, seconds * 1000, only ?? '');
  const comparisons: Comparison[] = [];
  if (only === null || only === 'pairs') comparisons.push(...(await benchPairs(rounds)));
  if (only === null || only === 'network') await benchNetwork(rounds);
  if (only === null || only === 'outage') await benchOutage();
  if (only === null || only === 'contention') comparisons.push(...(await benchContention(seconds * 1000)));
  if (only === null || only === 'waiters') await benchWaiters();
  if (only === null || only === 'leases') await benchLeases(rounds);
  if (only === null || only === 'semaphores') await benchSemaphores(Math.ceil(rounds / 3));
  if (svg !== null) writeFileSync(svg, chart(comparisons));
}

function readOptions() {
  const { values } = parseArgs({
    options: {
      only: { type: 'string' },
      beside: { type: 'string' },
      rounds: { type: 'string', default: '60' },
      seconds: { type: 'string', default: '1.5' },
      svg: { type: 'string' },
    },
  });
  const [only, svg, beside] = [values.only ?? null, values.svg ?? null, values.beside ?? null];
  const [rounds, seconds] = [Number(values.rounds), Number(values.seconds)];
  if (beside === null && only !== null && !PARTS.includes(only))
    throw new Error(`--only takes one of ${PARTS.join(', ')}`);
  if (!Number.isInteger(rounds) || rounds < 1) throw new Error('--rounds takes a positive whole number');
  if (!(seconds >= 0.1 && seconds <= 30)) throw new Error('--seconds takes a number from 0.1 to 30');
  if (svg !== null && only !== null && !CHARTED.includes(only)) {
    throw new Error(`--svg needs one of the parts ${CHARTED.join(', ')}`);
  }
  return { only, rounds, seconds, svg, beside: beside === null ? null : resolve(beside) };
}

async function benchPairs(rounds: number): Promise<readonly Comparison[]> {
  console.log(`Uncontended locks, acquire and release: medians of ${rounds} interleaved rounds.`);
  console.log(`Ratios are medians of each round's ratio to ${BASELINE}.`);
  const comparisons = await bench(3, rounds);
  await bench(1, rounds);
  for (const size of [5, 7]) await bench(size, Math.ceil(rounds / 3));
  return comparisons;
}

/** Measures all contenders on a new set of `size` masters. */
async function bench(size: number, rounds: number): Promise<readonly Comparison[]> {
  const masters = await startMasters(size);
  try {
    const contenders = await Promise.all([
      facade(masters),
      redlockAlone(masters),
      redisSemaphore(masters),
      bareCommands(masters),
    ]);
    try {
      return await report(masters, contenders, rounds);
    } finally {
      await Promise.all(contenders.map((contender) => contender.close()));
    }
  } finally {
    await Promise.all(masters.map((master) => master.stop()));
  }
}

async function report(
  masters: readonly Master[],
  contenders: readonly Contender[],
  rounds: number,
): Promise<readonly Comparison[]> {
  console.log(`\n${masters.length} ${masters.length === 1 ? 'master' : 'masters'}`);
  const oneAtATime = await interleaved(contenders, rounds, BASELINE, (contender) => sequential(contender, 100));
  print('one at a time, µs per pair', oneAtATime);
  const many = await interleaved(contenders, rounds, BASELINE, (contender) => inFlight(contender, 1000, LANES));
  print(`${LANES} in flight, pairs per second`, many);
  await reportPromises(masters);
  return [
    compared('Acquire and release, one at a time', oneAtATime, (us) => us / 1000),
    compared(`Acquire and release, ${LANES} in flight, per pair`, many, (perSecond) => 1000 / perSecond),
  ];
}

function print(title: string, figures: readonly Figures[]): void {
  console.log(`  ${title}`);
  for (const { name, value, ratio } of figures) {
    console.log(`    ${name.padEnd(16)}${value.toFixed(0).padStart(8)}${ratio.toFixed(2).padStart(8)} x`);
  }
}

main().catch((error: unknown) => {
  console.error(error);
  process.exitCode = 1;
});
