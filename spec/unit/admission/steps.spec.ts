/**
 * The steps of a recovery, taken one at a time, so that a test can change a guard record at an exact point. A is the
 * candidate. The masters have no locks, and the copy is a stub that lets a test act while it is in progress.
 */
import { setImmediate } from 'node:timers/promises';
import { expect } from 'chai';
import { createSandbox, type SinonFakeTimers, type SinonStub } from 'sinon';
import { ballotFor } from '../../../lib/admission/crashVector';
import type { GuardReading } from '../../../lib/admission/guardReading';
import { GuardStore } from '../../../lib/admission/GuardStore';
import { hostTimestamp } from '../../../lib/admission/hostClock';
import { type CopyScope, LockCopier } from '../../../lib/admission/LockCopier';
import { Recovery } from '../../../lib/admission/Recovery';
import { MasterError } from '../../../lib/protocol/errors';
import { ROUND_LIMIT_MS } from '../../../lib/protocol/constants';
import {
  encodeClaim,
  encodeGuardState,
  type GuardState,
  type MembershipEntry,
} from '../../../lib/protocol/guardRecord';
import { READ_GUARD } from '../../../lib/protocol/guardScripts';
import { buildGuardState, OTHER, OWN, ownMembership } from '../../support/guardStates';
import { CLOCK_MS, entryOfAge, RecordKeeper } from '../../support/RecordKeeper';

/** The id of the entry that covers only our key prefix. */
const PREFIX = 'prefix';
const MEMBERSHIP = { ...ownMembership('ABC'), prefixScopedId: PREFIX };

const firstBallotOf = (id: string): string => ballotFor(undefined, id, CLOCK_MS);
const laterBallotOf = (id: string): string => ballotFor(firstBallotOf(id), 'replacement', CLOCK_MS);

const KEY_DENIAL = new MasterError('B', 'no-permission', 'NOPERM No permissions to access a key');

