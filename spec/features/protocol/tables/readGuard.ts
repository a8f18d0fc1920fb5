import { readGuardRecord } from '../../../../lib/protocol/guardScripts';
import { captureCall, type ScriptCall } from '../calls';
import { FIELD, guard, MEMBERSHIP } from '../fixtures/guard';
import type { Row } from '../Row';
import { NOW_MS } from '../stoppedClock';

function read(replicationId = ''): ScriptCall {
  const membership = { id: MEMBERSHIP, addressHash: 'hash', prefixScopedHash: 'scoped' };
  return captureCall((run) => readGuardRecord('A', run, membership, { replicationId }));
}

/** The four fixed fields and then those that the library asks for, in the order of the reply. */
const FIELDS = {
  format: '2',
  memory: 'state',
  highest: '7',
  run: 'run of format 1',
  'scoped:guard': 'guard of format 1',
  [`claim${FIELD}`]: 'claim',
  'guard@hash': '5000',
  name: 'substitute',
  started: '100',
  undated: 'earlier substitute',
};
const NO_RECORD = [NOW_MS, ...Object.keys(FIELDS).map(() => null)];

export const READ_GUARD_ROWS: readonly Row[] = [
  {
    rule: "returns the master's clock and the fields",
    before: guard(FIELDS),
    call: read(),
    reply: [NOW_MS, ...Object.values(FIELDS)],
  },
  { rule: 'returns nil for each missing field', call: read(), reply: NO_RECORD },
  {
    rule: 'reads a server that still has the expected replication id',
    call: (run, replicationId) => {
      const { script, keys, args } = read(replicationId);
      return run(script, keys, args);
    },
    reply: NO_RECORD,
  },
  {
    rule: 'fails if the server has been replaced behind the connection',
    call: read('other'),
    reply: { error: 'REPLACED' },
  },
];
