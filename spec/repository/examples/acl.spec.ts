import { serverBinary } from '../../support/masterSource';
import { checkAclFile } from '../../support/aclFile';

describe('examples/redis/users.acl on Redis', () => {
  it('permits every kind of lock, a restart and a recovery, and denies other keys and anonymous clients', async () => {
    await checkAclFile(await serverBinary());
  });
});
