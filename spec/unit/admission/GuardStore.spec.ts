import { expect } from 'chai';
import sinon from 'sinon';
import { ballotFor } from '../../../lib/admission/crashVector';
import type { GuardReading } from '../../../lib/admission/guardReading';
import { GuardStore } from '../../../lib/admission/GuardStore';
import { hostTimestamp } from '../../../lib/admission/hostClock';
import { parseServerInfo } from '../../../lib/protocol/ServerInfo';
import {
  decodeGuardState,
  encodeGuardState,
  type GuardState,
  type HostTimestamp,
  type MembershipEntry,
} from '../../../lib/protocol/guardRecord';
import { buildEntry, buildGuardState, OTHER, OWN, ownMembership } from '../../support/guardStates';
import { RecordKeeper } from '../../support/RecordKeeper';

const MASTER_CLOCK_MS = 91_000;

interface Fixture {
  readonly store: GuardStore;
  readonly reading: GuardReading;
  /** Counts only the scripts that are run after the reading. */
  readonly runScript: sinon.SinonStub;
}

/** Lets a new store read a stubbed master that has this guard state. */
async function read(overrides: Partial<GuardState>): Promise<Fixture> {
  const stored = encodeGuardState(buildGuardState(overrides));
  const runScript = sinon.stub().resolves([MASTER_CLOCK_MS, '2', stored, null, null, null, null, null]);
  const master = new RecordKeeper('a:1');
  const server = parseServerInfo('run_id:run\r\n', 1, null);
  const store = new GuardStore(ownMembership('A'), [master], false);
  const reading = await store.refresh({
    master,
    server,
    runScript,
    signal: new AbortController().signal,
    connectedAtMs: 0,
  });
  runScript.resetHistory();
  return { store, reading, runScript };
}

function timestampAgo(ageMs: number): HostTimestamp {
  const { uptimeMs, wallMs } = hostTimestamp();
  return { uptimeMs: uptimeMs - ageMs, wallMs: wallMs - ageMs };
}

function admittedEntry(heartbeatAgeMs: number): MembershipEntry {
  const lastHeartbeat = timestampAgo(heartbeatAgeMs);
  const heartbeatReceipt = {
    heartbeatUptimeMs: lastHeartbeat.uptimeMs,
    masterClockMs: MASTER_CLOCK_MS - heartbeatAgeMs,
  };
  return buildEntry({ status: 'admitted', lastHeartbeat, heartbeatReceipt });
}

describe('GuardStore', () => {
  afterEach(() => sinon.restore());

  it('leaves expired memberships out of a reading', async () => {
    const { reading } = await read({ entries: { [OWN]: admittedEntry(10_000), [OTHER]: admittedEntry(90_000) } });

    expect(Object.keys(reading.guardState.entries)).to.deep.equal([OWN]);
  });

  it("expires another host's heartbeat by its receipt, but not by the receipt of an earlier heartbeat", async () => {
    const withOldReceipt = (uptimeMs: number): MembershipEntry =>
      buildEntry({
        lastHeartbeat: { uptimeMs, wallMs: 0 },
        heartbeatReceipt: { heartbeatUptimeMs: 2, masterClockMs: MASTER_CLOCK_MS - 90_000 },
      });
    const { reading } = await read({ entries: { [OWN]: withOldReceipt(3), [OTHER]: withOldReceipt(2) } });

    expect(Object.keys(reading.guardState.entries)).to.deep.equal([OWN]);
  });

  for (const [title, stallMs, writes] of [
    ['writes a heartbeat after a short stall', 10_000, 1],
    ['writes no heartbeat if the membership has expired during a stall since the reading', 90_000, 0],
  ] as const) {
    it(title, async () => {
      const { store, reading, runScript } = await read({ entries: { [OWN]: admittedEntry(0) } });
      const afterStallMs = performance.now() + stallMs;
      sinon.stub(performance, 'now').returns(afterStallMs);
      await store.writeHeartbeat(reading, OWN);

      expect(runScript.callCount).to.equal(writes);
    });
  }

  for (const [title, origin, writes] of [
    ["skips a heartbeat right after another process's", 'pristine', 0],
    ["stores that a master has lost data, even right after another process's heartbeat", 'data-loss', 1],
  ] as const) {
    it(title, async () => {
      const vectors = { [OWN]: { A: ballotFor(undefined, 'incarnation', 1_000) } };
      const age = { ageMs: 0, ...hostTimestamp() };
      const entries = { [OWN]: buildEntry({ lastHeartbeat: hostTimestamp(), activeFor: age }) };
      const { store, reading, runScript } = await read({ origin: 'pristine', incarnationAge: age, entries, vectors });
      await store.writeHeartbeat({ ...reading, guardState: { ...reading.guardState, origin } }, OWN);

      expect(runScript.callCount).to.equal(writes);
      if (writes > 0) expect(writtenState(runScript)?.origin).to.equal(origin);
    });
  }

  it('does not let the late reading of a distant master move the time of the last heartbeat back', async () => {
    const { store, reading } = await read({ entries: { [OWN]: admittedEntry(0) } });
    await store.writeHeartbeat(reading, OWN);
    const { lastHeartbeatMs } = store;
    const time = { ...reading.record.time, sentMs: lastHeartbeatMs - 500 };
    await store.writeHeartbeat({ ...reading, record: { ...reading.record, time } }, OWN);

    expect(store.lastHeartbeatMs).to.equal(lastHeartbeatMs);
  });

  it('gives no upper bound for the heartbeat age of a lapsed entry, which may be a copy', async () => {
    const lastHeartbeat = timestampAgo(1_000);
    const { store, reading } = await read({
      entries: {
        [OWN]: buildEntry({ status: 'admitted', lastHeartbeat }),
        [OTHER]: buildEntry({ status: 'lapsed', lastHeartbeat }),
      },
    });
    const { heartbeatAgeMs } = store.viewOf(reading);

    expect([OWN, OTHER].map((id) => Number.isFinite(heartbeatAgeMs.get(id)))).to.deep.equal([true, false]);
  });

  it('keeps the guard of the first process when a process with another guard writes a heartbeat', async () => {
    const entries = { [OWN]: { ...admittedEntry(10_000), guardMs: 30_000 } };
    const { store, reading, runScript } = await read({ entries });
    await store.writeHeartbeat(reading, OWN);

    expect(writtenState(runScript)?.entries[OWN]).to.include({ guardMs: 30_000, status: 'admitted' });
  });
});

/** The guard state in the first call of `lua/writeGuard.lua`. */
function writtenState(runScript: sinon.SinonStub): GuardState | null {
  const [, , [, newState]] = runScript.firstCall.args as [unknown, unknown, [string, string]];
  return decodeGuardState(newState);
}
