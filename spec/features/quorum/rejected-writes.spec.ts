import { expect } from 'chai';
import { ConnectionException } from 'pip-services4-commons-node';
import type { RedisLock } from '../../../lib';
import { LONG, thrownBy, useLocks, useMasters } from '../../support/locks';

describe('A master that has rejected a write', () => {
  const locks = useLocks();
  const masters = useMasters(1);
  const open = locks.opener(masters);
  const requireReplicas = (count: number): unknown =>
    masters[0]?.command('CONFIG', 'SET', 'min-replicas-to-write', count);
  let lock: RedisLock;

  beforeEach(async () => {
    lock = await open();
    await (await open()).acquireLease(null, 'held', LONG);
    await masters[0]?.command('HSET', 'data', 'field', 'value');
    await requireReplicas(1);
    await thrownBy(lock.tryAcquireLock(null, 'free', LONG), ConnectionException, 'NO_QUORUM');
    expect(lock.isReady()).to.equal(false);
  });
  afterEach(() => requireReplicas(0));

  it('does not count as ready because it refuses a held lock', async () => {
    expect(await lock.tryAcquireLock(null, 'held', LONG)).to.equal(false);
    expect(lock.isReady()).to.equal(false);
  });

  it('does not count as ready because it finds other data under a key', async () => {
    await thrownBy(lock.tryAcquireLock(null, 'data', LONG), ConnectionException, 'NO_QUORUM');

    expect(lock.isReady()).to.equal(false);
  });

  it('does not count as ready because its ACL denies one key', async () => {
    await masters[0]?.command('ACL', 'SETUSER', 'default', 'resetkeys', '~redlock*');
    const denied = thrownBy(lock.tryAcquireLock(null, 'denied', LONG), ConnectionException, 'NO_QUORUM');
    const { cause } = await denied.finally(() => masters[0]?.command('ACL', 'SETUSER', 'default', 'allkeys'));

    expect(cause).to.have.property('kind', 'no-permission');
    expect(lock.isReady()).to.equal(false);
  });

  it('counts as ready as soon as it grants a lock', async () => {
    await requireReplicas(0);

    expect(await lock.tryAcquireLock(null, 'free', LONG)).to.equal(true);
    expect(lock.isReady()).to.equal(true);
  });
});
