import { defineScript, type RunScript, type Script } from '../../../../lib/protocol/Script';
import { permissionChecks } from '../../../../lib/protocol/permissions';
import { guard } from '../fixtures/guard';
import type { Row } from '../Row';

/** Sends the handshake's command. A denial is a reply of 0 or an error, depending on the server. */
async function isConfirmed(run: RunScript): Promise<boolean> {
  const needs = { keyPrefix: '', usesGuard: true, hasProof: false, requiresInfo: false, isNotifying: false };
  const checks = permissionChecks(needs, '');
  const [, source, , ...keys] = checks.find(({ permission }) => permission === '+hset')?.quietCommand ?? [];
  return (await run(defineScript(String(source)), keys.map(String), []).catch(() => 0)) === 1;
}

/** Hides the function that Redis 6 lacks, so that the other path runs on every server. */
const asOnRedis6 = ({ source }: Script): Script => defineScript(`redis.acl_check_cmd = false\n${source}`);

const ON_ANY_SERVER: readonly Row[] = [
  { rule: 'confirms HSET without creating a record', call: isConfirmed, reply: true },
  ...['format', 'name', 'highest'].map((field): Row => ({
    rule: `confirms HSET without changing a record that has only the field ${field}`,
    before: guard({ [field]: '2' }),
    call: isConfirmed,
    reply: true,
  })),
  { rule: 'does not confirm a denied HSET if there is no record', acl: '-hset', call: isConfirmed, reply: false },
  {
    rule: 'does not confirm a denied HSET if there is a record',
    before: guard({ format: '2' }),
    acl: '-hset',
    call: isConfirmed,
    reply: false,
  },
];

export const CHECK_GUARD_WRITE_ROWS: readonly Row[] = [
  ...ON_ANY_SERVER,
  ...ON_ANY_SERVER.map((row) => ({ ...row, rule: `${row.rule}, on Redis 6`, adapt: asOnRedis6 })),
  {
    rule: 'creates no record that it could not delete, on Redis 6',
    acl: '-del',
    adapt: asOnRedis6,
    call: isConfirmed,
    reply: false,
  },
];
