/** Holds a part of the table to its floors. With `REWRITE=1`, it runs all cells and seeds, and records `results.txt`. */

import { expect } from 'chai';
import { cells, describeCell, SEEDS } from './cells';
import { expectFloors, GROUPS, needsAllSeeds } from './floors';
import { type Percents, writeResults } from './results';
import { useWorker } from './useWorker';

const IS_REWRITING = process.env['REWRITE'] === '1';

/** A test runs a whole group, so it gets this much time for each of its cells. */
const CELL_TIMEOUT_MS = 120_000;

describe('A simulated fleet whose calls keep arriving', () => {
  const run = useWorker();
  const table = cells(IS_REWRITING);
  const measured = new Map<string, Percents>();
  if (IS_REWRITING) after('rewrite the results', () => writeResults(table.map(describeCell), measured));

  for (const group of GROUPS) {
    const [name, judgedFloor, overallFloor, includes] = group;
    const members = table.filter(includes);
    it(`keeps its locks, and serves ${judgedFloor}% of its calls after ${name}, and ${overallFloor}% overall`, async () => {
      const percents: Percents[] = [];
      const cellsWithLosses: string[] = [];
      for (const cell of members) {
        const results = await run({ cell, seeds: IS_REWRITING || needsAllSeeds(cell) ? SEEDS : SEEDS.slice(0, 1) });
        const served = {
          judged: results.map(({ servedPercent }) => servedPercent),
          overall: results.map(({ overallPercent }) => overallPercent),
        };
        percents.push(served);
        measured.set(describeCell(cell), served);
        if (results.some(({ lostLocks }) => lostLocks > 0)) cellsWithLosses.push(describeCell(cell));
      }

      expect(cellsWithLosses, 'the cells that have lost a lock').to.deep.equal([]);
      expectFloors(group, percents);
    }).timeout(members.length * CELL_TIMEOUT_MS);
  }
});
