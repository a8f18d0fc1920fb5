import { inspect } from 'node:util';
import { expect } from 'chai';
import { notOpenedError } from '../../../lib/contract/errors';
import { loggableError } from '../../../lib/contract/loggableError';

class VaultError extends Error {}

describe('The substitute for an error of the application', () => {
  for (const [error, label] of [
    [new SyntaxError('hunter2'), 'SyntaxError'],
    [new VaultError('hunter2', { cause: new Error('hunter2') }), 'VaultError'],
    [Object.assign(new Error('hunter2'), { code: 'ENOENT', path: 'hunter2' }), 'Error ENOENT'],
    [Object.assign(new Error('hunter2'), { name: 'Denied', code: 403 }), 'Denied 403'],
    [{ name: 'Sealed', code: 'Sealed' }, 'Sealed'],
    [{ name: 'token hunter2', code: Symbol('hunter2') }, 'a value'],
    ['hunter2', 'a value'],
    [null, 'a value'],
  ] as const) {
    it(`says only "${label}" of ${inspect(error).split('\n')[0]}`, () => {
      const substitute = loggableError(error);

      expect(substitute.message).to.include(`has thrown ${label},`);
      expect(inspect(substitute)).not.to.include('hunter2');
    });
  }

  it("is not used for the library's own errors", () => {
    const error = notOpenedError(null);

    expect(loggableError(error)).to.equal(error);
  });
});
