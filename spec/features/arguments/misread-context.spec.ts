import { inspect } from 'node:util';
import { expect } from 'chai';
import { BadRequestException } from 'pip-services4-commons-node';
import { Context } from '../../../lib';
import { collectWarnings, thrownBy, useLocks, useMasters } from '../../support/locks';

describe('An argument in place of the context', () => {
  const locks = useLocks();
  let warnings: string[];
  const open = locks.opener(useMasters(1), {}, () => collectWarnings((warnings = [])));

  for (const [name, argumentsFor] of Object.entries<(text: string) => unknown[]>({
    alone: (text) => [text],
    'with options': (text) => [text, { autoRenew: true }],
    'with invalid options': (text) => [text, { renew: true }],
    'after a context': (text) => ['trace', text],
    'as a buffer': (text) => [Buffer.from(text)],
    'in Base64': (text) => [btoa(text), {}],
    'encoded twice': (text) => [JSON.stringify(text), {}],
    'reduced to its token': (text) => [(JSON.parse(text) as { token: string }).token],
  })) {
    it(`of adoptLease stays secret if it is the JSON of a hand-over, ${name}`, async () => {
      const lock = await open();
      const handedOver = (await lock.mutex('key').acquire()).handOver();
      const args = argumentsFor(JSON.stringify(handedOver)) as [never];
      const error = await thrownBy(lock.adoptLease(...args), BadRequestException, 'BAD_KEY');

      expect(error.message).to.include('JSON.parse').and.not.to.include('undefined');
      expect(error.trace_id).to.equal(null);
      expect(inspect(error)).not.to.include(handedOver.token.slice(0, 36));
    });
  }

  it('of adoptLease remains a trace id if it is one', async () => {
    const lock = await open();
    const error = await thrownBy(
      lock.adoptLease(...(['refresh-token', { token: '' }] as unknown as [never])),
      BadRequestException,
      'BAD_KEY',
    );
    expect(error.trace_id).to.equal('refresh-token');
  });

  for (const [args, count] of [
    [[{ match: 'a/*' }], 1],
    [[{ prefix: 'a/' }, undefined], 1],
    [[/^a/], 1],
    [[['a/*']], 1],
    [['trace-1'], 0],
    [[{ trace_id: 'trace-1' }], 0],
    [[Context.fromTraceId('trace-1')], 0],
    [[{ user: 'a' }, '*'], 0],
    [[{ pattern: '*' }], 0],
    [[], 0],
  ] as const) {
    it(`of list causes ${count === 0 ? 'no' : 'one'} warning for ${inspect(args)}`, async () => {
      const lock = await open();
      await lock.mutex('b').acquire();
      for (let call = 0; call < 2; call += 1) expect(await lock.list(...(args as unknown as []))).to.have.length(1);

      expect(warnings.filter((text) => text.includes('list({ pattern })'))).to.have.length(count);
    });
  }
});
