import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { expect } from 'chai';
import { forkTypescript } from '../support/typescript';
import { type Cell, describeCell } from './cells';
import { KNOWN_MISSES } from './knownMisses';
import type { CellResult } from './runCell';

/** Defines a suite with one test for each cell. */
export function describeRecovery(cells: readonly Cell[]): void {
  describe('A simulated fleet whose calls keep arriving', () => {
    let worker: ChildProcess;
    before(
      () => (worker = forkTypescript(join(__dirname, 'worker.ts'), [], { execArgv: ['--max-semi-space-size=64'] })),
    );
    after(async () => {
      if (worker.kill()) await once(worker, 'exit');
    });

    async function run(cell: Cell): Promise<readonly CellResult[]> {
      worker.send(cell);
      const [results] = (await once(worker, 'message')) as [readonly CellResult[]];
      return results;
    }

    for (const cell of cells) {
      const name = describeCell(cell);
      const floorPercent = KNOWN_MISSES[name];
      it(`keeps its locks and ${floorPercent === undefined ? 'recovers' : 'serves some calls'} after ${name}`, async () => {
        const results = await run(cell);
        const percents = results.map(({ servedPercent }) => servedPercent);

        expect(results.map(({ lostLocks }) => lostLocks)).to.deep.equal([0, 0, 0]);
        if (floorPercent === undefined) expect(Math.min(...percents)).to.be.at.least(98);
        else expect(percents.reduce((sum, each) => sum + each) / percents.length).to.be.at.least(floorPercent);
      });
    }
  });
}
