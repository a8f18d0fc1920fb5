import { expect } from 'chai';
import type { Lease, RedisLock } from '../../../lib';
import { permitKey } from '../../../lib/protocol/lockKinds';
import { addressesOf, collectWarnings, LONG, useLocks, useMasters } from '../../support/locks';
import { until } from '../../support/until';
import {
  channelsOn,
  inBackground,
  keysOn,
  NO_POLLING,
  promptly,
  rejectionOf,
  untilWaiting,
} from '../../support/waiting';

describe('A semaphore whose number of permits is lowered', () => {
  const masters = useMasters(1);
  const locks = useLocks();
  const open = (): Promise<RedisLock> =>
    locks.open({ connections: addressesOf(masters), options: NO_POLLING }, collectWarnings([]));
  const acquire = (lock: RedisLock, places: number): Promise<Lease> =>
    inBackground(lock.acquireLease(null, 'pool', LONG, { places, timeout: LONG }));

  it('passes permit 2 on from a holder with 2 permits, but not from one with 1', async () => {
    const old = await open();
    const countWaiters = async (): Promise<number> => (await old.inspect('pool')).waiters.length;
    const [low, high] = [await acquire(old, 1), await acquire(old, 2)];
    const first = acquire(await open(), 1);
    await until(async () => (await countWaiters()) === 1, 'one process waits');
    const second = acquire(await open(), 1);
    await until(async () => (await countWaiters()) === 2, 'two processes wait');

    await high.release();
    await (await promptly(first, 'the first waiter has permit 2')).release();
    expect(await countWaiters()).to.equal(1);

    await low.release();
    await promptly(second, 'the second waiter has permit 1');
  });

  it('does not give single attempts a high permit of which an earlier waiter was notified @real-masters', async () => {
    const master = masters[0] ?? expect.fail('there is no master');
    const lock = await open();
    const others = await acquire(await open(), 1);
    await acquire(lock, 2);
    const second = acquire(lock, 2);
    await untilWaiting(masters, 'pool');
    await others.release();
    await second;
    // This call waits behind the two local holders, so no attempt uses up the late notification.
    const cancel = new AbortController();
    const third = rejectionOf(
      lock.acquireLease(null, 'pool', LONG, { places: 2, timeout: LONG, signal: cancel.signal }),
    );
    for (const channel of await channelsOn(master))
      await master.command('PUBLISH', channel, `= owner:${permitKey('pool', 3)}`);
    // The reply arrives after the notification.
    await lock.inspect('pool');
    cancel.abort();
    await third;
    await (await second).release();

    expect(await lock.semaphore('pool', 2).tryAcquire()).not.to.equal(null);
    expect(await keysOn(masters, permitKey('pool', 3))).to.eql([]);
  });
});
