import { expect } from 'chai';
import {
  isCurrentIncarnation,
  startFirstIncarnation,
  startIncarnation,
  stateAfterRestart,
  stateAfterReturn,
} from '../../../lib/admission/incarnationRules';
import { isDurable, parseServerInfo, type ServerInfo } from '../../../lib/protocol/ServerInfo';
import { buildEntry, buildGuardState } from '../../support/guardStates';

/** What a server reports after a restart. */
function restartedServer(overrides: Partial<ServerInfo> = {}): ServerInfo {
  return { ...parseServerInfo('run_id:second\r\n', 1, 'laddr=127.0.0.1:6379'), ...overrides };
}

describe('The guard state after a restart', () => {
  const previous = buildGuardState({
    runId: 'first',
    entries: {
      admitted: buildEntry({ status: 'admitted', founders: ['a'] }),
      pending: buildEntry(),
      lapsed: buildEntry({ status: 'lapsed' }),
    },
  });
  const withAppendOnlyFile = restartedServer({ hasAppendOnlyFile: true });

  it('has a new incarnation, in which the master is admitted for no membership', () => {
    const next = stateAfterRestart(previous, restartedServer(), false);
    const entries = Object.values(next.entries);

    expect(next).to.include({ runId: 'second', origin: 'data-loss' });
    expect(next.incarnation)
      .to.match(/^[0-9a-f]{12}$/)
      .and.not.to.equal(stateAfterRestart(previous, restartedServer(), false).incarnation);
    expect(next.entries['admitted']?.founders).to.deep.equal([]);
    expect(entries.map(({ status }) => status)).to.deep.equal(['lapsed', 'pending', 'lapsed']);
    expect(isCurrentIncarnation(next, restartedServer())).to.equal(true);
  });

  it('keeps the incarnation only with options.durable, on a server that persists all writes', () => {
    expect(stateAfterRestart(previous, withAppendOnlyFile, true)).to.deep.equal({ ...previous, runId: 'second' });
    expect(stateAfterRestart(previous, withAppendOnlyFile, false).incarnation).not.to.equal(previous.incarnation);
    for (const weakness of [{ hasAppendOnlyFile: false }, { hasReplicas: true }, { promotedFrom: 'old' }]) {
      const server = { ...withAppendOnlyFile, ...weakness };
      expect(isDurable(server), JSON.stringify(weakness)).to.equal(false);
      expect(stateAfterRestart(previous, server, true).incarnation).not.to.equal(previous.incarnation);
    }
  });

  it('keeps the incarnation if another process has stored options.durable', () => {
    const next = stateAfterRestart({ ...previous, durableAtMs: 1_000 }, withAppendOnlyFile, false);
    expect(next.incarnation).to.equal(previous.incarnation);
  });

  it('has a new incarnation despite options.durable if the server may be a replica restarted as a master', () => {
    const next = stateAfterRestart({ ...previous, hadReplicas: true }, withAppendOnlyFile, true);
    expect(next.incarnation).not.to.equal(previous.incarnation);
  });

  it('records whether a database without a guard record already had keys', () => {
    const server = { ...restartedServer(), allowsInfo: true, keyCounts: new Map([[2, 1]]) };

    expect([0, 2].map((db) => startFirstIncarnation(server, db).hadKeys)).to.deep.equal([undefined, true]);
    expect(startFirstIncarnation({ ...server, allowsInfo: false }, 0).hadKeys).to.equal(true);
  });

  it('is pristine only if the master had no guard record at all', () => {
    expect(startFirstIncarnation(restartedServer(), 0)).to.include({ origin: 'pristine', runId: 'second' });
    expect(stateAfterRestart(null, restartedServer(), true).origin).to.equal('data-loss');
  });

  for (const [situation, stored, reported, origin] of [
    ['a server that reports a promotion', {}, { promotedFrom: 'old' }, 'promotion'],
    ['a server whose promotion is already recorded', { promotedFrom: 'old' }, { promotedFrom: 'old' }, 'data-loss'],
    ['a master with replicas, or one of them restarted as a master', { hadReplicas: true }, {}, 'promotion'],
    ['a master without replicas', {}, {}, 'data-loss'],
  ] as const) {
    it(`has the origin ${origin} for ${situation}`, () => {
      expect(startIncarnation({ ...previous, ...stored }, restartedServer(reported)).origin).to.equal(origin);
    });
  }
});

describe('The guard state of a superseded server that returns', () => {
  it('has a new incarnation without an age, a ballot or an admission', () => {
    const entries = { own: buildEntry({ status: 'admitted' }) };
    const superseded = buildGuardState({ runId: 'second', entries, vectors: { own: { A: 'ballot' } } });
    const next = stateAfterReturn(superseded, restartedServer());

    expect(next.incarnation).not.to.equal(superseded.incarnation);
    expect(next).to.include({ startedAtMs: 0 }).and.not.have.property('vectors');
    expect(next.entries['own']?.status).to.equal('lapsed');
  });
});

describe('The guard state of a promoted replica', () => {
  it('is out of date after another promotion, even without a restart', () => {
    const state = buildGuardState({ runId: 'second', promotedFrom: 'a' });
    expect(isCurrentIncarnation(state, restartedServer({ promotedFrom: 'a' }))).to.equal(true);
    // The server forgets its previous replication id after a while.
    expect(isCurrentIncarnation(state, restartedServer())).to.equal(true);
    expect(isCurrentIncarnation(state, restartedServer({ promotedFrom: 'b' }))).to.equal(false);
  });
});
