import { expect } from 'chai';
import { takeOverIncarnation } from '../../../lib/admission/incarnationRules';
import { parseServerInfo } from '../../../lib/protocol/ServerInfo';
import type { GuardRecord } from '../../../lib/protocol/guardScripts';
import { warnAboutServer } from '../../../lib/quorum/health/serverWarnings';
import { ServerIdentities } from '../../../lib/quorum/ServerIdentities';
import { RecordKeeper } from '../../support/RecordKeeper';
import { buildGuardState } from '../../support/guardStates';
import type { MasterEndpoint } from '../../../lib/config/MasterEndpoint';
import { useWording } from '../../support/wording';

const expectWording = useWording(__filename);

describe('An incarnation that a process without INFO has started', () => {
  // The server started between 100 s and 101 s on its clock, which now shows 500.5 s.
  const UPTIME = 'uptime_in_seconds:400';
  const CLOCK = 'server_time_usec:500500000';
  const EMPTY_START = [UPTIME, CLOCK, 'rdb_last_load_keys_loaded:0'];
  const FROM_SNAPSHOT = [UPTIME, CLOCK, 'rdb_last_load_keys_loaded:1'];
  const PROMOTED = [...EMPTY_START, 'second_repl_offset:1', 'master_replid2:abc'];

  for (const [situation, info, startedAtMs, runId, isTakenOver] of [
    ['after the first second of the server', FROM_SNAPSHOT, 101_000, 'substitute', true],
    ['in the first second of a server that loaded no snapshot', EMPTY_START, 100_000, 'substitute', true],
    ['in the first second of a server that loaded a snapshot', FROM_SNAPSHOT, 100_999, 'substitute', false],
    ['in the first second of a server that does not say so', [UPTIME, CLOCK], 100_999, 'substitute', false],
    ['before the start of the server', EMPTY_START, 99_999, 'substitute', false],
    ['well within the uptime of a server that reports no clock', [UPTIME], 101_500, 'substitute', true],
    ['barely within that uptime', [UPTIME], 100_600, 'substitute', false],
    ['on a server that reports no uptime', [CLOCK], 400_000, 'substitute', false],
    ['on a server that reports a promotion', PROMOTED, 400_000, 'substitute', false],
    ['on another server, whose real run ID it has by now', EMPTY_START, 400_000, 'f'.repeat(32), false],
  ] as const) {
    it(`is ${isTakenOver ? '' : 'not '}taken over if it began ${situation}`, () => {
      const state = buildGuardState({ runId, startedAtMs });
      const record = { state, undatedRunId: 'substitute', time: { clockMs: 500_500 } } as GuardRecord;
      const server = parseServerInfo(['run_id:real', ...info].join('\r\n'), 1, null);

      const result = takeOverIncarnation(record, { ...new RecordKeeper('A').connect(), server });
      expect(result).to.eql(isTakenOver ? { ...state, runId: 'real' } : null);
    });
  }
});

describe('A message about a server', () => {
  const master = { address: 'a:1', label: 'A', endpoint: { target: { kind: 'sentinel' } } as MasterEndpoint };

  for (const [source, info, isKnown] of [
    ['INFO is denied', null, false],
    ['INFO omits the settings', 'run_id:a', false],
    ['INFO has the settings', 'role:master\r\naof_enabled:0', true],
  ] as const) {
    it(`states ${isKnown ? 'its' : 'no'} settings if ${source}`, () => {
      const warnings: string[] = [];
      warnAboutServer(master, parseServerInfo(info, 1, null), [master], 1, true, (text) => warnings.push(text));

      expectWording(warnings.filter((text) => /options\.durable|Sentinels/.test(text))).to.match(
        /durable[^]*Sentinels/,
      );
    });
  }

  it('allows that a duplicate is a copy if INFO is denied', () => {
    const identities = new ServerIdentities();
    const register = (): void =>
      identities.register(master, parseServerInfo(null, 1, null), new AbortController().signal);
    register();

    expect(register).to.throw(/\bcopy\b/);
  });
});
