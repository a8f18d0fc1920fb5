import { expect } from 'chai';
import { type Heartbeat, isHeartbeatDue, withHeartbeat } from '../../../lib/admission/heartbeat';
import { UNKNOWN_AGE } from '../../../lib/protocol/guardRecord';
import { buildEntry, buildGuardState, buildHeartbeat, OWN } from '../../support/guardStates';

const HEARTBEAT = buildHeartbeat();

function withSettings(settings: Partial<Heartbeat['settings']>): Heartbeat {
  return buildHeartbeat({ settings: { ...HEARTBEAT.settings, ...settings } });
}

describe('A heartbeat', () => {
  it('creates a pending entry with its time and its settings', () => {
    const { entries } = withHeartbeat(buildGuardState(), withSettings({ replicatedMembers: { 'a:1': '' } }));

    expect(entries[OWN]).to.deep.include({
      status: 'pending',
      size: 3,
      members: ['A', 'B', 'C'],
      guardMs: 60_000,
      isPrefixScoped: false,
      replicatedMembers: { 'a:1': '' },
      lastHeartbeat: HEARTBEAT.timestamp,
    });
  });

  it('records that the server has a replica, and never removes that', () => {
    const state = withHeartbeat(buildGuardState(), buildHeartbeat({ hasReplicas: true }));
    expect([state.hadReplicas, withHeartbeat(state, HEARTBEAT).hadReplicas]).to.deep.equal([true, true]);
  });

  it('keeps the higher ballot of each master, and leaves the vectors of other memberships alone', () => {
    const state = buildGuardState({ vectors: { [OWN]: { A: '2', B: '1' }, other: { A: '1' } } });
    const { vectors } = withHeartbeat(state, buildHeartbeat({ vector: { A: '1', B: '2', C: '1' } }));
    expect(vectors).to.deep.equal({ [OWN]: { A: '2', B: '2', C: '1' }, other: { A: '1' } });
  });

  it('also updates the vector of our prefix-scoped entry, whose proof some processes may be using', () => {
    const membership = { ...HEARTBEAT.membership, prefixScopedId: 'prefix' };
    const state = buildGuardState({ entries: { prefix: buildEntry({ status: 'admitted', isPrefixScoped: true }) } });
    const { vectors } = withHeartbeat(state, buildHeartbeat({ membership, vector: { A: '1' } }));
    expect(vectors).to.deep.equal({ [OWN]: { A: '1' }, prefix: { A: '1' } });
  });

  it('keeps an earlier admission and its founders', () => {
    const admitted = withHeartbeat(buildGuardState(), HEARTBEAT, { status: 'admitted', founders: ['A', 'B'] });
    const { entries } = withHeartbeat(admitted, HEARTBEAT);
    expect(entries[OWN]).to.deep.include({ status: 'admitted', founders: ['A', 'B'] });
  });

  it('marks the entry as prefix-scoped if it is not written under the id of the whole membership', () => {
    const { entries } = withHeartbeat(buildGuardState(), buildHeartbeat({ entryId: 'prefix' }));
    expect(entries['prefix']).to.include({ isPrefixScoped: true });
  });

  it('records a copy without admitting the master', () => {
    const { entries } = withHeartbeat(buildGuardState(), HEARTBEAT, { copiedInto: 'incarnation' });
    expect(entries[OWN]).to.include({ status: 'pending', copiedInto: 'incarnation' });
  });

  it("makes the incarnation's start time final if it is the first one", () => {
    const first = withHeartbeat(buildGuardState(), buildHeartbeat({ masterClockMs: 5_000, incarnationAgeMs: 200 }));
    expect([first.startedAtMs, withHeartbeat(first, HEARTBEAT).startedAtMs]).to.deep.equal([4_800, 4_800]);
  });
});

describe('Whether a heartbeat is due', () => {
  const current = withHeartbeat(buildGuardState(), HEARTBEAT);

  it('is false until the last one is half an interval old', () => {
    const ages = [0, 2_499, 2_500, Infinity];
    expect(ages.map((ageMs) => isHeartbeatDue(current, HEARTBEAT, ageMs))).to.deep.equal([false, false, true, true]);
  });

  for (const [situation, state, heartbeat] of [
    ['the membership has no entry', { ...current, entries: {} }, HEARTBEAT],
    ["the incarnation's age is not stored", { ...current, incarnationAge: UNKNOWN_AGE }, HEARTBEAT],
    ["the membership's age is not stored", { ...current, entries: { [OWN]: buildEntry() } }, HEARTBEAT],
    ['the guard has changed', current, withSettings({ guardMs: 120_000 })],
    ['options.durable is not stored yet', current, buildHeartbeat({ durableAtMs: 9_000_000 })],
    ['options.durable is to be removed', { ...current, durableAtMs: 9_000_000 }, HEARTBEAT],
    ['the server has its first replica', current, buildHeartbeat({ hasReplicas: true })],
    ['it has a ballot that the master lacks', current, buildHeartbeat({ vector: { B: '1' } })],
  ] as const) {
    it(`is true at once if ${situation}`, () => {
      expect(isHeartbeatDue(state, heartbeat, 0)).to.equal(true);
    });
  }
});
