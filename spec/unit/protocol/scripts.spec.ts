import { expect } from 'chai';
import { ACQUIRE } from '../../../lib/protocol/acquire';
import { EXTEND, HOLDS } from '../../../lib/protocol/extend';
import { HAND_OVER, LEAVE } from '../../../lib/protocol/queue';
import { READ_LOCKS } from '../../../lib/protocol/readLocks';
import { REQUIRE_MEMORY, TAKE_MARK } from '../../../lib/protocol/record';
import { RELEASE, TAKE_BACK } from '../../../lib/protocol/release';
import { NOTE_RELEASE } from '../../../lib/protocol/releasedTokens';
import { WRITE_NUMBER } from '../../../lib/protocol/writeNumber';

describe('The scripts', () => {
  it('need the memory of a master for all that depends on it', () => {
    for (const { source } of [ACQUIRE, WRITE_NUMBER, READ_LOCKS]) {
      expect(source.startsWith(`\n${REQUIRE_MEMORY}`)).to.equal(true);
    }
    for (const { source } of [RELEASE, TAKE_BACK]) expect(source.startsWith(`\n${NOTE_RELEASE}`)).to.equal(true);
    for (const { source } of [EXTEND, HOLDS]) expect(source.startsWith(`\n${TAKE_MARK}`)).to.equal(true);
  });

  it('pass a key to the next waiter whenever they free it', () => {
    for (const { source } of [RELEASE, TAKE_BACK, LEAVE]) expect(source).to.include(HAND_OVER);
  });
});
