import { expect } from 'chai';
import { describeCell, IDLE_CELLS, LATE_GRANT_CELLS, SEEDS, TYPICAL_CELL } from './cells';
import { useWorker } from './useWorker';

describe('A simulated fleet whose calls keep arriving', () => {
  const run = useWorker();

  for (const cell of [TYPICAL_CELL, ...LATE_GRANT_CELLS, ...IDLE_CELLS]) {
    it(`keeps its locks and recovers after ${describeCell(cell)}`, async () => {
      for (const { servedPercent, lostLocks } of await run({ cell, seeds: SEEDS })) {
        expect(lostLocks).to.equal(0);
        expect(servedPercent).to.be.at.least(IDLE_CELLS.includes(cell) ? 100 : 98);
      }
    });
  }
});
