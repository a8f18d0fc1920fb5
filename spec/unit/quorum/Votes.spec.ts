import { expect } from 'chai';
import { grantVerdict, Votes } from '../../../lib/quorum/Votes';
import { addresses, itDecidesEveryAcquire, itDecidesEveryExtension, itDecidesEveryRelease } from './everyOrder';
import { votersAt } from './voters';
import { refusalWith } from '../../support/refusals';

describe('Votes', () => {
  for (const size of [1, 2, 3, 4]) itDecidesEveryAcquire(size);
  for (const size of [1, 2, 3]) itDecidesEveryExtension(size);
  for (const size of [1, 2, 3]) itDecidesEveryRelease(size);

  it('return a verdict that was reached before it was requested', async () => {
    const votes = new Votes(votersAt(addresses(3)), 2, grantVerdict);
    votes.cast(2, { kind: 'granted' });
    votes.cast(0, { kind: 'granted' });

    expect(await votes.verdict()).to.equal('granted');
  });

  it('keep their verdict when the last vote arrives later', async () => {
    const votes = new Votes(votersAt(addresses(3)), 2, grantVerdict);
    const verdict = votes.verdict();
    for (const index of [0, 1]) votes.cast(index, refusalWith());
    votes.cast(2, { kind: 'granted' });

    expect(await verdict).to.equal('taken');
    expect(await votes.verdict()).to.equal('taken');
  });

  it('list the vote of each master, with null for an outstanding one', () => {
    const votes = new Votes(votersAt(addresses(2)), 2, grantVerdict);
    votes.cast(1, refusalWith({ retryAfterMs: 7 }));

    expect(votes.masterVotes).to.eql([
      { address: 'm:0', vote: null },
      { address: 'm:1', vote: refusalWith({ retryAfterMs: 7 }) },
    ]);
  });
});
