import { expect } from 'chai';
import { coversOverlapping } from '../../../lib/admission/admissionRules';
import {
  confirmedAgeMs,
  findOverlapping,
  hasJointQuorum,
  type MasterView,
  membershipExpiryMs,
} from '../../../lib/admission/membership';
import { MasterError } from '../../../lib/protocol/errors';
import { GONE, GRANTED, participantsOf, type Vote } from '../../../lib/quorum/Votes';
import { buildEntry, buildView, OTHER, OWN, ownMembership } from '../../support/guardStates';

const ABC = ownMembership('ABC');

describe('Two memberships that overlap ours', () => {
  const views = [
    buildView('A', { memberships: { abd: 'ABD', ace: 'ACE' } }),
    buildView('B', { memberships: { abd: 'ABD' } }),
    buildView('C', { memberships: { ace: 'ACE' } }),
  ];
  const overlapping = findOverlapping(ABC, views);

  it('each need their own blocking set of grants', () => {
    const suffices = (granted: string): boolean => hasJointQuorum(overlapping, new Set(granted), new Set('ABC'));

    expect(['ABC', 'AB', 'AC'].map(suffices)).to.eql([true, false, false]);
  });

  it('must each have their locks on a master before it is admitted', () => {
    const candidates = [views[0] as MasterView, buildView('A', { memberships: { abd: 'ABD' } })];

    expect(candidates.map((candidate) => coversOverlapping([], candidate, overlapping))).to.eql([true, false]);
  });
});

describe('A membership that knows our servers under other addresses', () => {
  const withEntry = buildView('A', { memberships: { [OTHER]: 'xyz' } });
  const overlaps = (...peers: readonly MasterView[]): boolean => findOverlapping(ABC, [withEntry, ...peers]).length > 0;

  it('is unrelated if only one master has its entry', () => {
    expect(overlaps(buildView('B'), buildView('C'))).to.equal(false);
  });

  it('may include a master that is unreachable', () => {
    expect(overlaps(buildView('C'))).to.equal(true);
  });

  it('may include a master that has just lost its entries', () => {
    expect(overlaps(buildView('B', { wasRecentlyReset: true }), buildView('C'))).to.equal(true);
  });

  it('includes a master that has an entry for only one of its key prefixes', () => {
    const prefixOnly = buildView('B', { memberships: { prefix: 'xyz' }, status: 'pending' });

    expect(overlaps(prefixOnly, buildView('C'))).to.equal(true);
  });
});

describe('The joint quorum of ABC with ABD', () => {
  const EXPIRY_MS = membershipExpiryMs(ABC.guardMs);

  /** @param order the memberships in the order in which A and B got their entries */
  function jointQuorum(ownAgeMs: number, otherAgeMs: number, order = [OWN, OTHER], silentMs = 0): string | undefined {
    const options = {
      memberships: Object.fromEntries(order.map((id) => [id, id === OWN ? 'ABC' : 'ABD'])),
      activeForMs: new Map(Object.entries({ [OWN]: ownAgeMs, [OTHER]: otherAgeMs })),
      heartbeatAgeMs: new Map([[OTHER, silentMs]]),
    };
    const views = [buildView('A', options), buildView('B', options), buildView('C')];
    return findOverlapping(ABC, views)[0]?.jointQuorum;
  }

  it('is relaxed for the older membership only if it is older by a clear margin', () => {
    expect([jointQuorum(30_000, 1_000), jointQuorum(15_000, 1_000)]).to.eql(['best-effort', 'required']);
  });

  it('is not relaxed if the order of the entries contradicts the ages', () => {
    expect(jointQuorum(30_000, 1_000, [OTHER, OWN])).to.equal('required');
  });

  it('is relaxed for the newer membership only if the other was in use a whole guard after its start', () => {
    const after = (silentMs: number): unknown => jointQuorum(EXPIRY_MS, 10 * EXPIRY_MS, [OTHER, OWN], silentMs);

    expect([after(0), after(1_000)]).to.eql(['best-effort', 'required']);
  });
});

describe('A membership with a longer guard than ours', () => {
  it('is not taken for a separate service while it is silent, although one master lacks its entry', () => {
    const ownAgeMs = 3 * membershipExpiryMs(ABC.guardMs);
    const options = {
      guardState: {
        entries: { [OTHER]: buildEntry({ status: 'admitted', members: [...'ABD'], guardMs: 10 * ownAgeMs }) },
      },
      activeForMs: new Map([[OWN, ownAgeMs]]),
      heartbeatAgeMs: new Map([[OTHER, ownAgeMs]]),
    };
    const views = [buildView('A', options), buildView('B', options), buildView('C')];

    expect(findOverlapping(ABC, views)[0]?.jointQuorum).to.equal('required');
  });
});

describe('A membership', () => {
  it('is only as old as enough masters confirm, whatever their order', () => {
    const views = [1, 900, 5].map((ageMs) => buildView('A', { activeForMs: new Map([[OWN, ageMs]]) }));

    expect(confirmedAgeMs(OWN, views, 2)).to.equal(5);
  });

  it('outlasts a lock with the longest TTL that is taken just before its next heartbeat', () => {
    expect(membershipExpiryMs(60_000)).to.equal(70_000);
  });
});

describe('A master that may waive a joint quorum by its silence', () => {
  it('is not silent if it has refused the lock, or may still vote', () => {
    const abstention: Vote = { kind: 'none', error: new MasterError('D', 'unreachable', 'refused') };
    const masterVotes = [GRANTED, GONE, null, abstention].map((vote, index) => ({
      address: 'ABCD'.charAt(index),
      vote,
    }));
    const [, responded] = participantsOf(masterVotes, masterVotes);

    expect(responded.map(({ address }) => address)).to.eql(['A', 'B', 'C']);
  });
});
