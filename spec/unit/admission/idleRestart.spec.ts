import { expect } from 'chai';
import { isIdleRestart } from '../../../lib/admission/incarnationRules';
import { parseServerInfo } from '../../../lib/protocol/ServerInfo';
import { EMPTY_ENTRY, type MembershipEntry } from '../../../lib/protocol/guardRecord';
import type { GuardRecord } from '../../../lib/protocol/guardScripts';
import { buildGuardState, OWN } from '../../support/guardStates';
import { CLOCK_MS, entryOfAge } from '../../support/RecordKeeper';

describe('A restart from an append-only file', () => {
  function looksIdleWith(entry: MembershipEntry): boolean {
    const state = buildGuardState({ entries: { [OWN]: entry } });
    const record = { state, guardMs: null, time: { clockMs: CLOCK_MS } } as GuardRecord;
    return isIdleRestart(record, parseServerInfo('run_id:restarted\r\naof_enabled:1\r\n', 1, null));
  }

  it("shows an idle master only if the last heartbeat has a time on the master's clock", () => {
    const expired = entryOfAge(CLOCK_MS / 2);
    const withoutReceipt = { ...expired, heartbeatReceipt: EMPTY_ENTRY.heartbeatReceipt };

    expect([looksIdleWith(expired), looksIdleWith(withoutReceipt)]).to.eql([true, false]);
  });
});
