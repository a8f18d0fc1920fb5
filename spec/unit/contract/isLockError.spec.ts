import { createContext, runInContext } from 'node:vm';
import { expect } from 'chai';
import { ConfigException, ConflictException } from 'pip-services4-commons-node';
import { ErrorCode, isLockError } from '../../../lib';

describe('isLockError', () => {
  const conflict = new ConflictException('123', 'LOCK_TIMEOUT', 'held');

  it('accepts every code of the library', () => {
    for (const code of Object.values(ErrorCode)) {
      const error = new ConfigException(undefined, code, 'x');
      expect(isLockError(error), code).to.equal(true);
      expect(isLockError(error, code), code).to.equal(true);
    }
    expect(isLockError(conflict, 'NO_QUORUM', 'LOCK_TIMEOUT')).to.equal(true);
    expect(isLockError(conflict, 'NO_QUORUM', 'LOCK_LOST')).to.equal(false);
  });

  it('narrows the type of the code', () => {
    const error: unknown = conflict;
    if (!isLockError(error, 'NO_QUORUM', 'LOCK_TIMEOUT'))
      return expect.fail('Expected isLockError to accept the error');
    const code: 'NO_QUORUM' | 'LOCK_TIMEOUT' = error.code;
    // @ts-expect-error the other codes are excluded
    const excluded: 'LOCK_LOST' = error.code;
    expect(code).to.equal(excluded);
  });

  it('gives access to the details', () => {
    const error: unknown = new ConflictException('123', 'LOCK_TIMEOUT', 'held').withDetails('attempts', 2);
    if (!isLockError(error)) return expect.fail('Expected isLockError to accept the error');
    expect(error.details?.getAsInteger('attempts')).to.equal(2);
  });

  it('does not compile with an unknown code', () => {
    // @ts-expect-error a misspelled code
    expect(isLockError(conflict, 'LOCK_TIMEDOUT')).to.equal(false);
  });

  it('accepts an error of another realm or of another copy of the package', () => {
    const make = runInContext('(fields) => Object.assign(new Error("held"), fields)', createContext()) as (
      fields: object,
    ) => unknown;
    const foreign = make({ code: 'LOCK_TIMEOUT', category: 'Conflict', status: 409 });

    expect(foreign instanceof Error).to.equal(false);
    expect(isLockError(foreign, 'LOCK_TIMEOUT')).to.equal(true);
  });

  for (const [title, value] of [
    ['undefined', undefined],
    ['null', null],
    ['a string', 'NO_QUORUM'],
    ['an error without a code', new Error('NO_QUORUM')],
    ["another package's error with the same code", Object.assign(new Error('x'), { code: 'CLOSED' })],
    ['a Pip.Services exception with an unknown code', new ConflictException('123', 'OTHER', 'x')],
  ] as const) {
    it(`rejects ${title}`, () => {
      expect(isLockError(value)).to.equal(false);
      expect(isLockError(value, 'CLOSED', 'NO_QUORUM')).to.equal(false);
    });
  }
});
