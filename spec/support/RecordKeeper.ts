import type { AdmissionContext } from '../../lib/admission/guardReading';
import { MasterError } from '../../lib/protocol/errors';
import { KnownIncarnation } from '../../lib/master/KnownIncarnation';
import type { MasterState } from '../../lib/master/MasterState';
import type { Candidate } from '../../lib/master/Master';
import { parseServerInfo, type ServerInfo } from '../../lib/protocol/ServerInfo';
import { decodeGuardState, type GuardState, type MembershipEntry } from '../../lib/protocol/guardRecord';
import { READ_GUARD } from '../../lib/protocol/guardScripts';
import { buildEntry } from './guardStates';
import { endpointAt } from './endpointAt';

/** The time on the clock of every {@link RecordKeeper}. */
export const CLOCK_MS = 1_000_000;

/** A master that has nothing but a guard record. */
export class RecordKeeper implements Candidate {
  state: MasterState = { kind: 'ready' };
  admissionProof = '';
  readonly incarnation = new KnownIncarnation();
  readonly label = 'a record keeper';
  readonly guardKey = 'guard';
  readonly endpoint = endpointAt(1);
  stateText = '';
  claim: string | null = null;
  guardOverride: string | null = null;
  highestFencingToken = 0;
  /** Whether a write has told the master to put its fencing counter ahead of its clock. */
  isCounterAboveClock = false;
  server: Partial<ServerInfo> = {};

  constructor(readonly address: string) {}

  get guardState(): GuardState | null {
    return decodeGuardState(this.stateText);
  }

  enter(kind: MasterState['kind']): void {
    this.state = { kind, error: new MasterError(this.address, 'unreachable', kind) };
  }

  /** @param signal fires when the connection is lost */
  connect(signal = new AbortController().signal): AdmissionContext {
    return {
      master: this,
      server: { ...parseServerInfo('run_id:run\r\n', 1, null), ...this.server },
      runScript: this.runScript,
      signal,
      connectedAtMs: performance.now(),
    };
  }

  readonly runScript = async (script: unknown, _keys: unknown, args: readonly unknown[]): Promise<unknown> => {
    if (script === READ_GUARD) {
      const { stateText, highestFencingToken, claim, guardOverride } = this;
      return [CLOCK_MS, '2', stateText, String(highestFencingToken), null, null, claim, guardOverride];
    }
    const [expected, next, , minFencingToken, isAboveClock] = args;
    if (expected !== this.stateText) return 0;
    this.stateText = String(next);
    this.highestFencingToken = Math.max(this.highestFencingToken, Number(minFencingToken));
    this.isCounterAboveClock ||= isAboveClock === '1';
    return 1;
  };

  updateProof(): void {}
  revokeAdmission(): void {}
  refreshAdmission = async (): Promise<void> => {};
  connection = { hashTag: '', call: async (): Promise<string> => 'connected_slaves:0', drop: (): void => {} };
  run = (): Promise<unknown> => Promise.reject(new Error('a record keeper has no locks'));
  scan = this.run;
  restartAdmission(): void {}
  reportNotVoting(): void {}
}

/** An entry whose last heartbeat has this age by the master's clock. */
export function entryOfAge(ageMs: number, overrides: Partial<MembershipEntry> = {}): MembershipEntry {
  const lastHeartbeat = { uptimeMs: 1 + ageMs, wallMs: Date.now() - ageMs };
  const heartbeatReceipt = { heartbeatUptimeMs: lastHeartbeat.uptimeMs, masterClockMs: CLOCK_MS - ageMs };
  return buildEntry({ status: 'admitted', lastHeartbeat, heartbeatReceipt, ...overrides });
}
