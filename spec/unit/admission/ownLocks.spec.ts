import { expect } from 'chai';
import { type OwnLock, withoutReplacedLocks } from '../../../lib/admission/ownLocks';
import { EXCLUSIVE, READER } from '../../../lib/protocol/lockKinds';
import { tokenOf } from '../../features/protocol/fixtures/locks';

/** A name such as `R2` stands for a reader, or `W2` for a writer, that was granted at the time 2. */
function lockOf(name: string, key = 'key'): OwnLock {
  const createdAtMs = Number(name.slice(1));
  const token = tokenOf(createdAtMs, name.startsWith('R') ? READER : EXCLUSIVE);
  return { isRunMarker: true, key, token, createdAtMs, ttlMs: 1_000, forget() {} };
}

const timesOf = (locks: readonly OwnLock[]): readonly number[] => locks.map(({ createdAtMs }) => createdAtMs);

describe('withoutReplacedLocks', () => {
  for (const [names, kept] of [
    ['W1 W2', [2]],
    ['W2 W1', [2]],
    ['W1 W1', [1, 1]],
    ['R1 R2', [1, 2]],
    ['R1 R2 W3', [3]],
    ['W1 R2 R3', [2, 3]],
    ['R1 W2 R3', [3]],
  ] as const) {
    it(`keeps ${kept.join(' and ')} of ${names} on one key`, () => {
      expect(timesOf(withoutReplacedLocks(names.split(' ').map((name) => lockOf(name))))).to.eql(kept);
    });
  }

  it('leaves out all keys of a replaced lock, and no other lock', () => {
    const locks = [lockOf('W1', 'a'), lockOf('W1', 'b'), lockOf('W2', 'c'), lockOf('W3', 'a')];

    expect(timesOf(withoutReplacedLocks(locks))).to.eql([2, 3]);
  });
});
