import { expect } from 'chai';
import { errorForVotes } from '../../../lib/compat/redlockTypes';
import { MasterError } from '../../../lib/protocol/errors';
import { GRANTED, type Vote } from '../../../lib/quorum/Votes';
import { refusalWith } from '../../support/refusals';

describe('The vote of one client of a Redlock', () => {
  const error = new MasterError('a', 'timeout', 'has not answered');
  const failed: Vote = { kind: 'none', error };
  const taken = refusalWith();
  const locked = 'The operation was applied to: 0 of the 2 requested resources.';
  const cases: [title: string, votes: (Vote | null)[], message: string | null][] = [
    ['is in favour if its master grants the lock', [GRANTED], null],
    ['is against if the lock is taken on its master', [taken], locked],
    ['is against if no master was asked', [], locked],
    ['is against if its master has not replied', [null], locked],
    ['carries the error of a master that failed', [failed], error.message],
    ['is in favour if a majority of its cluster grants the lock', [failed, GRANTED, GRANTED], null],
    ['is against if only a minority of its cluster grants the lock', [GRANTED, taken, failed], locked],
    ['reports a held lock although the first master of its cluster has failed', [failed, taken, taken], locked],
    ['carries an error if a majority of its cluster has failed', [taken, failed, failed], error.message],
  ];
  for (const [title, votes, message] of cases) {
    it(title, () => {
      expect(errorForVotes(votes, 2)?.message ?? null).to.equal(message);
    });
  }
});
