import { expect } from 'chai';
import {
  type AdmissionDecision,
  afterCopy,
  canRecoverFencingToken,
  coversOverlapping,
  decideAdmission,
  mayBeNewOrLost,
} from '../../../lib/admission/admissionRules';
import { ballotFor } from '../../../lib/admission/crashVector';
import { findOverlapping, type MasterView } from '../../../lib/admission/membership';
import type { GuardState } from '../../../lib/protocol/guardRecord';
import { buildEntry, buildView, OTHER, OWN, ownMembership, type ViewOptions } from '../../support/guardStates';

const ABC = ownMembership('ABC');

const pristine = (id: string): MasterView => buildView(id, { guardState: { origin: 'pristine' }, isPristine: true });
const afterDataLoss = (id: string): MasterView => buildView(id);
const admitted = (id: string, options?: ViewOptions): MasterView =>
  buildView(id, { memberships: { [OWN]: 'ABC' }, ...options });
const admittedFor = (members: string, id: string, options?: ViewOptions): MasterView =>
  buildView(id, { memberships: { [OTHER]: members }, ...options });
const olderThanGuard = (id: string): MasterView => admittedFor(`${id}XY`, id, { hasOutlivedGuard: true });

function admittedForPrefix(id: string): MasterView {
  const entry = buildEntry({ status: 'admitted', isPrefixScoped: true, members: ['A', 'B', 'C'] });
  return buildView(id, { guardState: { entries: { prefix: entry } } });
}

/** A master that has restarted long ago, and that no process has used since. */
const idle = (id: string, options: ViewOptions = {}): MasterView =>
  buildView(id, { hasRunForGuard: true, guardState: { runId: id }, ...options });

const served = (id: string): MasterView => ({ ...pristine(id), hasServed: true });
const restartedIdle = (id: string): MasterView =>
  idle(id, { hasRunForGuard: false, hasRestartedIdle: true, memberships: { [OWN]: 'ABC' }, status: 'pending' });

/** An idle master whose crash vector shows that it has served these members, or is still waiting to. */
function veteran(id: string, members: string, guardState: Partial<GuardState> = {}): MasterView {
  const vector = Object.fromEntries([...members].map((member) => [member, ballotFor(undefined, member, 0)]));
  const history = { origin: 'pristine', vectors: { [members]: vector }, ...guardState } as const;
  return buildView(id, { guardState: history, isPristine: true, hasOutlivedGuard: true });
}

const admitWith = (...founders: readonly string[]): AdmissionDecision => ({ kind: 'admit', founders });
const COPY_LOCKS: AdmissionDecision = { kind: 'copy-locks' };

