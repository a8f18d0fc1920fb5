import { expect } from 'chai';
import { type SinonFakeTimers, useFakeTimers } from 'sinon';
import { ServerIdentityCheck } from '../../../../lib/master/connection/ServerIdentityCheck';

const PROOF = 'proof';
const REPLICATION_ID = 'replication id';

describe('The check of the replication id', () => {
  let time: SinonFakeTimers;
  let check: ServerIdentityCheck;

  beforeEach(() => {
    time = useFakeTimers({ toFake: ['performance'] });
    check = new ServerIdentityCheck();
    check.reset(REPLICATION_ID);
  });
  afterEach(() => time.restore());

  /** Sends this many calls at once, and returns how many of them compare the id. */
  const countChecks = (calls: number): number =>
    Array.from({ length: calls }, () => check.extendProof(PROOF, calls > 1)).filter(
      (proof) => proof === PROOF + REPLICATION_ID,
    ).length;
  const answerCheck = (): void => void (check.verifiedAtMs = performance.now());

  it('is part of every call until one check has been answered', () => {
    expect(countChecks(3)).to.equal(3);
    answerCheck();
    expect(countChecks(3)).to.equal(0);
  });

  it('is part of every call again 5 ms after the last answer, even if a later check is in flight', () => {
    answerCheck();
    time.tick(4);
    expect(countChecks(3)).to.equal(1);
    time.tick(1);
    expect(countChecks(3)).to.equal(3);
  });

  it('is part of one call in each batch on a busy connection', () => {
    answerCheck();
    const checksPerBatch = Array.from({ length: 4 }, () => {
      const count = countChecks(64);
      time.tick(3);
      if (count > 0) answerCheck();
      return count;
    });
    expect(checksPerBatch).to.deep.equal([1, 1, 1, 1]);
  });

  it('is not repeated early for a single caller', () => {
    answerCheck();
    time.tick(4);
    expect(countChecks(1)).to.equal(0);
  });

  it('is left out if there is no admission proof', () => {
    expect(check.extendProof('', false)).to.equal('');
  });
});
