/** Values that a JavaScript program takes from its environment or from a JSON file. */
import { expect } from 'chai';
import { useLocks } from '../../support/locks';

describe('A mistyped argument', () => {
  const create = useLocks().creator(() => ({ connections: 'memory://mistyped' }));

  for (const reentrant of ['true', 'false', 1] as never[]) {
    it(`is refused if it is reentrant: ${JSON.stringify(reentrant)}`, () => {
      expect(() => create().mutex('key', { reentrant })).to.throw('reentrant of mutex() must be true or false');
      expect(() => create().readWriteLock('key', { reentrant })).to.throw('reentrant');
    });
  }

  for (const places of [null, undefined, NaN]) {
    it(`is named in the error if it is a limit of ${places} permits`, () => {
      expect(() => create().semaphore('key', places as never)).to.throw(`but is ${places}`);
    });
  }
});
