import { expect } from 'chai';
import type { Answer } from '../../../lib/round/Votes';
import { Holders } from '../../../lib/wait/RetrySchedule';

/** Each character is what one master names. With a space, it has not answered yet. */
const answersOf = (names: string): readonly Answer[] =>
  [...names].map((sharers, at) => ({
    address: `m${at}`,
    vote: sharers === ' ' ? null : { kind: 'taken', remainingMs: 1, rank: 0, mark: null, owner: '', sharers },
  }));

describe('The holders that a caller meets', () => {
  for (const [title, attempts, moves] of [
    ['have changed where the masters name others than before', ['33 ', '2 2', '222'], [false, true, false]],
    ['are the same where the masters differ, whichever answers', ['23 ', ' 33', '2 3'], [false, false, false]],
    ['are the same where one master of three has others', ['aax', 'aay', 'aaz'], [false, false, false]],
    ['have changed although one master keeps a lock of nobody', ['xa ', 'xb '], [false, true]],
  ] as const) {
    it(title, () => {
      const holders = new Holders();

      expect(attempts.map((names) => holders.haveChanged(answersOf(names)))).to.eql(moves);
    });
  }
});
