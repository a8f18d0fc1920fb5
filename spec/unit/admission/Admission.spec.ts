import { expect } from 'chai';
import { type SinonFakeTimers, stub, useFakeTimers } from 'sinon';
import { Admission } from '../../../lib/admission/Admission';
import { ballotFor } from '../../../lib/admission/crashVector';
import { heartbeatIntervalMs } from '../../../lib/admission/membership';
import { encodeGuardState } from '../../../lib/protocol/guardRecord';
import { TIMERS } from '../../support/fakeTimers';
import { buildGuardState, OWN, ownMembership } from '../../support/guardStates';
import { CLOCK_MS, entryOfAge, RecordKeeper } from '../../support/RecordKeeper';

/** The id of the entry that covers only our key prefix. */
const PREFIX = 'prefix';
const MEMBERSHIP = { ...ownMembership('AB'), prefixScopedId: PREFIX };

class VotingMaster extends RecordKeeper {
  override refreshAdmission = stub<[], Promise<void>>();
}

describe('The periodic check of a voting master', () => {
  const detectStall = stub<[], boolean>();
  const observer = { warnOnce: () => {}, warnAboutSettings: () => {} };
  const owner = {
    isOnlyLooking: false,
    mayBeIncomplete: false,
    observer,
    onRestoringStopped: () => {},
    locksLongerThan: () => [],
    detectStall,
  };
  let clock: SinonFakeTimers;
  let master: VotingMaster;
  let admission: Admission;

  function admitFor(...ids: readonly string[]): void {
    const entries = Object.fromEntries(ids.map((id) => [id, entryOfAge(0, { members: [...'AB'] })]));
    const vectors = Object.fromEntries(ids.map((id) => [id, { A: ballotFor(undefined, 'incarnation', CLOCK_MS) }]));
    master.stateText = encodeGuardState(buildGuardState({ startedAtMs: CLOCK_MS, entries, vectors }));
  }

  /** Returns whether the check has written to the guard record. */
  async function check(): Promise<boolean> {
    const before = master.stateText;
    await clock.tickAsync(heartbeatIntervalMs(MEMBERSHIP.guardMs));
    return master.stateText !== before;
  }

  beforeEach(async () => {
    clock = useFakeTimers({ toFake: [...TIMERS, 'performance', 'hrtime', 'Date'], now: CLOCK_MS });
    detectStall.returns(false);
    master = new VotingMaster('A');
    const masters = [master, new RecordKeeper('B')];
    admission = new Admission(MEMBERSHIP, masters, 0.01, false, 0, owner);
    admitFor(PREFIX);
    master.admissionProof = await admission.admit(master.connect());
  });
  afterEach(() => {
    admission.close();
    clock.restore();
  });

  it('sends a heartbeat', async () => {
    expect(await check()).to.equal(true);
  });

  it('sends no heartbeat after a stall, which would hide that the membership may have expired', async () => {
    detectStall.returns(true);

    expect(await check()).to.equal(false);
  });

  it('replaces the proof for our key prefix once another process has admitted the master for all keys', async () => {
    await check();
    expect(master.refreshAdmission.called).to.equal(false);
    admitFor(PREFIX, OWN);
    await check();

    expect(master.refreshAdmission.called).to.equal(true);
  });

  it('has no timer for a single master', () => {
    admission.close();
    admission = new Admission(ownMembership('A'), [master], 0.01, false, 0, owner);

    expect(clock.countTimers()).to.equal(0);
  });
});
