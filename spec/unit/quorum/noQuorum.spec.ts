import { expect } from 'chai';
import { MasterError, type MasterErrorKind } from '../../../lib/master/errors';
import type { MasterState } from '../../../lib/master/MasterState';
import { describeVote, explainNoQuorum, noQuorumError, toMasterReport } from '../../../lib/quorum/noQuorum';
import { ABSENT, GRANTED } from '../../../lib/quorum/Votes';

describe('The cause of a NO_QUORUM error', () => {
  const causeOf = (...kinds: readonly MasterErrorKind[]): unknown => {
    const masters = kinds.map((kind) => {
      return { address: kind, description: kind, error: new MasterError(kind, kind, 'a message'), couldVote: false };
    });
    return noQuorumError(null, 'No lock', { quorum: 2, masters: [], labelOf: (address) => address }, masters).cause;
  };

  it('is preferably an error that needs a change of configuration', () => {
    expect(causeOf('timeout', 'unadmitted', 'wrong-password')).to.have.property('kind', 'wrong-password');
  });

  it('is the error of an unreachable master, not that of a master whose admission waits for it', () => {
    expect(causeOf('unadmitted', 'unreachable', 'timeout')).to.have.property('kind', 'unreachable');
  });

  it('is "unadmitted" if no master has any other error', () => {
    expect(causeOf('unadmitted', 'unadmitted')).to.have.property('kind', 'unadmitted');
  });
});

describe('The count of voters in a NO_QUORUM error', () => {
  const countWith = (quorum: number): string | undefined => {
    const masters = [GRANTED, null].map((vote) => toMasterReport({ address: 'm', vote }));
    return explainNoQuorum({ quorum, masters: [], labelOf: String }, masters).split('. ')[0];
  };

  it('comes with a reason if it reaches the quorum, and only then', () => {
    expect(countWith(2)).to.include('at most 2 of 2 masters could vote, but too few had replied');
    expect(countWith(3)).to.equal('at most 2 of 2 masters could vote, and the quorum is 3');
  });
});

describe('The description of a refusal that names no expiry', () => {
  const refusal = { kind: 'taken', remainingMs: null, position: null, holderId: null, owner: '' } as const;

  it('says that the key of a mutex has none', () => {
    expect(describeVote({ address: 'a:1', vote: refusal })).to.equal('a:1: already held, with no expiry');
  });

  it('does not say so of a semaphore, whose permits do expire', () => {
    const vote = { ...refusal, semaphore: { freePermit: null, permitCount: 2 } };

    expect(describeVote({ address: 'a:1', vote })).to.equal('a:1: already held');
  });
});

describe('A NO_QUORUM error for a call that was never sent', () => {
  const error = new MasterError('m', 'not-asked', 'a message');
  const messageWith = (state: MasterState): string => {
    const voters = { quorum: 1, masters: [{ state, lastRejection: null }], labelOf: String };
    return noQuorumError(null, 'No lock', voters, [{ address: 'm', description: '', error, couldVote: false }]).message;
  };

  it('says that this process is overloaded if the masters are healthy', () => {
    expect(messageWith({ kind: 'ready' })).to.match(/masters are healthy.*process is overloaded/);
  });

  it('does not say so if the calls have piled up behind a master that is unavailable', () => {
    expect(messageWith({ kind: 'unavailable', error })).not.to.match(/healthy|overloaded/);
  });
});

describe('A master that had nothing to release', () => {
  it('is described as such in a NO_QUORUM error, and counts as a voter that is not against', () => {
    const report = toMasterReport({ address: 'm', vote: ABSENT });

    expect(report).to.include({ description: 'does not have the lock', couldVote: true, isAgainst: false });
  });
});
