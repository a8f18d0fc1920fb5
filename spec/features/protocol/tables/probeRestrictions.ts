import { findRestrictions } from '../../../../lib/master/connection/restrictions';
import { defineScript } from '../../../../lib/protocol/Script';
import type { ServerConnection } from '../../../../lib/master/ServerConnection';
import { parseServerInfo } from '../../../../lib/protocol/ServerInfo';
import { captureCall, type ScriptCall } from '../calls';
import type { Row } from '../Row';

/** The call of a handshake with a server that has hash slots. */
function probe(isNotifying: boolean): ScriptCall {
  return captureCall((run) => {
    const connection = {
      hashTag: '',
      probe: (_eval: string, source: string, numKeys: number, ...args: readonly string[]) =>
        run(defineScript(source), args.slice(0, numKeys), args.slice(numKeys)),
    };
    const needs = { keyPrefix: 'locks:', usesGuard: true, hasProof: true, requiresInfo: true, isNotifying };
    return findRestrictions(connection as unknown as ServerConnection, parseServerInfo(null, 1, null), true, needs);
  });
}

export const PROBE_RESTRICTIONS_ROWS: readonly Row[] = [
  { rule: 'reports no errors on an unrestricted server', call: probe(true), reply: ['', '', ''] },
  {
    rule: 'reports that it cannot reach the guard record',
    acl: 'resetkeys ~locks:*',
    call: probe(true),
    reply: ['NOPERM', '', ''],
  },
  { rule: 'reports that it cannot publish', acl: '-publish', call: probe(true), reply: ['', 'NOPERM', ''] },
  {
    rule: 'does not try to publish if notifications are off',
    acl: '-publish',
    call: probe(false),
    reply: ['', '', ''],
  },
  { rule: 'reports that it cannot read the clock', acl: '-time', call: probe(true), reply: ['', '', 'NOPERM'] },
];
