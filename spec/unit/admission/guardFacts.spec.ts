/** What a process concludes from guard records. Each of these facts can shorten a quarantine, or make a master a founder. */
import { expect } from 'chai';
import { type SinonFakeTimers, useFakeTimers } from 'sinon';
import { ballotFor } from '../../../lib/admission/crashVector';
import type { GuardReading } from '../../../lib/admission/guardReading';
import { GuardStore } from '../../../lib/admission/GuardStore';
import { hostTimestamp } from '../../../lib/admission/hostClock';
import type { MasterView, Membership } from '../../../lib/admission/membership';
import { encodeGuardState, type GuardState } from '../../../lib/protocol/guardRecord';
import { buildGuardState, OTHER, OWN, ownMembership } from '../../support/guardStates';
import { CLOCK_MS, entryOfAge, RecordKeeper } from '../../support/RecordKeeper';

const GUARD_MS = 60_000;
const BALLOT = ballotFor(undefined, 'incarnation', 1_000);
const LATER_BALLOT = ballotFor(BALLOT, 'replacement', 2_000);

describe('The guard record of a master', () => {
  let clock: SinonFakeTimers;
  let a: RecordKeeper, b: RecordKeeper;
  let store: GuardStore;

  function newStore(overrides: Partial<Membership> = {}): GuardStore {
    return new GuardStore({ ...ownMembership('AB'), ...overrides }, [a, b], false);
  }

  beforeEach(() => {
    clock = useFakeTimers({ toFake: ['performance', 'hrtime', 'Date'], now: CLOCK_MS });
    clock.tick(1_000);
    [a, b] = [new RecordKeeper('a:1'), new RecordKeeper('b:1')];
    store = newStore();
  });
  afterEach(() => clock.restore());

  /** Stores a guard state, if one is given, and lets the store read the master. By default, the incarnation is new. */
  function read(state: Partial<GuardState> | null, master = a): Promise<GuardReading> {
    if (state !== null) master.stateText = encodeGuardState(buildGuardState({ startedAtMs: CLOCK_MS, ...state }));
    return store.refresh(master.connect());
  }

  /** What a process that has just started makes of master A. */
  async function view(state: Partial<GuardState> | null): Promise<MasterView> {
    store = newStore();
    return store.viewOf(await read(state));
  }

  describe('shows an unused master', () => {
    it('only in its first incarnation, and before any admission', async () => {
      const lapsed = { [OTHER]: entryOfAge(0, { status: 'lapsed' }), [OWN]: entryOfAge(0, { status: 'pending' }) };
      const views = [await view(null), await view({}), await view({ origin: 'pristine', entries: lapsed })];

      expect(views.map(({ isPristine }) => isPristine)).to.eql([true, false, false]);
    });

    it('unless the record is damaged', async () => {
      a.stateText = 'damaged';

      expect((await view(null)).isPristine).to.equal(false);
    });

    it('unless discovery has led this process there from an active membership', async () => {
      await read({ entries: { [OWN]: entryOfAge(0) } });
      const previous = store;
      store = newStore({ id: 'next', prefixScopedId: 'next' });
      store.continueFrom(previous);

      expect(store.viewOf(await read(null, b)).isPristine).to.equal(false);
    });
  });

  describe('shows an incarnation', () => {
    it('that ends with a restart, even if the data is still there', async () => {
      expect(store.admittedIdOf(await read({ runId: 'earlier', entries: { [OWN]: entryOfAge(0) } }))).to.equal(null);
    });

    it('that has outlived the guard only after the whole guard', async () => {
      const ofAge = (ageMs: number): Promise<MasterView> => view({ vectors: {}, startedAtMs: CLOCK_MS - ageMs });

      expect([await ofAge(GUARD_MS), await ofAge(GUARD_MS - 1)].map((v) => v.hasOutlivedGuard)).to.eql([true, false]);
    });

    it('to which other memberships may not have written yet', async () => {
      expect((await view({})).wasRecentlyReset).to.equal(true);
    });

    it('that has served only once it has a ballot and waits no longer', async () => {
      const vectors = { [OWN]: { A: BALLOT } };
      const views = [
        await view({ vectors }),
        await view({ vectors: { [OWN]: { B: LATER_BALLOT } } }),
        await view({ vectors, joinedAtMs: { [OWN]: CLOCK_MS } }),
        await view({ vectors, entries: { [OWN]: entryOfAge(0, { status: 'pending' }) } }),
      ];

      expect(views.map(({ hasServed }) => hasServed)).to.eql([true, false, false, false]);
    });

    it('whose tenure starts when it joins our membership, however old it is', async () => {
      const old = { startedAtMs: 1_000, vectors: {} };
      const before = store.minTenureMs(await read(old));
      store = newStore();
      const joinedAtMs = { [OTHER]: 1_000, [OWN]: CLOCK_MS - 500 };
      const after = store.minTenureMs(await read({ ...old, vectors: { [OWN]: { A: BALLOT } }, joinedAtMs }));

      expect([before, after]).to.eql([0, 500]);
    });

    it('whose tenure starts with our first heartbeat, also for other processes', async () => {
      await store.writeHeartbeat(await read({ startedAtMs: 1_000, vectors: {} }), OWN);
      store = newStore();

      expect(store.minTenureMs(await read(null))).to.equal(0);
    });

    it('whose ballot is above the earlier ones, even if this process knows none of them', async () => {
      expect((await view({})).ballot > LATER_BALLOT).to.equal(true);
    });

    it('whose tenure in another membership is not changed by our heartbeats', async () => {
      const reading = await read({ entries: { [OWN]: entryOfAge(10_000) }, joinedAtMs: { [OTHER]: CLOCK_MS } });
      await store.writeHeartbeat(reading, OWN);

      expect(a.guardState?.joinedAtMs).to.eql({ [OTHER]: CLOCK_MS });
    });
  });

  describe('shows a server', () => {
    it('that has run for a guard only if its uptime, which is rounded up, exceeds the guard', async () => {
      const results = [];
      for (const uptimeS of [61, 60]) {
        a.server = { uptimeS };
        results.push((await view({})).hasRunForGuard);
      }

      expect(results).to.eql([true, false]);
    });

    it('that was idle before its restart only if it has replayed a file of expired heartbeats', async () => {
      const wasIdle = async (hasReplayedAppendOnlyFile: boolean, ...agesMs: readonly number[]): Promise<boolean> => {
        a.server = { hasAppendOnlyFile: true, hasReplayedAppendOnlyFile };
        const entries = Object.fromEntries(agesMs.map((ageMs) => [`aged ${ageMs}`, entryOfAge(ageMs)]));
        return (await view({ runId: 'earlier', entries })).hasRestartedIdle;
      };
      const oldMs = 2 * GUARD_MS;

      expect(await wasIdle(true, oldMs), 'an expired heartbeat').to.equal(true);
      expect(await wasIdle(true, oldMs, 1_000), 'a live heartbeat').to.equal(false);
      expect(await wasIdle(true), 'no heartbeat').to.equal(false);
      expect(await wasIdle(false, oldMs), 'a snapshot').to.equal(false);
    });

    it('that may have replaced a running one if it was promoted, or if a peer has seen its master with a replica', async () => {
      const results = [(await view({ origin: 'promotion' })).mayBePromoted, (await view({})).mayBePromoted];
      await read(
        { entries: { [OTHER]: entryOfAge(0, { replicatedMembers: { 'a:1': '' } }), third: entryOfAge(1) } },
        b,
      );
      results.push(store.viewOf(await read({})).mayBePromoted);

      expect(results).to.eql([true, false, true]);
    });

    for (const entryId of [OWN, 'prefix']) {
      it(`that is refused if a peer knows a later ballot than its entry "${entryId}"`, async () => {
        store = newStore({ prefixScopedId: 'prefix' });
        await read({ incarnation: 'peer', vectors: { [entryId]: { A: LATER_BALLOT } } }, b);
        const reading = read({ vectors: { [entryId]: { A: BALLOT } }, entries: { [entryId]: entryOfAge(0) } });

        expect(await reading.catch(({ kind }: { readonly kind: string }) => kind)).to.equal('failover');
      });
    }

    it('that is no longer a source for a copy once it is superseded', async () => {
      const peerVector = { B: ballotFor(undefined, 'peer', 1_000) };
      const source = await read({ vectors: { [OWN]: { A: BALLOT } } });
      const peer = await read({ incarnation: 'peer', vectors: { [OWN]: peerVector } }, b);
      const before = store.areSourcesCurrent([source, peer]);
      await read({ incarnation: 'peer', vectors: { [OWN]: { ...peerVector, A: LATER_BALLOT } } }, b);

      expect([before, store.areSourcesCurrent([source, peer])]).to.eql([true, false]);
    });
  });

  describe('makes a quarantine last', () => {
    it('for the guard that is stored for our membership, if that is longer than our own', async () => {
      await read({ entries: { [OWN]: entryOfAge(0, { guardMs: 5 * GUARD_MS }) } });

      expect(store.quarantineLengthMs).to.equal(5 * GUARD_MS);
    });

    it('for the guard of a process that is already waiting', async () => {
      await read({ entries: { [OWN]: entryOfAge(0, { status: 'pending', guardMs: 5 * GUARD_MS }) } });

      expect(store.quarantineLengthMs).to.equal(5 * GUARD_MS);
    });

    it('for the guard that an operator has set, which also keeps the entry from expiring', async () => {
      a.guardOverride = String(5 * GUARD_MS);
      await read({ entries: { [OWN]: entryOfAge(2 * GUARD_MS) } });

      expect(store.quarantineLengthMs).to.equal(5 * GUARD_MS);
    });

    it('for the guard of the membership that this process has come from', () => {
      store.continueFrom(newStore({ guardMs: 5 * GUARD_MS }));

      expect(store.quarantineLengthMs).to.equal(5 * GUARD_MS);
    });

    it('longer in a cluster, whose old primary goes on granting locks after a failover', async () => {
      a.connection.hashTag = '{slot}';
      await read({});

      expect(store.quarantineLengthMs).to.equal(GUARD_MS + 15_000);
    });
  });

  it("dates the membership's last heartbeat by the stored one if this process skips its own", async () => {
    await store.writeHeartbeat(await read({ entries: { [OWN]: entryOfAge(0) } }), OWN);
    const writtenMs = performance.now();
    await read(null);
    clock.tick(1_000);
    await store.writeHeartbeat(await read(null), OWN);

    expect(store.lastHeartbeatMs).to.equal(writtenMs);
  });

  describe('is changed', () => {
    it('only if no other process has changed it since the reading', async () => {
      const reading = await read({});
      a.stateText = 'changed';

      expect(await store.writeHeartbeat(reading, OWN)).to.equal(false);
    });

    it('to restore the known guard if a process with a shorter one has created the entry after a loss of data', async () => {
      await read({ incarnation: 'peer', entries: { [OWN]: entryOfAge(0, { guardMs: 5 * GUARD_MS }) } }, b);
      await store.writeHeartbeat(await read({ entries: { [OWN]: entryOfAge(0, { status: 'pending' }) } }), OWN);

      expect(a.guardState?.entries[OWN]?.guardMs).to.equal(5 * GUARD_MS);
    });

    it('to drop an expired entry, so that a process that wakes from a stall cannot vote with it', async () => {
      await read({ entries: { [OWN]: entryOfAge(0), [OTHER]: entryOfAge(2 * GUARD_MS) } });

      expect(a.guardState?.entries).to.have.keys(OWN);
    });

    it('to get back the entries of other memberships when the master is admitted', async () => {
      await read({ incarnation: 'peer', entries: { [OTHER]: entryOfAge(0, { members: [...'ABD'] }) } }, b);
      await store.markAdmitted(await read({}), OWN, store.fencingFloorFrom([]));

      expect(a.guardState?.entries[OTHER]?.status).to.equal('lapsed');
    });

    it('by an admission before the peers are read, so that two memberships that start together cannot both miss the other', async () => {
      await read({ incarnation: 'peer' }, b);
      const reading = await read({});
      const entries = { [OTHER]: entryOfAge(0, { members: [...'ABD'] }) };
      b.stateText = encodeGuardState(buildGuardState({ incarnation: 'peer', entries }));
      await store.markAdmitted(reading, OWN, store.fencingFloorFrom([]));

      expect(store.overlapping.map(({ id }) => id)).to.eql([OTHER]);
    });

    it('to say that this process has seen the membership active, even right after another heartbeat', async () => {
      await read({ incarnation: 'peer', entries: { [OWN]: entryOfAge(0) } }, b);
      const age = { ageMs: 0, ...hostTimestamp() };
      const entries = { [OWN]: entryOfAge(0, { status: 'pending', activeFor: age }) };
      const reading = await read({ incarnationAge: age, entries, vectors: { [OWN]: { A: BALLOT } } });
      await store.writeHeartbeat(reading, OWN);
      store = newStore();
      await read(null);

      expect(store.wasSeenActive).to.equal(true);
    });
  });
});
