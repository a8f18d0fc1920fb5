import { expect } from 'chai';
import {
  afterCopy,
  decideAdmission,
  hasKeptFencingCounter,
  selectLocksToKeep,
} from '../../../lib/admission/admissionRules';
import type { MasterView } from '../../../lib/admission/membership';
import { RUN_MARKER_SUFFIX } from '../../../lib/protocol/constants';
import { buildView, OTHER, ownMembership, type ViewOptions } from '../../support/guardStates';

/** Whether a process that has just started with these members admits the candidate without a copy. */
function isFounder(members: string, candidate: MasterView, ...peers: readonly MasterView[]): boolean {
  return decideAdmission(ownMembership(members), candidate, peers, false).kind === 'admit';
}

function viewsOf(ids: string, options: ViewOptions = {}): [MasterView, ...MasterView[]] {
  return [...ids].map((id) => buildView(id, options)) as [MasterView, ...MasterView[]];
}

describe('A bootstrap', () => {
  it('needs readings of a majority, and not just of half of the masters', () => {
    const idle = { hasServed: true, hasOutlivedGuard: true };

    expect(isFounder('ABCD', ...viewsOf('ABC', idle))).to.equal(true);
    expect(isFounder('ABCD', ...viewsOf('AB', idle))).to.equal(false);
  });

  it('does not take empty masters for new ones if an overlapping membership lists them', () => {
    const empty = viewsOf('AB', { isPristine: true });

    expect(isFounder('ABC', ...empty, buildView('C'))).to.equal(true);
    expect(isFounder('ABC', ...empty, buildView('C', { memberships: { [OTHER]: 'ABCD' } }))).to.equal(false);
  });

  it('leaves a master that has lost data out of a new installation', () => {
    expect(isFounder('ABC', buildView('C'), ...viewsOf('AB', { isPristine: true }))).to.equal(false);
  });

  it('takes restarted masters for idle ones only if a majority has kept its heartbeats', () => {
    const restarted = (longRunning: string): [MasterView, ...MasterView[]] =>
      [...'ABCD'].map((id) =>
        buildView(id, { hasRunForGuard: longRunning.includes(id), guardState: { runId: id } }),
      ) as [MasterView];

    expect(['ABC', 'AB'].map((ids) => isFounder('ABCD', ...restarted(ids)))).to.eql([true, false]);
  });

  it('needs masters that are admitted for every overlapping membership that lists them', () => {
    const inBoth = { memberships: { [OTHER]: 'ABCD', third: 'ABCE' } };
    const inOne = buildView('A', { memberships: { [OTHER]: 'ABCD' } });

    expect(isFounder('ABC', ...viewsOf('ABC', inBoth))).to.equal(true);
    expect(isFounder('ABC', inOne, ...viewsOf('BC', inBoth))).to.equal(false);
  });

  it('waits for a membership with which no joint quorum can be formed, even on a master that it shares', () => {
    const shared = buildView('A', { memberships: { [OTHER]: 'ABC', between: 'ABD' }, hasOutlivedGuard: true });
    const peers = [buildView('D', { memberships: { between: 'ABD' }, hasOutlivedGuard: true }), buildView('E')];

    expect(decideAdmission(ownMembership('ADE'), shared, peers, false).kind).to.equal('await-membership-expiry');
  });

  it('makes the other of two masters a founder too, unless an overlapping membership lists it', () => {
    const decide = (members: string): unknown =>
      decideAdmission(
        ownMembership('AB'),
        buildView('B'),
        [buildView('A', { memberships: members === '' ? {} : { [OTHER]: members }, hasOutlivedGuard: true })],
        false,
      );

    expect(decide('')).to.eql({ kind: 'admit', founders: [afterCopy('B'), 'A'] });
    expect(decide('ABC')).to.eql({ kind: 'copy-locks' });
    expect(isFounder('AB', ...viewsOf('AB'))).to.equal(false);
  });

  it('does not trust the fencing counter of a founder that has restarted', () => {
    const founders = [buildView('A', { hasServed: true }), buildView('A', { hasRunForGuard: true })];

    expect(founders.map(hasKeptFencingCounter)).to.eql([true, false]);
  });
});

describe('A master that lacks no live lock', () => {
  const LOCKS = { marker: 1_000, short: 60_000, long: 60_001 };
  const keptFrom = (members: string, peer: ViewOptions): readonly string[] => {
    const isKept = selectLocksToKeep(ownMembership(members), buildView('A', peer));
    return Object.entries(LOCKS).flatMap(([name, ttlMs]) => {
      return isKept({ key: name === 'marker' ? `job${RUN_MARKER_SUFFIX}` : name, token: '', ttlMs }) ? [name] : [];
    });
  };
  const FIRST_RECORD = { guardState: { origin: 'pristine' } } as const;

  it('copies only the run markers of a single master', () => {
    expect(keptFrom('AB', FIRST_RECORD)).to.eql(['marker']);
  });

  it('also copies the locks that outlive the guard if the other of two masters has a history', () => {
    expect(keptFrom('AB', { ...FIRST_RECORD, hasOutlivedGuard: true })).to.eql(['marker', 'long']);
    expect(keptFrom('AB', { guardState: { origin: 'data-loss' } })).to.eql(['marker', 'long']);
  });

  it('copies all locks if some quorum can do without the peer', () => {
    expect(keptFrom('ABC', FIRST_RECORD)).to.eql(['marker', 'short', 'long']);
  });
});
