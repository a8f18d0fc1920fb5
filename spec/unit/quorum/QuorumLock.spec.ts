import { expect } from 'chai';
import { QuorumLock, type MasterLockState } from '../../../lib/quorum/QuorumLock';

const lockOn = (masters: number, state: MasterLockState): QuorumLock =>
  new QuorumLock(['key'], 'token', ['previous'], 1000, masters, state);
const statesOf = (quorumLock: QuorumLock, masters: number): readonly MasterLockState[] =>
  Array.from({ length: masters }, (_, index) => quorumLock.stateOn(index));

/** Whether `waitUntilSettled` resolves right away. */
async function isSettled(quorumLock: QuorumLock): Promise<boolean> {
  let settled = false;
  void quorumLock.waitUntilSettled().then(() => (settled = true));
  for (let step = 0; step < 3; step++) await Promise.resolve();
  return settled;
}

describe('QuorumLock', () => {
  for (const state of ['pending', 'held', 'absent', 'unknown'] as const) {
    it(`starts with the state ${state} for every master`, async () => {
      const quorumLock = lockOn(3, state);

      expect(statesOf(quorumLock, 3)).to.eql([state, state, state]);
      expect(quorumLock.pendingMasters).to.eql(state === 'pending' ? [0, 1, 2] : []);
      expect(await isSettled(quorumLock)).to.equal(state !== 'pending');
    });
  }

  it('is not released at first', () => {
    const quorumLock = lockOn(1, 'held');
    expect(quorumLock).to.deep.include({
      keys: ['key'],
      token: 'token',
      previousTokens: ['previous'],
      queueEntry: null,
    });
    expect([quorumLock.longestTtlMs, quorumLock.isReleased]).to.eql([1000, false]);
  });

  it('reports the state unknown for an index that is out of range', () => {
    expect(lockOn(1, 'held').stateOn(1)).to.equal('unknown');
  });

  it('records the state of each master', () => {
    const quorumLock = lockOn(4, 'pending');
    quorumLock.setState(1, 'held');
    quorumLock.setState(3, 'absent');

    expect(statesOf(quorumLock, 4)).to.eql(['pending', 'held', 'pending', 'absent']);
    expect(quorumLock.pendingMasters).to.eql([0, 2]);
  });

  it('settles when the last pending master has replied', async () => {
    const quorumLock = lockOn(3, 'pending');
    let settled = 0;
    for (let waiting = 0; waiting < 2; waiting++) void quorumLock.waitUntilSettled().then(() => (settled += 1));
    quorumLock.setState(2, 'held');
    quorumLock.setState(0, 'unknown');
    expect(await isSettled(quorumLock)).to.equal(false);
    expect(settled).to.equal(0);
    quorumLock.setState(1, 'absent');

    expect(await isSettled(quorumLock)).to.equal(true);
    expect(settled).to.equal(2);
  });

  it('counts a master once when its state is recorded again', async () => {
    const quorumLock = lockOn(2, 'pending');
    for (let again = 0; again < 3; again++) quorumLock.setState(0, 'held');
    expect(await isSettled(quorumLock)).to.equal(false);
    for (let again = 0; again < 3; again++) quorumLock.setState(1, 'pending');
    quorumLock.setState(1, 'held');

    expect(await isSettled(quorumLock)).to.equal(true);
    expect(quorumLock.pendingMasters).to.eql([]);
  });

  it('is pending again while the lock is being rewritten to a master', async () => {
    const quorumLock = lockOn(2, 'held');
    quorumLock.setState(1, 'pending');
    expect(quorumLock.pendingMasters).to.eql([1]);
    expect(await isSettled(quorumLock)).to.equal(false);
    quorumLock.setState(1, 'held');

    expect(await isSettled(quorumLock)).to.equal(true);
  });
});
