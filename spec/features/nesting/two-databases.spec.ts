import { expect } from 'chai';
import type { RedisLock } from '../../../lib';
import { addressesOf, useLocks, useMasters } from '../../support/locks';

describe('A nested call on another database of the same server', () => {
  const locks = useLocks();
  const masters = useMasters(1);
  const open = (db: number): Promise<RedisLock> => locks.open({ connection: { ...addressesOf(masters)[0], db } });

  it('takes a lock of its own', async () => {
    const [outer, inner, rival] = [await open(0), await open(1), await open(1)];
    await inner.mutex('key').acquire({ within: await outer.mutex('key').acquire() });

    expect(await rival.mutex('key').tryAcquire()).to.equal(null);
  });
});
