import { addressesOf, LONG, useLocks, useMasters } from '../../support/locks';
import { acquireEverywhere, inBackground, NO_POLLING, promptly, untilWaiting } from '../../support/waiting';

/** Enough dead queue entries to expose a release that skips only a limited number. */
const CRASHED_WAITERS = 400;

describe('A waiter that is queued behind many crashed waiters', () => {
  const locks = useLocks();
  const masters = useMasters(3);

  it('gets the lock as soon as it is released', async () => {
    const [holder, lock] = await Promise.all([
      locks.open({ connections: addressesOf(masters), options: NO_POLLING }),
      locks.open({ connections: addressesOf(masters), options: NO_POLLING }),
    ]);
    await acquireEverywhere(holder, masters, 'key');
    const crashed = Array.from({ length: CRASHED_WAITERS }, (_, index) => [
      index,
      `crashed${String(index).padStart(5, '0')} host/1/1`,
    ]);
    for (const master of masters) await master.command('ZADD', 'redlock:waiting:key', ...crashed.flat());
    const served = inBackground(lock.acquireLock('123', 'key', LONG, LONG));
    await untilWaiting(masters, 'key');
    await holder.releaseLock('123', 'key');

    await promptly(served, 'the waiter has the lock');
  });
});
