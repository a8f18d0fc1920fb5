import { expect } from 'chai';
import type { RedisLock } from '../../../lib';
import { addressesOf, existsOnAll, useLocks } from '../../support/locks';
import type { Master } from '../../support/Master';
import { startServers } from '../../support/masters';
import { until } from '../../support/until';

const TTL_MS = 60_000;

describe('A master that restarts with its data and is out of memory', () => {
  const locks = useLocks();
  let masters: readonly Master[] = [];
  before('start masters that are out of memory after every restart', async () => {
    masters = await startServers(3, { args: ['--maxmemory', '1'] });
    await Promise.all(masters.map((master) => master.command('CONFIG', 'SET', 'maxmemory', 0)));
  });
  after('stop the masters', () => Promise.all(masters.map((master) => master.stop())));

  const stateOf = (lock: RedisLock) => lock.getStatus().masters[0];

  it('extends the locks that it has, and votes again once it has free memory', async () => {
    const lock = await locks.open({ connections: addressesOf(masters) });
    const lease = await lock.acquireLease(null, 'key', TTL_MS);
    await until(() => existsOnAll(masters, 'key'), 'all masters have the lock');
    const [full, , silent] = masters;
    await full?.command('SAVE');
    await full?.restart();
    await until(
      () => stateOf(lock)?.lastError?.startsWith('out-of-memory') === true,
      'its admission fails for lack of memory',
    );
    await silent?.pause();
    await lease.extend(2 * TTL_MS);

    expect(lease.remaining()).to.be.above(TTL_MS);
    await full?.command('CONFIG', 'SET', 'maxmemory', 0);
    await silent?.resume();
    await until(() => stateOf(lock)?.state === 'ready', 'the master votes again');
  });
});
