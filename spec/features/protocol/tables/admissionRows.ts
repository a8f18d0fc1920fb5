import type { ScriptCall } from '../calls';
import { ADMITTED, EARLIER_INCARNATION, FIELD, guard, NOTED, PROOF } from '../fixtures/guard';
import type { Row } from '../Row';

/**
 * The rules of every script that only an admitted master may run.
 *
 * @param usual a call that would have an effect, and that effect
 */
export function admissionRows(usual: Omit<Row, 'rule'> & { readonly call: ScriptCall }): readonly Row[] {
  const { before = {}, after = before, reply } = usual;
  const call = { ...usual.call, proof: PROOF };
  const admitted = { before: { ...before, ...guard(ADMITTED) }, reply, after: { ...after, ...guard(ADMITTED) } };
  return [
    { rule: 'runs on a master that is admitted', ...admitted, call },
    {
      rule: 'runs on a server that still has the replication id of the proof',
      ...admitted,
      call: (run, replicationId) => run(call.script, call.keys, [...call.args, PROOF + replicationId]),
    },
    { rule: 'does nothing on a master that has lost its guard record', before, call, reply: ['not-admitted'] },
    {
      rule: 'does nothing on a master that was admitted in another incarnation',
      before: { ...before, ...guard({ [FIELD]: `${EARLIER_INCARNATION}00000000` }) },
      call,
      reply: ['not-admitted'],
    },
    {
      rule: 'fails if the client has not read the latest crash vector',
      before: { ...before, ...guard(NOTED) },
      call,
      reply: { error: 'OUTDATED' },
    },
    {
      rule: 'fails if the server has been replaced behind the connection',
      before: admitted.before,
      call: { ...call, proof: `${PROOF}other` },
      reply: { error: 'REPLACED' },
    },
    {
      rule: 'ignores the replication id if INFO is denied',
      ...admitted,
      acl: '-info',
      call: { ...call, proof: `${PROOF}other` },
    },
  ];
}
