import { expect } from 'chai';
import { describeCell, IDLE_CELLS, SEEDS, TYPICAL_CELL } from './cells';
import { useWorker } from './useWorker';

describe('A simulated fleet whose calls keep arriving', () => {
  const run = useWorker();

  for (const cell of [TYPICAL_CELL, ...IDLE_CELLS]) {
    it(`keeps its locks and recovers after ${describeCell(cell)}`, async () => {
      for (const { servedPercent, lostLocks } of await run({ cell, seeds: SEEDS })) {
        expect(lostLocks).to.equal(0);
        expect(servedPercent).to.be.at.least(cell === TYPICAL_CELL ? 98 : 100);
      }
    });
  }
});
