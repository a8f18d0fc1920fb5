/**
 * Reads and writes `results.txt`, which has one line for each cell. It gives the percentages of calls served for each
 * seed: first of the judged calls, and then of all calls from the start of the event.
 */

import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

const FILE = join(__dirname, 'results.txt');

export interface Percents {
  readonly judged: readonly number[];
  readonly overall: readonly number[];
}

/** The percentages by the name of the cell. */
export type Results = ReadonlyMap<string, Percents>;

export function readResults(): Results {
  const numbers = (text = ''): readonly number[] => text.trim().split(/ +/).map(Number);
  const lines = [...readFileSync(FILE, 'utf8').matchAll(/^([\d ]+) \| ([\d ]+) \| (.+)$/gm)];
  return new Map(
    lines.map(([, judged, overall, name = '']) => [name, { judged: numbers(judged), overall: numbers(overall) }]),
  );
}

/** @param names the cells of the table, in the order of their lines */
export function writeResults(names: readonly string[], results: Results): void {
  const columns = (percents: readonly number[]): string => percents.map((each) => String(each).padStart(3)).join(' ');
  const lines = names.map((name) => {
    const percents = results.get(name);
    if (percents === undefined) throw new Error(`results.txt is unchanged, because this cell has not run: ${name}`);
    return `${columns(percents.judged)} | ${columns(percents.overall)} | ${name}\n`;
  });
  writeFileSync(FILE, `% of judged | % of all    | cell\n${lines.join('')}`);
}
