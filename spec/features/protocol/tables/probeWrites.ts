import { probeWritesCall } from '../calls';
import type { Row } from '../Row';

const call = probeWritesCall('key');

export const PROBE_WRITES_ROWS: readonly Row[] = [
  { rule: 'succeeds without storing anything', call, reply: 1 },
  { rule: 'fails on a full master', server: 'full', call, reply: { error: 'OOM' } },
  { rule: 'fails on a replica', server: 'replica', call, reply: { error: 'READONLY' } },
  ...['SET', 'EXISTS', 'GET', 'TYPE', 'PTTL', 'DEL'].map((command): Row => ({
    rule: `fails if ${command} is denied`,
    acl: `-${command}`,
    call,
    reply: { error: 'NOPERM' },
  })),
];