describe('A recovery', () => {
  const sandbox = createSandbox();
  let clock: SinonFakeTimers;
  let copy: SinonStub;
  let a: RecordKeeper, b: RecordKeeper, c: RecordKeeper;
  let store: GuardStore;
  let recovery: Recovery;
  let warnings: string[];

  function startProcess(driftFactor = 0.01, isOnlyLooking = false): void {
    const masters = [a, b, c];
    store = new GuardStore(MEMBERSHIP, masters, false);
    warnings = [];
    const observer = { warnOnce: (message: string): void => void warnings.push(message), warnAboutSettings: () => {} };
    const owner = {
      isOnlyLooking,
      mayBeIncomplete: false,
      onRestoringStopped: () => {},
      locksLongerThan: () => [],
      observer,
    };
    recovery = new Recovery(masters, store, driftFactor, 0, owner);
  }

  beforeEach(() => {
    clock = sandbox.useFakeTimers({ toFake: ['performance', 'hrtime', 'Date'], now: CLOCK_MS });
    copy = sandbox.stub(LockCopier.prototype, 'copy').resolves(true);
    [a, b, c] = [new RecordKeeper('A'), new RecordKeeper('B'), new RecordKeeper('C')];
    for (const master of [a, b, c]) master.server = { runId: master.address };
    startProcess();
  });
  afterEach(() => sandbox.restore());

  /** By default, the master has just lost its data. */
  function setState(master: RecordKeeper, state: Partial<GuardState> = {}): void {
    const identity = { incarnation: master.address, runId: master.address, startedAtMs: CLOCK_MS };
    master.stateText = encodeGuardState(buildGuardState({ ...identity, ...state }));
  }

  /** Makes a master one that is admitted under these ids. `notes` has the ballots that it knows besides its own. */
  function admit(master: RecordKeeper, ids = [OWN], notes: Readonly<Record<string, string>> = {}): void {
    const vector = { [master.address]: firstBallotOf(master.address), ...notes };
    setState(master, {
      entries: Object.fromEntries(ids.map((id) => [id, entryOfAge(0, { members: [...'ABC'] })])),
      vectors: Object.fromEntries(ids.map((id) => [id, vector])),
    });
  }

  const read = (master: RecordKeeper, signal?: AbortSignal): Promise<GuardReading> =>
    store.refresh(master.connect(signal));

  /** Admits both peers, and lets the process connect to them. */
  async function admitPeers(ids = [OWN]): Promise<void> {
    for (const peer of [b, c]) admit(peer, ids);
    await Promise.all([read(b), read(c)]);
  }

  /** Takes one step without its sleep, and returns the ids under which A is then admitted. */
  async function step(): Promise<readonly string[]> {
    const stepping = recovery.step(await read(a));
    await setImmediate();
    recovery.wake();
    await stepping;
    return Object.entries(a.guardState?.entries ?? {}).flatMap(([id, { status }]) => (status === 'admitted' ? id : []));
  }

  const copiedScopes = (): readonly CopyScope[] => copy.args.map(([, scope]) => scope as CopyScope);

  /** Lets the quarantine pass that a previous step has started. */
  async function waitOutQuarantine(): Promise<void> {
    await read(a);
    clock.tick(1.05 * MEMBERSHIP.guardMs);
  }

  describe('does not bootstrap empty masters', () => {
    it('before it has read a peer that is still connecting', async () => {
      c.enter('connecting');
      await read(b);
      expect(await step()).to.eql([]);

      await read(c);
      expect(await step()).to.eql([OWN]);
    });

    it('with the reading of a connection that has been lost since', async () => {
      const connection = new AbortController();
      await Promise.all([read(b), read(c, connection.signal)]);
      connection.abort();
      c.enter('connecting');

      expect(await step()).to.eql([]);
    });

    it('in a process that only looks, while a master that may know of their locks is missing', async () => {
      startProcess(0.01, true);
      c.enter('unavailable');
      await read(b);
      expect(await step()).to.eql([]);

      startProcess();
      await read(b);
      expect(await step()).to.eql([OWN]);
    });

    it('until two readings of every peer agree', async () => {
      await Promise.all([read(b), read(c)]);
      b.stateText = '';

      expect([await step(), await step()]).to.eql([[], [OWN]]);
    });

    for (const hasMoved of [false, true]) {
      const user = hasMoved ? 'before discovery named them' : 'by our membership';
      it(`that it has seen in use ${user}, and tells later processes of the loss`, async () => {
        await admitPeers();
        if (hasMoved) {
          const previous = store;
          startProcess();
          store.continueFrom(previous);
        }
        for (const peer of [b, c]) peer.stateText = '';
        expect(await step()).to.eql([]);

        startProcess();
        expect(store.viewOf(await read(a)).isPristine).to.equal(false);
      });
    }
  });

  describe('admits a founder', () => {
    it('with the highest fencing token of its peers', async () => {
      b.highestFencingToken = 7;
      await Promise.all([read(b), read(c)]);

      expect(await step()).to.eql([OWN]);
      expect(a).to.include({ highestFencingToken: 7, isCounterAboveClock: false });
    });

    it('with the ballots of the other founders, which their replacements must exceed', async () => {
      await Promise.all([read(b), read(c)]);
      await step();

      expect(a.guardState?.vectors?.[OWN]).to.have.keys('A', 'B', 'C');
    });

    it('with a counter ahead of its clock if all masters have restarted while they were idle', async () => {
      for (const master of [a, b, c]) {
        setState(master);
        master.server = { ...master.server, uptimeS: 3_600 };
      }
      await Promise.all([read(b), read(c)]);

      expect(await step()).to.eql([OWN]);
      expect(a.isCounterAboveClock).to.equal(true);
    });

    it('with a counter ahead of its clock if it is behind the only peer that can be reached', async () => {
      setState(b, { origin: 'pristine', vectors: { [OWN]: { B: firstBallotOf('B') } } });
      await read(b);

      expect([await step(), await step()]).to.eql([[], [OWN]]);
      expect(a.isCounterAboveClock).to.equal(true);
    });
  });

  describe('by a copy', () => {
    beforeEach(() => admitPeers());

    for (const [title, change] of [
      ['is not admitted', (): void => setState(c, { entries: { [OWN]: entryOfAge(0, { status: 'lapsed' }) } })],
      ['is admitted only for a key prefix', (): void => admit(c, [PREFIX])],
    ] as const) {
      it(`takes no source that ${title}`, async () => {
        change();

        expect(await step()).to.eql([]);
        expect(copiedScopes().filter(({ isTrial }) => isTrial !== true)).to.eql([]);
      });
    }

    it('takes sources for our key prefix once a trial copy has been denied a key', async () => {
      admit(c, [PREFIX]);
      copy.onFirstCall().rejects(KEY_DENIAL);

      expect([await step(), await step()]).to.eql([[], [PREFIX]]);
    });

    it('repeats a trial copy until it has read all keys, and then waits out the quarantine', async () => {
      admit(c, [PREFIX]);
      copy.onFirstCall().resolves(false);
      copy.onSecondCall().rejects(new MasterError(b.address, 'timeout', 'no reply'));
      for (let count = 0; count < 5; count += 1) expect(await step()).to.eql([]);
      expect(copiedScopes().map(({ isTrial }) => isTrial)).to.eql([true, true, true]);

      await waitOutQuarantine();
      expect(await step()).to.eql([OWN]);
    });

    it('lets nobody wait for a trial copy that takes long, because it may be in vain', async () => {
      admit(c, [PREFIX]);
      a.enter('recovering');
      const isRestoring: boolean[] = [];
      copy.callsFake(async (_target, _scope, _sources, onProgress: (count: number) => void) => {
        isRestoring.push(recovery.isRestoring(a));
        onProgress(0);
        isRestoring.push(recovery.isRestoring(a));
        return true;
      });
      await step();

      expect(isRestoring).to.eql([true, false]);
    });

    it('makes no trial copy if our key prefix would have too few sources too', async () => {
      admit(b, [PREFIX]);
      setState(c);

      expect(await step()).to.eql([]);
      expect(copy.called).to.equal(false);
    });

    for (const [title, entryId] of [
      ['copy', OWN],
      ['trial copy', PREFIX],
    ] as const) {
      it(`is still in progress after a denial has limited its ${title} to our key prefix`, async () => {
        admit(c, [entryId]);
        a.enter('recovering');
        copy.rejects(KEY_DENIAL);
        await step();
        expect(recovery.isRestoring(a)).to.equal(true);

        await step();
        expect(recovery.isRestoring(a)).to.equal(false);
      });
    }

    it('takes no source that has rejected the note', async () => {
      const full = c.connect();
      const runScript: typeof full.runScript = (script, keys, args) =>
        script === READ_GUARD
          ? c.runScript(script, keys, args)
          : Promise.reject(new MasterError('C', 'out-of-memory', 'OOM'));
      await store.refresh({ ...full, runScript });

      expect(await step()).to.eql([]);
      expect(copy.called).to.equal(false);
    });

    it('that keeps failing gives way to the end of the quarantine', async () => {
      copy.rejects(new MasterError(b.address, 'no-permission', 'SCAN is denied'));
      expect(await step()).to.eql([]);
      await waitOutQuarantine();

      expect(await step()).to.eql([OWN]);
    });

    it('notes the ballot for every entry of a source', async () => {
      await step();
      const { entries, vectors } = b.guardState as GuardState;
      setState(b, { entries: { ...entries, [PREFIX]: entryOfAge(0) }, vectors: { ...vectors, [PREFIX]: {} } });
      await store.note(await read(a), [await read(b)]);

      expect(b.guardState?.vectors?.[PREFIX]).to.include.keys('A');
    });

    it('does not count if a source is superseded meanwhile', async () => {
      copy.callsFake(async () => {
        admit(c, [OWN], { B: laterBallotOf('B') });
        return true;
      });

      expect(await step()).to.eql([]);
      expect(copy.called).to.equal(true);
    });

    it('keeps the fencing counter of a source that is unreachable afterwards', async () => {
      const connection = new AbortController();
      b.highestFencingToken = 7;
      await read(b, connection.signal);
      copy.callsFake(async () => {
        connection.abort();
        return true;
      });

      expect(await step()).to.eql([OWN]);
      expect(a.highestFencingToken).to.equal(7);
    });

    it('of a key prefix admits the master only for that prefix', async () => {
      setState(a, { entries: { [PREFIX]: entryOfAge(0, { status: 'pending', copiedInto: 'A' }) } });

      expect(await step()).to.eql([PREFIX]);
    });
  });

  // The other membership's processes may have the default drift factor, even if ours is lower.
  for (const [ownFactor, worstFactor] of [
    [0, 0.01],
    [0.25, 0.25],
  ] as const) {
    it(`waits for the rounds of another membership, with a drift factor of ${ownFactor}`, async () => {
      startProcess(ownFactor);
      await admitPeers([OWN, OTHER]);
      expect(await step()).to.eql([]);
      clock.tick((ROUND_LIMIT_MS * (1 + worstFactor)) / (1 - worstFactor));
      expect(await step()).to.eql([]);

      clock.tick(ROUND_LIMIT_MS);
      expect(await step()).to.eql([OWN]);
    });
  }

  it('does not end a quarantine after a failed copy if another process has taken the claim meanwhile', async () => {
    admit(b);
    await read(b);
    await step();
    await waitOutQuarantine();
    copy.onFirstCall().callsFake(async () => {
      a.claim = encodeClaim({ processId: crypto.randomUUID(), renewedAt: hostTimestamp() });
      throw new MasterError(b.address, 'no-permission', 'SCAN is denied');
    });
    expect(await step()).to.eql([]);
    expect(copy.called).to.equal(true);

    a.claim = null;
    expect(await step()).to.eql([OWN]);
  });

  describe('at the end of a quarantine', () => {
    beforeEach(async () => {
      admit(b);
      await read(b);
      await step();
      await waitOutQuarantine();
    });

    it('does not admit the master if the copy of the run markers is interrupted', async () => {
      copy.onFirstCall().resolves(false);

      expect([await step(), await step()]).to.eql([[], [OWN]]);
    });

    it('copies the run markers of our key prefix if the ACL denies the other keys', async () => {
      copy.onFirstCall().rejects(KEY_DENIAL);

      expect([await step(), await step()]).to.eql([[], [PREFIX]]);
      expect(copiedScopes().map(({ entryId }) => entryId)).to.eql([OWN, PREFIX]);
    });

    for (const [cause, error, namesRemedy] of [
      ['a key', KEY_DENIAL, true],
      ['a command', new MasterError('B', 'no-permission', 'SCAN is denied'), false],
    ] as const) {
      it(`warns of an incomplete copy, and advises a key_prefix only for a key, if the ACL denies ${cause}`, async () => {
        store.limitCopiesToPrefix(a.connect(), 'B');
        copy.rejects(error);
        await step();

        expect(warnings.map((warning) => warning.includes('options.key_prefix'))).to.eql([namesRemedy]);
      });
    }

    it('waits for a source that is still in its own admission, and then copies all locks', async () => {
      admit(c);
      c.enter('connecting');
      await read(c);
      expect(await step()).to.eql([]);

      c.enter('ready');
      expect(await step()).to.eql([OWN]);
      expect(copy.lastCall.args[2]).to.have.members([b, c]);
    });
  });

  describe('of a server that a peer shows to be superseded', () => {
    async function supersedeA(): Promise<GuardReading> {
      setState(a, { vectors: { [OWN]: { A: firstBallotOf('A') } } });
      const reading = await read(a);
      admit(b, [OWN], { A: laterBallotOf('A') });
      await read(b);
      return reading;
    }

    it('starts over, which takes its vote away', async () => {
      const restartAdmission = sandbox.spy(a, 'restartAdmission');
      await supersedeA();

      expect(restartAdmission.called).to.equal(true);
    });

    it('cannot end with an admission that was decided before', async () => {
      expect(await store.markAdmitted(await supersedeA(), OWN, store.fencingFloorFrom([]))).to.equal(false);
    });
  });

  describe('reads a guard record', () => {
    it('without giving a proof to a master that is not admitted', async () => {
      const updateProof = sandbox.spy(a, 'updateProof');
      setState(a, { entries: { [OWN]: entryOfAge(0, { status: 'pending' }) } });
      await read(a);

      expect(updateProof.called).to.equal(false);
    });

    it('without losing sight of another membership through a late reply on an abandoned connection', async () => {
      admit(a, [OTHER]);
      const connection = new AbortController();
      const late = { ...a.connect(connection.signal), runScript: sandbox.stub() };
      late.runScript.callsFake(async (...args: Parameters<RecordKeeper['runScript']>) => {
        connection.abort();
        await read(a);
        return a.runScript(...args);
      });
      await store.refresh(late);

      expect(store.overlapping.map(({ id }) => id)).to.eql([OTHER]);
    });
  });

  describe('writes a heartbeat', () => {
    const longGuardMs = 5 * MEMBERSHIP.guardMs;
    const writeHeartbeat = async (): Promise<boolean> => store.writeHeartbeat(await read(a), OWN);

    it('that keeps the longer guard of a process that is already waiting', async () => {
      setState(a, { entries: { [OWN]: entryOfAge(0, { status: 'pending', guardMs: longGuardMs }) } });
      await writeHeartbeat();

      expect(a.guardState?.entries[OWN]?.guardMs).to.equal(longGuardMs);
    });

    it("that stores the operator's guard, which other memberships do not read", async () => {
      admit(a);
      a.guardOverride = String(longGuardMs);
      await writeHeartbeat();

      expect(a.guardState?.entries[OWN]?.guardMs).to.equal(longGuardMs);
    });

    it('that withdraws the promise of options.durable once no process makes it', async () => {
      setState(a, { durableAtMs: CLOCK_MS - 2 * MEMBERSHIP.guardMs });
      await writeHeartbeat();

      expect(a.guardState?.durableAtMs).to.equal(undefined);
    });

    it("if the stored one may look fresh only because the master's clock was set back", async () => {
      clock.tick(1_000);
      admit(a);
      await writeHeartbeat();
      const state = a.guardState as GuardState;
      const entry = state.entries[OWN] as MembershipEntry;
      a.enter('connecting');
      const isWrittenWithReceiptAt = async (masterClockMs: number): Promise<boolean> => {
        const heartbeatReceipt = { ...entry.heartbeatReceipt, masterClockMs };
        setState(a, { ...state, entries: { [OWN]: { ...entry, heartbeatReceipt } } });
        const before = a.stateText;
        clock.tick(1);
        startProcess();
        await writeHeartbeat();
        return a.stateText !== before;
      };

      expect(await isWrittenWithReceiptAt(CLOCK_MS)).to.equal(false);
      expect(await isWrittenWithReceiptAt(CLOCK_MS + MEMBERSHIP.guardMs)).to.equal(true);
    });
  });
});