describe('decideAdmission', () => {
  /** The first view is that of the candidate. Our membership is ABC. */
  type Case = readonly [title: string, views: readonly [MasterView, ...MasterView[]], decision: AdmissionDecision];

  const CASES: readonly Case[] = [
    ['bootstraps if all masters are new', [pristine('A'), pristine('B'), pristine('C')], admitWith('A', 'B', 'C')],
    [
      'bootstraps if a majority is new and the rest is unreachable',
      [pristine('A'), pristine('B')],
      admitWith('A', 'B'),
    ],
    [
      'admits a master that a peer names as a founder',
      [pristine('A'), admitted('B', { founders: ['A', 'B'] }), afterDataLoss('C')],
      admitWith('A', 'B'),
    ],
    [
      'bootstraps with masters that serve other memberships and are older than the guard',
      [olderThanGuard('A'), olderThanGuard('B'), afterDataLoss('C')],
      admitWith('A', 'B'),
    ],
    [
      'bootstraps with the masters of an active membership that shares a majority with ours',
      [admittedFor('ABD', 'A'), admittedFor('ABD', 'B')],
      admitWith('A', 'B'),
    ],
    [
      'requires a copy for a founder that has got another ballot since',
      [buildView('A', { ballot: 'later A' }), admitted('B', { founders: ['A', 'B'] }), admitted('C')],
      COPY_LOCKS,
    ],
    [
      'bootstraps with idle masters that have been running for a guard',
      [idle('A'), idle('B'), idle('C', { hasRunForGuard: false })],
      admitWith('A', 'B'),
    ],
    ['does not take masters for idle if one is unreachable', [idle('A'), idle('B')], COPY_LOCKS],
    [
      'does not take masters for idle if most have just started',
      [idle('A'), idle('B', { hasRunForGuard: false }), idle('C', { hasRunForGuard: false })],
      COPY_LOCKS,
    ],
    [
      'does not take masters for idle if a process has started a quarantine',
      [idle('A'), idle('B'), idle('C', { memberships: { [OWN]: 'ABC' }, status: 'pending' })],
      COPY_LOCKS,
    ],
    [
      'prefers a copy for an idle master if a blocking set is old enough to supply it',
      [idle('A'), idle('B', { hasOutlivedGuard: true }), idle('C', { hasOutlivedGuard: true })],
      COPY_LOCKS,
    ],
    [
      'does not take masters for idle if one server carries a quorum',
      [idle('A'), idle('B', { guardState: { runId: 'A' } }), idle('C')],
      COPY_LOCKS,
    ],
    [
      'requires a copy for an empty master if a blocking set has served before, although all of them look new',
      [pristine('A'), served('B'), served('C')],
      COPY_LOCKS,
    ],
    [
      'bootstraps with the masters that have served before',
      [served('B'), pristine('A'), served('C')],
      admitWith('B', 'C'),
    ],
    [
      'bootstraps with old incarnations that no membership uses',
      [buildView('A', { hasOutlivedGuard: true }), buildView('B', { hasOutlivedGuard: true })],
      admitWith('A', 'B'),
    ],
    [
      'requires a copy for an old incarnation that an overlapping membership lists, but has never used',
      [olderThanGuard('A'), buildView('B', { memberships: { previous: 'ABD' } })],
      COPY_LOCKS,
    ],
    [
      'bootstraps after an idle restart, although a process has been waiting for the last master',
      [restartedIdle('A'), restartedIdle('B'), idle('C', { hasRunForGuard: false })],
      admitWith('A', 'B'),
    ],
    [
      'requires a copy for a master that has replaced another while the service was idle',
      [pristine('C'), veteran('A', 'ABD'), veteran('B', 'ABD')],
      COPY_LOCKS,
    ],
    [
      'bootstraps with the masters that remain after such a replacement',
      [veteran('A', 'ABD'), veteran('B', 'ABD'), pristine('C')],
      admitWith('A', 'B'),
    ],
    [
      'requires a copy for an old incarnation that has only ever waited for its admission',
      [veteran('C', 'ABCD', { joinedAtMs: { ABCD: 1 } }), veteran('A', 'ABCD'), veteran('B', 'ABCD')],
      COPY_LOCKS,
    ],
    [
      'lets a new master be a founder after a copy if too few others are up to date',
      [pristine('C'), veteran('A', 'ABD')],
      admitWith(afterCopy('C'), 'A'),
    ],
    [
      'still asks for that copy once the other founder is admitted',
      [pristine('C'), admitted('A', { founders: [afterCopy('C'), 'A'] })],
      admitWith(afterCopy('C'), 'A'),
    ],
    [
      'asks for no copy from a master that has served only an unrelated membership',
      [pristine('A'), pristine('B'), veteran('C', 'CXY')],
      admitWith('A', 'B', 'C'),
    ],
    [
      'requires a copy for an empty master if its peers have restarted with their data',
      [{ ...idle('C'), guardState: pristine('C').guardState }, idle('A'), idle('B')],
      COPY_LOCKS,
    ],
    [
      'does not name a returning master as a founder while the membership that replaced it is in use',
      [admittedFor('ABD', 'A'), admittedFor('ABD', 'B'), { ...served('C'), hasOutlivedGuard: true }],
      admitWith('A', 'B'),
    ],
    ['requires a copy for an empty master without reachable peers', [pristine('A')], COPY_LOCKS],
    [
      'requires a copy for an empty master with admitted peers',
      [pristine('A'), admitted('B'), admitted('C')],
      COPY_LOCKS,
    ],
    ['requires a copy after a loss of data', [afterDataLoss('A'), admitted('B'), admitted('C')], COPY_LOCKS],
    [
      'requires a copy after all masters have lost data',
      [afterDataLoss('A'), afterDataLoss('B'), afterDataLoss('C')],
      COPY_LOCKS,
    ],
    [
      'requires a copy if all masters are admitted only for another key prefix',
      [admittedForPrefix('A'), admittedForPrefix('B'), admittedForPrefix('C')],
      COPY_LOCKS,
    ],
    [
      'requires a copy if most masters serve only an unrelated membership, and may have lost our locks before',
      [admittedFor('ABDEF', 'A'), admittedFor('ABDEF', 'B'), pristine('C')],
      COPY_LOCKS,
    ],
    [
      'requires a copy if most masters serve only a membership that could have restored them from its other masters',
      [admittedFor('ABDE', 'A'), admittedFor('ABDE', 'B')],
      COPY_LOCKS,
    ],
    [
      'requires a copy if there are too few founders to supply the remaining members',
      [admittedFor('ABD', 'A'), afterDataLoss('B')],
      COPY_LOCKS,
    ],
    [
      'requires a copy for a master of an overlapping membership once ours is active',
      [admittedFor('ABCD', 'A'), admittedFor('ABCD', 'B'), admitted('C')],
      COPY_LOCKS,
    ],
    [
      'requires only a copy for a promoted replica',
      [buildView('A', { mayBePromoted: true }), admitted('B'), admitted('C')],
      COPY_LOCKS,
    ],
    [
      'makes a replacement master wait until the previous membership has expired',
      [pristine('C'), admittedFor('ABD', 'A'), admittedFor('ABD', 'B')],
      { kind: 'await-membership-expiry' },
    ],
  ];
  for (const [title, [candidate, ...peers], decision] of CASES) {
    it(title, () => expect(decideAdmission(ABC, candidate, peers, false)).to.deep.equal(decision));
  }

  it('requires only a copy for a master that is added, because the majorities still intersect', () => {
    const peers = ['A', 'B', 'C'].map((id) => admittedFor('ABC', id));
    expect(decideAdmission(ownMembership('ABCD'), pristine('D'), peers, false)).to.deep.equal(COPY_LOCKS);
  });

  it('does not bootstrap empty masters if this process has seen the membership active', () => {
    expect(decideAdmission(ABC, pristine('A'), [pristine('B'), pristine('C')], true)).to.deep.equal(COPY_LOCKS);
  });

  it('admits a master once it has the locks of every membership that it belongs to', () => {
    const memberships = { [OWN]: 'ABC', [OTHER]: 'ABD' };
    const peers = [buildView('B', { memberships }), admitted('C')];
    const afterCopies = (...copied: readonly string[]): AdmissionDecision =>
      decideAdmission(ABC, buildView('A', { memberships, status: 'lapsed', copied }), peers, true);

    expect(afterCopies()).to.deep.equal(COPY_LOCKS);
    expect(afterCopies(OWN)).to.deep.equal({ kind: 'await-other-copy' });
    expect(afterCopies(OWN, OTHER)).to.deep.equal(admitWith());
  });
});

