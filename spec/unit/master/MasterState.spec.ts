import { expect } from 'chai';
import { MasterError, type MasterErrorKind } from '../../../lib/protocol/errors';
import {
  INITIAL_LIFECYCLE,
  isReconnecting,
  type MasterEvent,
  type MasterLifecycle,
  transition,
} from '../../../lib/master/MasterState';

const errorOf = (kind: MasterErrorKind): MasterError => new MasterError('a:6379', kind, kind);
const apply = (start: MasterLifecycle, ...events: readonly MasterEvent[]): MasterLifecycle =>
  events.reduce(transition, start);

const notVoting = (kind: MasterErrorKind): MasterEvent => ({ kind: 'not-voting', error: errorOf(kind) });
const disconnected = (kind: MasterErrorKind): MasterEvent => ({ kind: 'disconnected', error: errorOf(kind) });
const revoked = (isRecheck: boolean): MasterEvent => ({ kind: 'revoked', error: errorOf('unadmitted'), isRecheck });

const ADMITTED = apply(
  INITIAL_LIFECYCLE,
  { kind: 'preparing' },
  { kind: 'handshake-done' },
  { kind: 'admitted', proof: 'proof' },
);
const READY = apply(ADMITTED, { kind: 'ready' });

describe('The state of a master', () => {
  it('stays connecting until the whole preparation is done', () => {
    expect(ADMITTED.state).to.equal(INITIAL_LIFECYCLE.state);
    expect(READY).to.eql({
      state: { kind: 'ready' },
      isHandshakeDone: true,
      admissionProof: 'proof',
      lastRejection: null,
    });
  });

  it('has a proof that fails the check while the master is being prepared', () => {
    // An empty proof would make the scripts skip the check.
    expect(apply(READY, revoked(false), { kind: 'preparing' }).admissionProof).not.to.be.oneOf(['', 'proof']);
  });

  it('follows the kind of error while the master is not voting', () => {
    const kinds = ['unadmitted', 'recovering', 'quarantined', 'replica'] as const;
    const states = kinds.map((kind) => apply(INITIAL_LIFECYCLE, notVoting(kind)).state.kind);

    expect(states).to.eql(['unadmitted', 'recovering', 'quarantined', 'unavailable']);
  });

  it('stays ready while a refreshed admission is waiting', () => {
    expect(apply(READY, notVoting('quarantined')).state).to.equal(READY.state);
  });

  it('changes only for the first of several revocations', () => {
    const first = apply(READY, revoked(false));

    expect(first.state.kind).to.equal('unadmitted');
    expect(apply(first, revoked(true)).state).to.equal(first.state);
  });

  it('makes calls wait for a recheck, but not for a master that has lost data', () => {
    expect(isReconnecting(apply(READY, revoked(true)).state)).to.equal(true);
    expect(isReconnecting(apply(READY, revoked(false)).state)).to.equal(false);
  });

  it('makes calls wait for one reconnection after a working connection was closed', () => {
    const lost = apply(READY, disconnected('unreachable'));

    expect([lost.state.kind, lost.isHandshakeDone, isReconnecting(lost.state)]).to.eql(['unavailable', false, true]);
    expect(isReconnecting(apply(lost, disconnected('unreachable')).state)).to.equal(false);
  });

  for (const kind of ['unadmitted', 'failover'] as const) {
    it(`makes calls wait for one reconnection after this process has dropped a working connection as ${kind}`, () => {
      const dropped = apply(READY, disconnected(kind));

      expect(dropped.state).to.include({ kind: 'unavailable', isReconnecting: true });
      expect(isReconnecting(apply(dropped, disconnected(kind)).state)).to.equal(false);
    });
  }

  it('does not make calls wait for a master that has timed out', () => {
    expect(isReconnecting(apply(READY, disconnected('timeout')).state)).to.equal(false);
  });

  it('never leaves closed', () => {
    const close: MasterEvent = { kind: 'closed', error: errorOf('closed') };
    const closed = apply(READY, close);
    const events = [{ kind: 'ready' } as const, notVoting('recovering'), revoked(true), disconnected('closed'), close];

    expect(closed.state.kind).to.equal('closed');
    for (const event of events) expect(apply(closed, event).state, event.kind).to.equal(closed.state);
  });
});
