/** Judges the table that was last recorded, with all of its cells and seeds. */

import { expect } from 'chai';
import { cells, describeCell } from './cells';
import { expectFloors, GROUPS } from './floors';
import { readResults } from './results';

describe('The results of the overload table', () => {
  const results = readResults();
  const all = cells(true);

  it('have every cell, and each is in one group', () => {
    expect([...results.keys()]).to.deep.equal(all.map(describeCell));
    expect(GROUPS.flatMap(([, , , includes]) => all.filter(includes))).to.have.members([...all]);
  });

  for (const group of GROUPS) {
    const [name, judgedFloor, overallFloor, includes] = group;
    it(`show that ${judgedFloor}% of the calls are served after ${name}, and ${overallFloor}% overall`, () => {
      const names = all.filter(includes).map(describeCell);

      expectFloors(
        group,
        names.map((each) => results.get(each) ?? expect.fail(`${each} is not recorded`)),
      );
    });
  }
});
