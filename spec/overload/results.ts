/** Reads and writes `results.txt`, which has one line for each cell, with the percentage of calls served for each seed. */

import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

const FILE = join(__dirname, 'results.txt');

/** The percentages by the name of the cell. */
export type Results = ReadonlyMap<string, readonly number[]>;

export function readResults(): Results {
  const lines = [...readFileSync(FILE, 'utf8').matchAll(/^([\d ]+) {2}(.+)$/gm)];
  return new Map(lines.map(([, percents = '', name = '']) => [name, percents.trim().split(/ +/).map(Number)]));
}

export function writeResults(results: Results): void {
  const columns = (percents: readonly number[]): string => percents.map((each) => String(each).padStart(3)).join(' ');
  writeFileSync(FILE, [...results].map(([name, percents]) => `${columns(percents)}  ${name}\n`).join(''));
}
