/**
 * Judges the committed results of the table. Any change in timing draws other random numbers, which can move a single
 * cell by dozens of percentage points. So the verdict is the mean over all seeds of a group of cells.
 */

import { expect } from 'chai';
import { blocksOf, pageAt } from '../support/pages';
import { type Cell, cells, describeCell } from './cells';
import { readResults } from './results';

const isPlain = ({ event, variant }: Cell, ...kinds: readonly Cell['event']['kind'][]): boolean =>
  variant === undefined && kinds.includes(event.kind);

const GROUPS: readonly (readonly [name: string, floorPercent: number, includes: (cell: Cell) => boolean])[] = [
  ['a hang or a stop at up to 40%', 99.5, (cell) => isPlain(cell, 'hang', 'stop') && cell.loadPercent <= 40],
  ['a hang or a stop at 60%', 99, (cell) => isPlain(cell, 'hang', 'stop') && cell.loadPercent > 40],
  ['a spike', 95, (cell) => isPlain(cell, 'spike')],
  ['a slow holder', 97, (cell) => isPlain(cell, 'slow holder')],
  // One of these seven cells does not recover, so a second one that stops doing so takes the mean below 75.
  ['an event with an unusual workload', 78, ({ variant, masters }) => variant !== undefined && masters > 1],
  ['the stalls of a busy master', 90, ({ event, loadPercent }) => event.kind === 'repeated stall' && loadPercent > 0],
  ['the stalls of an idle master', 100, ({ loadPercent }) => loadPercent === 0],
];

const meanOf = (percents: readonly number[]): number => percents.reduce((sum, each) => sum + each) / percents.length;

describe('The results of the overload table', () => {
  const results = readResults();
  const all = cells(true);

  it('have every cell, and each is in one group', () => {
    expect([...results.keys()]).to.deep.equal(all.map(describeCell));
    expect(GROUPS.flatMap(([, , includes]) => all.filter(includes))).to.have.members([...all]);
  });

  for (const [name, floorPercent, includes] of GROUPS) {
    it(`show that ${floorPercent}% of the calls are served after ${name}`, () => {
      const percents = all.filter(includes).flatMap((cell) => results.get(describeCell(cell)) ?? 0);
      expect(meanOf(percents)).to.be.at.least(floorPercent);
    });
  }

  it('are quoted in the known issues for each cell that serves less than 98%', () => {
    const lines = pageAt('spec/overload/results.txt').text.trimEnd().split('\n');
    const misses = [...results.values()].flatMap((percents, index) => (meanOf(percents) < 98 ? [lines[index]] : []));
    const [quotation] = blocksOf(pageAt('docs/internals/known-issues.md'));

    expect(quotation?.text).to.equal(misses.join('\n'));
  });
});
