import { expect } from 'chai';
import { ConflictException } from 'pip-services4-commons-node';
import type { Lease, RedisLock } from '../../../lib';
import { existsOnAll, thrownBy, useLocks, useMasters } from '../../support/locks';
import { until } from '../../support/until';

const LONG = 30_000;

/** Scripts that atomically replace a lock with other data, so that no extension can repair the lock in between. */
const OVERWRITE: Readonly<Record<string, string>> = {
  'a hash': "redis.call('del', KEYS[1]) redis.call('hset', KEYS[1], 'field', '1')",
  'a list': "redis.call('del', KEYS[1]) redis.call('rpush', KEYS[1], '1')",
  'a string': "redis.call('set', KEYS[1], 'theirs')",
};

describe('A lease whose key is overwritten', () => {
  const locks = useLocks(LONG);
  const masters = useMasters(3);
  const acquire = async (lock: RedisLock, ttlMs: number): Promise<Lease> => {
    const lease = await lock.acquireLease('123', 'key', ttlMs);
    await until(() => existsOnAll(masters, 'key'), 'every master has the lock');
    return lease;
  };
  const open = locks.opener(masters, { retries: -1 });
  const overwrite = (dataType: string, count: number): Promise<unknown> =>
    Promise.all(masters.slice(0, count).map((master) => master.command('EVAL', OVERWRITE[dataType] ?? '', 1, 'key')));

  for (const dataType of Object.keys(OVERWRITE)) {
    it(`with ${dataType} is lost when its holder extends it`, async () => {
      const lease = await acquire(await open(), LONG);
      const { signal } = lease;
      await overwrite(dataType, 2);
      await thrownBy(lease.extend(LONG), ConflictException, 'LOCK_LOST');

      expect([signal.aborted, lease.isValid()]).to.eql([true, false]);
    });
  }

  it('with a hash is lost when its renewal is due', async () => {
    const lease = await acquire(await open(), LONG);
    const { signal } = lease;
    await overwrite('a hash', 3);
    // The renewal timer makes the same call.
    await thrownBy(
      lease.renew(() => LONG),
      ConflictException,
      'LOCK_LOST',
    );

    expect(signal.aborted).to.equal(true);
  });

  it('with a hash on a minority of the masters stays valid', async () => {
    const lease = await acquire(await open(), LONG);
    await overwrite('a hash', 1);
    await lease.extend(LONG);

    expect(lease.isValid()).to.equal(true);
  });

  it('with a hash cannot be adopted', async () => {
    const lock = await open();
    const lease = await acquire(lock, LONG);
    const handedOver = lease.handOver();
    await overwrite('a hash', 3);

    await thrownBy(lock.adoptLease('123', handedOver), ConflictException, 'LOCK_LOST');
  });
});
