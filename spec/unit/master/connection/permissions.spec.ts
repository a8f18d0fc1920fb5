import { expect } from 'chai';
import { describeMissingDatabase, type FailedCheck } from '../../../../lib/master/connection/permissions';
import { fromErrorReply } from '../../../../lib/protocol/errors';

const deniedWith = (reply: string): readonly FailedCheck[] => {
  const check = { permission: '+get', command: ['get', 'a'], pattern: null, isRequired: true } as const;
  return [{ check, error: fromErrorReply('a:6379', new Error(reply)) }];
};

describe('describeMissingDatabase', () => {
  it('names the database that the ACL user needs', () => {
    const denied = deniedWith('NOPERM No permissions to access database');

    expect(describeMissingDatabase(denied, 3)).to.match(/database 3; add 3 to .*\(db=\)/);
  });

  it('returns null if the denial is not about a database', () => {
    expect(describeMissingDatabase(deniedWith('NOPERM No permissions to access a key'), 3)).to.equal(null);
  });
});
