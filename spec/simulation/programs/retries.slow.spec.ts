import { expect } from 'chai';
import { useWorker } from './useWorker';

describe('The retry policy of the facade and the drop-in class', () => {
  const runTask = useWorker();

  for (const masters of [1, 3]) {
    for (const retries of [0, 1, 2, 3, 10, -1]) {
      it(`gets the lock wherever redlock does, with ${retries} retries on ${masters} masters`, async () => {
        const rows = await runTask('compareRetries', { retries, masters });
        const differences = rows.filter(({ redlock, facade, dropIn }) => facade !== redlock || dropIn !== redlock);

        expect(differences.map((row) => JSON.stringify(row))).to.eql([]);
        expect([...new Set(rows.map(({ redlock }) => redlock))]).to.have.members(retries < 0 ? [true] : [true, false]);
      });
    }
  }
});
