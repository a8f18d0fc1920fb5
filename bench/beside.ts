import type { Master } from '../spec/support/Master';
import { startMasters } from '../spec/support/masters';
import { rowsOf } from './besideRows';
import { OWN } from './contenders';
import { interleaved, intervalOfMedian, median, type Figures, type Measured, type Row } from './measure';
import type { WorkerProcess } from './WorkerProcess';

/**
 * Two sets of masters differ by up to a tenth, for as long as they run. More rounds on the same ones do not even that out. So
 * the rounds of a row are split into so many trials, each with new masters.
 */
const MOST_TRIALS = 20;

/** The medians of the rounds on one pair of sets. */
interface Trial {
  readonly own: number;
  readonly other: number;
  readonly ratio: number;
}

/**
 * Compares this library with another version of it, row by row. Each version has its own masters.
 *
 * @param other the folder of a checkout of the other version, after `npm run build`
 * @param only a part of the titles of the wanted rows
 */
export async function benchBeside(other: string, rounds: number, windowMs: number, only: string): Promise<void> {
  console.log(`This library beside ${other}: medians of the trials, and of their ratios.`);
  console.log('Below 1, this library takes less. In brackets: where that median lies, with 95 % confidence.\n');
  const crew: WorkerProcess[] = [];
  const wanted = rowsOf(rounds, windowMs, crew).filter(({ title }) => title.includes(only));
  if (wanted.length === 0) throw new Error(`no row has "${only}" in its title`);
  try {
    for (const row of wanted) print(row.title, await compare(row, other));
  } finally {
    await Promise.all(crew.map((worker) => worker.stop()));
  }
}

function print(title: string, trials: readonly Trial[]): void {
  const ratios = trials.map(({ ratio }) => ratio);
  const values = [median(trials.map(({ own }) => own)), median(trials.map(({ other }) => other))];
  const medians = values.map((value) => value.toFixed(value < 10 ? 3 : 1).padStart(10)).join('');
  const [low, high] = intervalOfMedian(ratios).map((bound) => bound.toFixed(2));
  console.log(`${title.padEnd(62)}${medians}${median(ratios).toFixed(2).padStart(7)}  (${low}, ${high})`);
}

async function compare(row: Row, other: string): Promise<readonly Trial[]> {
  const count = Math.min(row.rounds, MOST_TRIALS);
  const trials: Trial[] = [];
  for (let at = 0; at < count; at += 1) {
    // The code is compiled after the first trial.
    const warmUp = at === 0 ? row.warmUp : Math.min(row.warmUp ?? 1, 1);
    trials.push(await runTrial(row, other, at % 2 === 0, Math.ceil(row.rounds / count), warmUp));
  }
  return trials;
}

/** Opens both versions, each on new masters of its own, and measures them in turns. */
async function runTrial(row: Row, other: string, isOwnFirst: boolean, rounds: number, warmUp?: number): Promise<Trial> {
  const masters: (readonly Master[])[] = [];
  const opened: (Measured & { readonly name: string })[] = [];
  try {
    for (const version of isOwnFirst ? [OWN, other] : [other, OWN]) {
      const set = await startMasters(row.masters);
      masters.push(set);
      opened.push({ name: version, ...(await row.open(set, version)) });
    }
    const figures = await interleaved(opened, rounds, other, (one) => one.measure(), warmUp);
    const [own, base] = (isOwnFirst ? figures : figures.toReversed()) as readonly [Figures, Figures];
    return { own: own.value, other: base.value, ratio: own.ratio };
  } finally {
    await Promise.all(opened.map((one) => one.close()));
    await Promise.all(masters.flat().map((master) => master.stop()));
  }
}
