/** `npm run bench -- --beside FOLDER`: compares this version of the library with another, to detect regressions. */
import type { Master } from '../support/Master';
import { startMasters } from '../support/masters';
import { rowsOf } from './besideRows';
import { THIS_VERSION } from './contenders';
import { interleaved, intervalOfMedian, median, type Figures, type Measured, type Row } from './measure';
import type { WorkerProcess } from './WorkerProcess';

/**
 * Two sets of masters can differ in speed by up to 10% for as long as they run, and more rounds on the same masters do
 * not average that out. The rounds of a row are therefore split into trials, each with new masters.
 */
const MAX_TRIALS = 20;

/** The medians of the rounds of one trial. */
interface Trial {
  readonly current: number;
  readonly baseline: number;
  readonly ratio: number;
}

/**
 * Compares the two versions row by row. Each version has its own masters.
 *
 * @param other the directory of a built checkout of the other version
 * @param only run only the rows whose titles contain this text
 */
export async function benchBeside(baseline: string, rounds: number, windowMs: number, only: string): Promise<void> {
  console.log(
    `This version compared with ${baseline}. Columns: this version, the other version, and their ratio (medians).`,
  );
  console.log('A ratio below 1 means that this version is faster. Its 95% confidence interval is in parentheses.\n');
  const workers: WorkerProcess[] = [];
  const rows = rowsOf(rounds, windowMs, workers).filter(({ title }) => title.includes(only));
  if (rows.length === 0) throw new Error(`no row has "${only}" in its title`);
  try {
    for (const row of rows) print(row.title, await compare(row, baseline));
  } finally {
    await Promise.all(workers.map((worker) => worker.stop()));
  }
}

function print(title: string, trials: readonly Trial[]): void {
  const ratios = trials.map(({ ratio }) => ratio);
  const values = [median(trials.map(({ current }) => current)), median(trials.map(({ baseline }) => baseline))];
  const medians = values.map((value) => value.toFixed(value < 10 ? 3 : 1).padStart(10)).join('');
  const [low, high] = intervalOfMedian(ratios).map((bound) => bound.toFixed(2));
  console.log(`${title.padEnd(68)}${medians}${median(ratios).toFixed(2).padStart(7)}  (${low}, ${high})`);
}

async function compare(row: Row, baseline: string): Promise<readonly Trial[]> {
  const count = Math.min(row.rounds, MAX_TRIALS);
  const trials: Trial[] = [];
  for (let index = 0; index < count; index += 1) {
    // After the first trial, the JIT has already compiled the code.
    const warmUp = index === 0 ? row.warmUp : Math.min(row.warmUp ?? 1, 1);
    trials.push(await runTrial(row, baseline, index % 2 === 0, Math.ceil(row.rounds / count), warmUp));
  }
  return trials;
}

/** Opens both versions, each on new masters, and measures them in alternating rounds. */
async function runTrial(
  row: Row,
  baseline: string,
  isCurrentFirst: boolean,
  rounds: number,
  warmUp?: number,
): Promise<Trial> {
  const masters: (readonly Master[])[] = [];
  const opened: (Measured & { readonly name: string })[] = [];
  try {
    for (const version of isCurrentFirst ? [THIS_VERSION, baseline] : [baseline, THIS_VERSION]) {
      const set = await startMasters(row.masters);
      masters.push(set);
      opened.push({ name: version, ...(await row.open(set, version)) });
    }
    const figures = await interleaved(opened, rounds, baseline, (side) => side.measure(), warmUp);
    const [current, base] = (isCurrentFirst ? figures : figures.toReversed()) as readonly [Figures, Figures];
    return { current: current.value, baseline: base.value, ratio: current.ratio };
  } finally {
    await Promise.all(opened.map((side) => side.close()));
    await Promise.all(masters.flat().map((master) => master.stop()));
  }
}
