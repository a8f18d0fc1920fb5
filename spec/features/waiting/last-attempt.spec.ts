import { expect } from 'chai';
import { InvalidStateException } from 'pip-services4-commons-node';
import type { RedisLock } from '../../../lib';
import { addressesOf, LONG, setForeignLock, thrownBy, useLocks, useMasters } from '../../support/locks';
import { inBackground, NO_POLLING, rejectionOf } from '../../support/waiting';

describe('A last attempt that finds the lock held', () => {
  const locks = useLocks();
  const masters = useMasters(1);
  let lock: RedisLock;

  beforeEach(async () => {
    lock = await locks.open({ connections: addressesOf(masters), options: NO_POLLING });
    await Promise.all(masters.map((master) => setForeignLock(master, 'key')));
  });

  it("rejects with the signal's reason if the signal aborted during the attempt", async () => {
    const controller = new AbortController();
    const cancelled = inBackground(rejectionOf(lock.acquireLock('123', 'key', LONG, 0, controller.signal)));
    const reason = new Error('by the caller');
    controller.abort(reason);

    expect(await cancelled).to.equal(reason);
  });

  it('rejects with CLOSED if the instance was closed during the attempt', async () => {
    const waited = inBackground(thrownBy(lock.acquireLock('123', 'key', LONG, 0), InvalidStateException, 'CLOSED'));
    await lock.close('123');

    await waited;
  });
});
