import { expect } from 'chai';
import { ScriptGroup, type Try } from '../../../../lib/master/connection/ScriptGroup';
import { GUARD_KEY } from '../../../../lib/protocol/constants';
import { RELEASE } from '../../../../lib/protocol/release';

describe('A ScriptGroup', () => {
  const [a, b, c] = ['a', 'b', 'c'].map((key): Try => ({
    request: { script: RELEASE, numKeys: 1, args: [key, 'token'], proof: 'p', isUrgent: true, isWanted: () => true },
    useSha: true,
    resolve: () => {},
    fail: () => {},
  })) as [Try, Try, Try];

  function groupOf(first: Try, ...others: readonly Try[]): ScriptGroup {
    const group = new ScriptGroup(first);
    for (const other of others) group.tryAdd(other);
    return group;
  }

  it('shares its arguments with the same group for another master, so that they are encoded once', () => {
    expect(groupOf(a, b).args).to.equal(groupOf(a, b).args);
  });

  it('has its own calls if the group for another master began with the same one', () => {
    expect([groupOf(a, b).args, groupOf(a, c).args, groupOf(a, c, b).args]).to.eql([
      [GUARD_KEY, 2, 'a', 'token', 'b', 'token'],
      [GUARD_KEY, 2, 'a', 'token', 'c', 'token'],
      [GUARD_KEY, 2, 'a', 'token', 'c', 'token', 'b', 'token'],
    ]);
  });

  it('gives each call the reply of a master that is not admitted', () => {
    expect([0, 1].map((index) => groupOf(a, b).replyAt(index, ['not-admitted']))).to.eql([
      ['not-admitted'],
      ['not-admitted'],
    ]);
  });
});
