import { expect } from 'chai';
import { ConflictException } from 'pip-services4-commons-node';
import type { RedisLock } from '../../../lib';
import { RESERVED_PREFIX } from '../../../lib/protocol/constants';
import { LONG, setForeignLock, thrownBy, useLocks, useMasters, useProxies } from '../../support/locks';
import { startServers } from '../../support/masters';
import { inBackground, NO_POLLING, untilWaiting } from '../../support/waiting';

describe('A waiter that is far from the masters', () => {
  const locks = useLocks();
  const masters = useMasters(3, startServers);
  const proxies = useProxies(masters);
  const open = locks.opener(proxies);

  /** An instance joins the wait queues with its first attempt only if it has waited before. */
  async function waitForAnotherKey(lock: RedisLock): Promise<void> {
    await Promise.all(masters.map((master) => setForeignLock(master, 'other')));
    void inBackground(lock.acquireLock(null, 'other', LONG, LONG));
    await untilWaiting(masters, 'other');
  }

  it('skips retries while the lock is passing through the queue', async () => {
    const retries = 12;
    const lock = await open({ retries, retry_timeout: 5, retry_jitter: 0 });
    // A key that is reserved at every attempt counts as changing hands.
    await Promise.all(masters.map((master) => master.command('SET', 'key', `${RESERVED_PREFIX}other`, 'PX', LONG)));
    for (const proxy of proxies) proxy.delay(15);

    const error = await thrownBy(lock.acquireLock(null, 'key', LONG, LONG), ConflictException, 'LOCK_TIMEOUT');
    expect(Number(error.details.get('attempts'))).to.be.within(3, retries - 1);
  });

  it('stays queued on the masters that grant an attempt which the nearest one has already refused', async () => {
    const lock = await open({ ...NO_POLLING, quorum: 3 });
    await waitForAnotherKey(lock);
    await setForeignLock(masters[0] ?? expect.fail('no master'), 'key');
    const distant = proxies.slice(1);
    for (const proxy of distant) proxy.hold('down');

    void inBackground(lock.acquireLock(null, 'key', LONG, LONG));
    await untilWaiting(masters, 'key').finally(() => distant.forEach((proxy) => proxy.release()));
  });
});
