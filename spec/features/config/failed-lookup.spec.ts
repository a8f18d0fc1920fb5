import { inspect } from 'node:util';
import { expect } from 'chai';
import { Descriptor, References } from '../../../lib';
import { addressesOf, useLocks, useMasters } from '../../support/locks';
import { until } from '../../support/until';

describe('A credential function that fails while the lock opens', () => {
  const locks = useLocks();
  const masters = useMasters(1);
  const syntaxError = new SyntaxError('"hunter2" is not valid JSON');

  for (const [title, error, expected] of [
    ['a SyntaxError', syntaxError, 'SyntaxError'],
    ['a wrapped SyntaxError', new TypeError(`No secret: ${syntaxError.message}`, { cause: syntaxError }), 'TypeError'],
    ['an error of a YAML parser', Object.assign(new Error('1 | hunter2'), { name: 'YAMLException' }), 'YAMLException'],
    [
      'an error whose cause has the secret',
      new RangeError('the file is damaged', { cause: syntaxError }),
      'RangeError',
    ],
    ['an error with a code', Object.assign(new Error('vault --token hunter2'), { code: 'ENOENT' }), 'Error ENOENT'],
    ['an error with a request', Object.assign(new URIError('denied'), { headers: { token: 'hunter2' } }), 'URIError'],
  ] as const) {
    it(`gives the caller ${title}, and loggers and tracers its class without the secret`, async () => {
      const lines: string[] = [];
      const record = (...args: unknown[]): unknown => lines.push(inspect(args));
      const references = References.fromTuples(
        ...[new Descriptor('app', 'logger', 'x', 'y', '1.0'), { warn: record, error: record }],
        ...[new Descriptor('app', 'tracer', 'x', 'y', '1.0'), { failure: record }],
      );
      const credential = (): Promise<never> => Promise.reject(error);
      const lock = locks.create(
        { connections: addressesOf(masters), credential, logger: { warn: record } },
        references,
      );
      lock.isReady();
      await until(() => lines.length === 2, 'both loggers have the failure of the probe');
      for (const call of [() => lock.open(), () => lock.mutex('key').tryAcquire()])
        expect(await call().catch((thrown: unknown) => thrown)).to.equal(error);

      expect(lines).to.have.lengthOf(8);
      for (const line of lines) expect(line).to.include(expected).and.not.include('hunter2');
    });
  }
});
