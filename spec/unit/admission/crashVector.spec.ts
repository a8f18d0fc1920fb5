import { expect } from 'chai';
import sinon from 'sinon';
import { ballotFor, incarnationOf, mergeVectors } from '../../../lib/admission/crashVector';
import { StaleVoteCheck } from '../../../lib/admission/StaleVoteCheck';
import { VectorTracker } from '../../../lib/admission/VectorTracker';
import type { CrashVector } from '../../../lib/protocol/guardRecord';
import { buildGuardState, OWN, ownMembership } from '../../support/guardStates';
import { RecordKeeper } from '../../support/RecordKeeper';

const OLD = ballotFor(undefined, 'old', 9_000);
const NEW = ballotFor(OLD, 'new', 10_000);

describe('A ballot', () => {
  it('names its incarnation, and stays the same for it', () => {
    expect(incarnationOf(OLD)).to.equal('old');
    expect(ballotFor(OLD, 'old', 50_000)).to.equal(OLD);
  });

  it("is higher than the highest known one, even if the new server's clock is behind", () => {
    expect([NEW > OLD, ballotFor(OLD, 'new', 5) > OLD]).to.deep.equal([true, true]);
  });

  it('is higher than an earlier one that has been forgotten', () => {
    expect(ballotFor(undefined, 'new', 10_000) > OLD).to.equal(true);
  });

  it('survives a merge with a lower one', () => {
    expect(mergeVectors({ A: NEW, B: OLD }, { A: OLD, B: NEW, C: OLD })).to.deep.equal({ A: NEW, B: NEW, C: OLD });
  });
});

describe('VectorTracker', () => {
  let master: RecordKeeper;
  let restartAdmission: sinon.SinonSpy;
  let round: StaleVoteCheck;
  const serverWith = (incarnation: string, vector: CrashVector): Parameters<VectorTracker['isCurrent']>[0] => {
    return { master, guardState: buildGuardState({ incarnation, vectors: { [OWN]: vector } }) };
  };
  let tracker: VectorTracker;
  beforeEach(() => {
    master = new RecordKeeper('A');
    restartAdmission = sinon.spy(master, 'restartAdmission');
    tracker = new VectorTracker(ownMembership('A'), [master]);
    tracker.merge({ A: OLD }, []);
    round = new StaleVoteCheck();
  });

  it('keeps the votes in flight if a new membership finds the incarnation that was already known', () => {
    new VectorTracker(ownMembership('A'), [master]).merge({ A: OLD }, []);
    expect(round.isCurrent(master)).to.equal(true);

    new VectorTracker(ownMembership('A'), [master]).merge({ A: NEW }, []);
    expect(round.isCurrent(master)).to.equal(false);
  });

  it('takes the vote from a server as soon as it learns of a later incarnation', () => {
    const server = serverWith('old', { A: OLD });
    tracker.merge({ A: OLD }, [server]);
    expect([round.isCurrent(master), restartAdmission.callCount]).to.deep.equal([true, 0]);

    tracker.merge({ A: NEW }, [server]);
    expect([round.isCurrent(master), restartAdmission.callCount]).to.deep.equal([false, 1]);
    expect(tracker.isSuperseded(server)).to.equal(true);
  });

  it('gives an incarnation without a ballot the next one, and all that it knows of the other masters', () => {
    const server = serverWith('new', {});
    tracker.merge({ B: OLD }, [server]);

    expect(tracker.isSuperseded(server)).to.equal(false);
    expect(tracker.vectorFor(server)).to.deep.equal({ A: ballotFor(OLD, 'new', 0), B: OLD });
  });
});
