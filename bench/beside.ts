import { startMasters } from '../spec/support/masters';
import { rowsOf } from './besideRows';
import { OWN } from './contenders';
import { interleaved, percentile, type Figures, type Measured, type Row } from './measure';
import type { WorkerProcess } from './WorkerProcess';

/**
 * Compares this library with another version of it, row by row. Each version has its own masters.
 *
 * @param other the folder of a checkout of the other version, after `npm run build`
 * @param only a part of the titles of the wanted rows
 */
export async function benchBeside(other: string, rounds: number, windowMs: number, only: string): Promise<void> {
  console.log(`This library beside ${other}: medians, and the median of each round's own ratio.`);
  console.log('Below 1, this library takes less. In brackets: the quartiles of the ratios.\n');
  const crew: WorkerProcess[] = [];
  const wanted = rowsOf(rounds, windowMs, crew).filter(({ title }) => title.includes(only));
  if (wanted.length === 0) throw new Error(`no row has "${only}" in its title`);
  try {
    for (const row of wanted) print(row.title, await compare(row, other));
  } finally {
    await Promise.all(crew.map((worker) => worker.stop()));
  }
}

function print(title: string, [own, other]: readonly Figures[]): void {
  if (own === undefined || other === undefined) return;
  const ratios = own.rounds.map((value, round) => value / (other.rounds[round] ?? NaN));
  const medians = [own, other].map(({ value }) => value.toFixed(value < 10 ? 3 : 1).padStart(10)).join('');
  const [low, high] = [percentile(ratios, 0.25).toFixed(2), percentile(ratios, 0.75).toFixed(2)];
  console.log(`${title.padEnd(60)}${medians}${own.ratio.toFixed(2).padStart(7)}  (${low}, ${high})`);
}

/** @returns the figures of this version, and those of the other one */
async function compare(row: Row, other: string): Promise<readonly Figures[]> {
  const masters = [await startMasters(row.masters), await startMasters(row.masters)];
  const opened: (Measured & { readonly name: string })[] = [];
  try {
    for (const [index, version] of [OWN, other].entries()) {
      opened.push({ name: version, ...(await row.open(masters[index] ?? [], version)) });
    }
    return await interleaved(opened, row.rounds, other, (one) => one.measure(), row.warmUp);
  } finally {
    await Promise.all(opened.map((one) => one.close()));
    await Promise.all(masters.flat().map((master) => master.stop()));
  }
}
