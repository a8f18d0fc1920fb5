import { expect } from 'chai';
import { findOverlapping, hasJointQuorum, type OverlappingMembership } from '../../../lib/admission/membership';
import { majority } from '../../../lib/config/majority';
import { buildView, OTHER, OWN, ownMembership } from '../../support/guardStates';

/**
 * What a process with the membership `own` finds while other processes use `other`.
 *
 * @param established the ids of the memberships that have been active for much longer than the guard
 */
function overlapOf(own: string, other: string, established: readonly string[] = []): readonly OverlappingMembership[] {
  const views = [...own].map((master) => {
    const memberships = other.includes(master) ? { [OWN]: own, [OTHER]: other } : { [OWN]: own };
    return buildView(master, { memberships, activeForMs: new Map(established.map((id) => [id, 1e9])) });
  });
  return findOverlapping(ownMembership(own), views);
}

describe('Two memberships', () => {
  it('overlap if they share at least half of the larger one', () => {
    for (const [own, other, doOverlap] of [
      ['ABC', 'ABD', true],
      ['ABC', 'ADE', false],
      ['ABC', 'ABCDE', true],
      ['ABCDE', 'CDE', true],
      ['AB', 'AC', true],
      ['ABCD', 'ABEF', true],
      ['ABCDE', 'ABFGH', false],
    ] as const) {
      expect(overlapOf(own, other).length > 0, `${own} and ${other}`).to.equal(doOverlap);
    }
  });

  it('overlap if they reach the same servers under different addresses', () => {
    const views = ['A', 'B', 'C'].map((master) => buildView(master, { memberships: { [OTHER]: 'abc' } }));
    expect(findOverlapping(ownMembership('ABC'), views).map(({ id }) => id)).to.deep.equal([OTHER]);
  });

  it('look permanent after a guard period, even if the other one stores no age', () => {
    const looksPermanent = (established: readonly string[]): readonly boolean[] =>
      overlapOf('ABD', 'ABC', established).map((other) => other.looksPermanent);
    expect([[], [OTHER], [OWN, OTHER], [OWN]].map(looksPermanent)).to.deep.equal([[false], [false], [true], [true]]);
  });
});

describe('A joint quorum', () => {
  const isJointQuorum = (overlapping: readonly OverlappingMembership[], granted: string, responded: string): boolean =>
    hasJointQuorum(overlapping, new Set(granted), new Set(responded));

  it('needs grants from a blocking set of the other membership', () => {
    const overlapping = overlapOf('ABC', 'ABD');
    expect(isJointQuorum(overlapping, 'AB', 'ABC')).to.equal(true);
    expect(isJointQuorum(overlapping, 'AC', 'ABC')).to.equal(false);
    expect(isJointQuorum(overlapping, 'AC', 'AC')).to.equal(false);
  });

  it('does without a common master that is silent, once both memberships are established', () => {
    const overlapping = overlapOf('ABC', 'ABD', [OWN, OTHER]);
    expect(isJointQuorum(overlapping, 'AC', 'AC')).to.equal(true);
    // B responded without granting the lock, so a process with ABD may be holding it.
    expect(isJointQuorum(overlapping, 'AC', 'ABC')).to.equal(false);
  });

  it('intersects every majority of the other membership, for all memberships of two to five masters', () => {
    for (const { own, other, commonCount } of membershipPairs([2, 3, 4, 5])) {
      const pair = `${own} and ${other}`;
      const overlapping = overlapOf(own, other);
      const areUnrelated = 2 * commonCount < Math.max(own.length, other.length);
      if (areUnrelated) {
        expect(overlapping, pair).to.deep.equal([]);
        continue;
      }

      const jointQuorums = majoritiesOf(own).filter((granted) => isJointQuorum(overlapping, granted, own));
      const canMissEachOther = jointQuorums.some((granted) =>
        majoritiesOf(other).some((theirs) => [...theirs].every((master) => !granted.includes(master))),
      );
      expect(canMissEachOther, pair).to.equal(false);
      const sharesBlockingSet = commonCount >= other.length - Math.floor(other.length / 2);
      expect(jointQuorums.length > 0, `${pair} have a joint quorum`).to.equal(sharesBlockingSet);
    }
  });
});

/** Every combination of two sizes with every possible number of common masters, from one upwards. */
function* membershipPairs(sizes: readonly number[]): Iterable<{ own: string; other: string; commonCount: number }> {
  const letters = 'ABCDEFGHIJ';
  for (const size of sizes) {
    for (const otherSize of sizes) {
      for (let commonCount = 1; commonCount <= Math.min(size, otherSize); commonCount += 1) {
        const other = letters.slice(0, commonCount) + letters.slice(size, size + otherSize - commonCount);
        yield { own: letters.slice(0, size), other, commonCount };
      }
    }
  }
}

function majoritiesOf(members: string): readonly string[] {
  const subsets = Array.from({ length: 2 ** members.length }, (_, bits) =>
    [...members].filter((_master, index) => (bits >> index) % 2 === 1).join(''),
  );
  return subsets.filter(({ length }) => length >= majority(members.length));
}
