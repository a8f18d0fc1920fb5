import { expect } from 'chai';
import { QuorumLock } from '../../../lib/quorum/QuorumLock';

describe('A lock that was handed over', () => {
  it('may be deleted only from the masters that are not known to hold it, because the adopting lease relies on the others', () => {
    const quorumLock = new QuorumLock(['key'], 'token', [], 1_000, 3, 'held');
    quorumLock.setState(2, 'unknown');
    quorumLock.handOver();

    expect([0, 1, 2].map((index) => quorumLock.mustDeleteOn(index)())).to.eql([false, false, true]);
    expect(quorumLock.isReleasedEverywhere).to.equal(false);
  });
});