describe('mayBeNewOrLost', () => {
  const CASES: readonly (readonly [title: string, views: readonly MasterView[], expected: boolean])[] = [
    ['is true for an empty majority while a master is unreachable', [pristine('A'), pristine('B')], true],
    ['is true for an empty master beside an idle one', [pristine('A'), served('B')], true],
    ['is false if all masters can be reached', [pristine('A'), pristine('B'), pristine('C')], false],
    ['is false for idle masters', [served('A'), served('B')], false],
    ['is false for masters that are known to have lost data', [afterDataLoss('A'), afterDataLoss('B')], false],
  ];
  for (const [title, views, expected] of CASES) it(title, () => expect(mayBeNewOrLost(ABC, views)).to.equal(expected));
});

describe('The sources of a recovery', () => {
  const memberships = { [OWN]: 'ABC', [OTHER]: 'ABCD' };
  const peers = ['B', 'C'].map((id) => buildView(id, { memberships }));

  it('must include a blocking set of every overlapping membership', () => {
    const candidate = buildView('A', { memberships, status: 'lapsed' });
    const overlapping = findOverlapping(ABC, [candidate, ...peers]);
    expect(coversOverlapping(peers, candidate, overlapping)).to.equal(true);
    expect(coversOverlapping(peers.slice(1), candidate, overlapping)).to.equal(false);
  });

  it('cannot stand in for another membership after a promotion', () => {
    const promoted = (copied: readonly string[]): MasterView =>
      buildView('A', { memberships, status: 'lapsed', mayBePromoted: true, copied });
    const overlapping = findOverlapping(ABC, [promoted([]), ...peers]);
    expect(coversOverlapping(peers, promoted([]), overlapping)).to.equal(false);
    expect(coversOverlapping([], promoted([OTHER]), overlapping)).to.equal(true);
  });

  it('must be an admitted majority to supply the highest fencing token', () => {
    expect(canRecoverFencingToken(ABC, peers)).to.equal(true);
    expect(canRecoverFencingToken(ABC, [...peers.slice(1), afterDataLoss('A')])).to.equal(false);
  });
});
