import { expect } from 'chai';
import { ConnectionException } from 'pip-services4-commons-node';
import type { RedisLock } from '../../../lib';
import { LIFECYCLE } from '../../../lib/api/internalMembers';
import { serverAt, useServers } from '../../support/admission';
import { addressesOf, LONG, thrownBy, useLocks } from '../../support/locks';
import { until } from '../../support/until';

describe('The write probe of an ACL user without a key_prefix', () => {
  const locks = useLocks();
  const servers = useServers(1);
  const requireReplicas = (count: number): Promise<unknown> =>
    serverAt(servers, 0).command('CONFIG', 'SET', 'min-replicas-to-write', count);

  async function openWith(...patterns: readonly string[]): Promise<RedisLock> {
    const rules = ['on', '>secret', '~orders/*', '~redlock:guard', ...patterns, '&*', '+@all'];
    await serverAt(servers, 0).command('ACL', 'SETUSER', 'app', ...rules);
    return locks.open({ connections: addressesOf(servers), credential: { username: 'app', password: 'secret' } });
  }

  /** Returns the master's error as `redlock status` would find it. */
  async function probe(lock: RedisLock): Promise<string | null | undefined> {
    await lock[LIFECYCLE].session?.masterSet.probeWrites();
    return lock.getStatus().masters[0]?.lastError;
  }

  for (const pattern of ['~redlock:waiting:*', '~redlock:rights:*']) {
    it(`tells whether the master accepts writes, if the user has ${pattern}`, async () => {
      const lock = await openWith(pattern);
      expect(await probe(lock)).to.equal(null);

      await requireReplicas(1);
      expect(await probe(lock)).to.include('NOREPLICAS');
      expect(lock.isReady()).to.equal(false);

      await requireReplicas(0);
      await until(() => lock.isReady(), 'the lock is ready again');
    });
  }

  it('adds nothing to the ACL LOG of a user that has the wait queues', async () => {
    const lock = await openWith('~redlock:waiting:*');
    await serverAt(servers, 0).command('ACL', 'LOG', 'RESET');
    await probe(lock);

    expect(await serverAt(servers, 0).command('ACL', 'LOG')).to.eql([]);
  });

  it('does not count a denial of its own keys against the master', async () => {
    const lock = await openWith();
    expect(await probe(lock)).to.equal(null);

    await requireReplicas(1);
    await thrownBy(lock.tryAcquireLock(null, 'orders/17', LONG), ConnectionException, 'NO_QUORUM');
    await requireReplicas(0);
    await until(() => lock.isReady(), 'the lock is ready again');
  });
});
