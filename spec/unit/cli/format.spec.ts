import { expect } from 'chai';
import type { LockInfo } from '../../../lib';
import { formatLockTable, formatLockInfo, formatForcedRelease } from '../../../lib/cli/format';

/** Printed unescaped, this would clear the screen and change the terminal's title. */
const NAME = 'web\x1b[2J\x1b]0;title\x07\x9b';
const HOLDER = { owner: NAME, since: NAME, remainingMs: 5, masters: ['a'] };
const LOCK = {
  ...{ key: NAME, isHeld: true, holders: [HOLDER], unanswered: [] },
  waiters: [{ owner: NAME, waitedMs: 5, remainingMs: 5 }],
} as unknown as LockInfo;

describe('The formatted output about locks', () => {
  for (const [what, text] of [
    ['a lock', formatLockInfo(LOCK, 1)],
    ['a table', formatLockTable([LOCK], 1)],
    ['a release', formatForcedRelease('a', [HOLDER])],
  ] as const) {
    it(`escapes terminal control codes in ${what}`, () => {
      expect(text).to.include('web\\u001b[2J\\u001b]0;title\\u0007\\u009b');
      expect(text).to.match(/^[\n -~]*$/);
    });
  }

  for (const [isHeld, quorum, heading, column] of [
    [true, 1, 'is held:', / 1 +1\n$/],
    [true, 2, 'may be held', / 1 \(may be held\) /],
    [false, 2, 'too few masters to count as held', / 1 \(no quorum\) /],
  ] as const) {
    it(`says "${heading}" of a holder on one master if isHeld is ${isHeld} and the quorum is ${quorum}`, () => {
      expect(formatLockInfo({ ...LOCK, isHeld }, quorum)).to.include(heading);
      expect(formatLockTable([{ ...LOCK, isHeld }], quorum)).to.match(column);
    });
  }

  it('names the permits that each owner has lost in a release', () => {
    const holders = ['web-1', 'web-2', 'web-1'].map((owner, index) => ({ ...HOLDER, owner, permit: index + 1 }));

    expect(formatForcedRelease('a', holders)).to.include('held by web-1 (permits 1, 3) and web-2 (permit 2). ');
  });
});
