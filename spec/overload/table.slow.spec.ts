/** Keeps `results.txt` true. Whether those results are good enough is decided in `verdict.spec.ts`. */

import { expect } from 'chai';
import { cells, describeCell } from './cells';
import { type Percents, readResults, writeResults } from './results';
import { useWorker } from './useWorker';

const IS_REWRITING = process.env['REWRITE'] === '1';
const ADVICE = 'Run "REWRITE=1 npx mocha spec/overload/table.slow.spec.ts", and review the changes to results.txt';

describe('A simulated fleet whose calls keep arriving', () => {
  const run = useWorker();
  const committed = readResults();
  const measured = new Map<string, Percents>();
  if (IS_REWRITING) after('rewrite the results', () => writeResults(measured));

  for (const cell of cells(IS_REWRITING)) {
    const name = describeCell(cell);
    it(`keeps its locks, and serves the recorded share of its calls after ${name}`, async () => {
      const results = await run(cell);
      const percents = {
        judged: results.map(({ servedPercent }) => servedPercent),
        overall: results.map(({ overallPercent }) => overallPercent),
      };
      measured.set(name, percents);

      expect(results.filter(({ lostLocks }) => lostLocks > 0)).to.deep.equal([]);
      if (!IS_REWRITING) expect(percents, ADVICE).to.deep.equal(committed.get(name));
    });
  }
});
