import { expect } from 'chai';
import { useFakeTimers } from 'sinon';
import { MasterError } from '../../../lib/protocol/errors';
import {
  awaitSplitWinner,
  pickSplitWinner,
  SPLIT_VOTE_TIMEOUT_MS,
  SplitVoteRetries,
} from '../../../lib/quorum/splitVotes';
import { GRANTED, grantVerdict, Votes, type MasterVote, type Vote } from '../../../lib/quorum/Votes';
import { votersAt } from './voters';
import { refusalWith } from '../../support/refusals';

const NO_CONTENDERS: ReadonlySet<string> = new Set();
const taken = (holderId: string | null): Vote => refusalWith({ retryAfterMs: 1000, holderId });
const TIMED_OUT: Vote = { kind: 'none', error: new MasterError('', 'timeout', 'no answer') };
const masterVotesOf = (votes: readonly (Vote | null)[]): readonly MasterVote[] =>
  votes.map((vote) => ({ address: '', vote }));

describe('The winner of a split vote', () => {
  const winner = (votes: readonly (Vote | null)[], ignored = NO_CONTENDERS): string | null =>
    pickSplitWinner(masterVotesOf(votes), Math.floor(votes.length / 2) + 1, 'm', ignored);

  it('is the contender with the lowest holder id', () => {
    expect(winner([GRANTED, taken('x'), taken('z')])).to.equal('m');
    expect(winner([taken('a'), GRANTED, taken('z')])).to.equal('a');
    expect(winner([taken('a'), taken('b'), taken('c')])).to.equal('a');
    expect(winner([GRANTED, GRANTED, taken('a'), taken('a')])).to.equal('a');
  });

  it('does not exist if a contender has a quorum or may have one, or if too few masters can vote', () => {
    expect(winner([taken('x'), taken('x'), GRANTED])).to.equal(null);
    expect(winner([taken('x'), null, GRANTED])).to.equal(null);
    expect(winner([taken('x'), taken(null), GRANTED])).to.equal(null);
    expect(winner([taken('x')])).to.equal(null);
    expect(winner([taken('x'), TIMED_OUT, TIMED_OUT])).to.equal(null);
  });

  it('is picked from the remaining votes if a master cannot vote', () => {
    expect(winner([taken('x'), TIMED_OUT, GRANTED])).to.equal('m');
    expect(winner([taken('a'), TIMED_OUT, GRANTED])).to.equal('a');
  });

  it('is never a contender to which the caller has already deferred', () => {
    expect(winner([taken('a'), GRANTED, taken('z')], new Set(['a']))).to.equal('m');
    expect(winner([taken('a'), taken('b'), taken('c')], new Set(['a', 'b', 'c']))).to.equal(null);
    expect(winner([GRANTED, taken('x'), taken('z')], new Set(['m']))).to.equal('m');
  });
});

describe('The winner of a split vote, while votes are outstanding,', () => {
  const round = (...cast: readonly Vote[]): readonly [Votes, Promise<string | null>] => {
    const votes = new Votes(votersAt(['a', 'b', 'c']), 2, grantVerdict);
    for (const [index, vote] of cast.entries()) votes.cast(index, vote);
    return [votes, awaitSplitWinner(votes, 2, 'm', NO_CONTENDERS)];
  };

  it('is picked if one of three masters is unavailable, and the refusal arrives before the grant', async () => {
    const [votes, winner] = round(TIMED_OUT, taken('x'));
    await new Promise(setImmediate);
    votes.cast(2, GRANTED);
    expect(await winner).to.equal('m');
  });

  it('is picked if one of five masters is unavailable, and both refusals arrive before the grants', async () => {
    const votes = new Votes(votersAt([...'abcde']), 3, grantVerdict);
    for (const [index, vote] of [TIMED_OUT, taken('x'), taken('x')].entries()) votes.cast(index, vote);
    const winner = awaitSplitWinner(votes, 3, 'm', NO_CONTENDERS);
    for (const index of [3, 4]) {
      await new Promise(setImmediate);
      votes.cast(index, GRANTED);
    }
    expect(await winner).to.equal('m');
  });

  it('is not waited for if the votes so far have decided the round', async () => {
    const clock = useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
    try {
      expect(await round(taken('x'), taken('x'))[1]).to.equal(null);
      expect(await round(TIMED_OUT, TIMED_OUT)[1]).to.equal(null);
    } finally {
      clock.restore();
    }
  });
});

describe('The next attempt after a split vote', () => {
  it('leaves time for another split vote, even if an unresponsive master made the first attempt slow', () => {
    const clock = useFakeTimers({ toFake: ['performance'] });
    try {
      clock.tick(500);
      expect(new SplitVoteRetries(500).deferTo('a', 0)).to.be.below(SPLIT_VOTE_TIMEOUT_MS);
    } finally {
      clock.restore();
    }
  });

  it('starts within the time limit, even if an unresponsive master made the first attempt slow', () => {
    const clock = useFakeTimers({ toFake: ['performance'] });
    try {
      const retries = new SplitVoteRetries(0);
      clock.tick(200);
      expect(retries.deferTo('a', 0)).to.equal(SPLIT_VOTE_TIMEOUT_MS - 200);
      clock.tick(SPLIT_VOTE_TIMEOUT_MS);
      expect(retries.deferTo('a', SPLIT_VOTE_TIMEOUT_MS)).to.equal(null);
    } finally {
      clock.restore();
    }
  });

  it('has the longest time that any round of the split has allowed', () => {
    const clock = useFakeTimers({ toFake: ['performance'] });
    try {
      const retries = new SplitVoteRetries(0);
      retries.deferTo('a', 0);
      clock.tick(SPLIT_VOTE_TIMEOUT_MS);
      expect(retries.deferTo('b', 0, 2 * SPLIT_VOTE_TIMEOUT_MS)).to.be.above(0);
      expect(retries.deferTo('c', 0)).to.be.above(0);
    } finally {
      clock.restore();
    }
  });
});
