import { expect } from 'chai';
import { restore, spy } from 'sinon';
import { useLocks } from '../../support/locks';
import type { RedisLock } from '../../../lib';
import { Subscription } from '../../../lib/master/connection/Subscription';
import { Rounds } from '../../../lib/quorum/Rounds';
import { RedisCluster } from '../../support/cluster/RedisCluster';
import { takeFromYoungerList } from '../../support/crossedReservations';
import { until } from '../../support/until';
import { firstScoreOn, untilSameScore } from '../waiting/scores';
import { ownersOf, waitUntilReady, seededBy, SLOTS } from './setup';

const TTL_MS = 600_000;
/** Without a notification, a waiter retries only after this delay, which outlasts the test. */
const NEVER_MS = 300_000;

describe('A waiter on a cluster', () => {
  const locks = useLocks();
  let cluster: RedisCluster;
  before('start a cluster', async () => {
    cluster = await RedisCluster.start();
  });
  after('stop the cluster', () => cluster.stop());

  const open = async (index: number): Promise<RedisLock> => {
    const connection = seededBy(cluster.nodes[index] ?? expect.fail('there is no such node'));
    const lock = await locks.open({ connection, options: { retry_timeout: NEVER_MS } });
    await waitUntilReady(lock);
    return lock;
  };
  const isQueued = (lock: RedisLock, key: string): Promise<void> =>
    until(async () => (await lock.inspect(key)).waiters.length === 1, 'the waiter is queued');

  it('is notified of a release by another instance, in both directions', async () => {
    const [firstLock, secondLock] = [await open(0), await open(1)];
    await firstLock.acquireLock(null, 'key', TTL_MS);
    for (const [holder, waiter] of [
      [firstLock, secondLock],
      [secondLock, firstLock],
      [firstLock, secondLock],
    ] as const) {
      const woken = waiter.acquireLock(null, 'key', TTL_MS, NEVER_MS);
      await isQueued(holder, 'key');
      await holder.releaseLock(null, 'key');
      await woken;
    }
  });

  it('takes a key of its list from a younger list', async () => {
    await takeFromYoungerList(await open(0), await open(1), await ownersOf(cluster));
  });

  it('has the same score in every voting slot', async () => {
    const [holder, waiter] = [await open(0), await open(1)];
    await holder.acquireLock(null, 'scored', TTL_MS);
    await until(async () => (await holder.inspect('scored')).holders[0]?.masters.length === 3, 'all have the lock');
    const waiting = waiter.acquireLock(null, 'scored', TTL_MS, NEVER_MS);
    const owners = await ownersOf(cluster);
    await untilSameScore(() =>
      Promise.all(
        owners.map(async (owner) => {
          const [queue] = (await owner.command('KEYS', 'redlock:waiting:{*}scored')) as readonly string[];
          return queue === undefined ? NaN : firstScoreOn(owner, queue);
        }),
      ),
    );
    await holder.releaseLock(null, 'scored');
    await waiting;
  });

  it('is notified only for its own key, even if another key looks like the same key with a hash tag', async () => {
    const [holder, first, second] = [await open(0), await open(1), await open(2)];
    await holder.acquireLock(null, 'a:1', TTL_MS);
    await holder.acquireLock(null, '{redlock:45}a:1', TTL_MS);
    const waits = [
      first.acquireLock(null, 'a:1', TTL_MS, NEVER_MS).then(() => 'plain'),
      second.acquireLock(null, '{redlock:45}a:1', TTL_MS, NEVER_MS).then(() => 'tagged'),
    ];
    await isQueued(holder, 'a:1');
    await isQueued(holder, '{redlock:45}a:1');
    await holder.releaseLock(null, '{redlock:45}a:1');
    expect(await Promise.race(waits)).to.equal('tagged');
    await holder.releaseLock(null, 'a:1');
    expect(await Promise.all(waits)).to.deep.equal(['plain', 'tagged']);
  });

  it('ignores notifications of other voting slots, although every node forwards those of all slots', async () => {
    const [holder, waiter] = [await open(0), await open(1)];
    await holder.acquireLock(null, 'told', TTL_MS);
    const woken = waiter.acquireLock(null, 'told', TTL_MS, NEVER_MS);
    await isQueued(holder, 'told');
    const [arrived, leaveCalls] = [spy(Subscription.prototype, 'onMessage'), spy(Rounds.prototype, 'leaveWaitQueues')];
    try {
      await holder.releaseLock(null, 'told');
      await woken;
      await until(
        () => arrived.callCount === SLOTS.length ** 2,
        'each connection has received the notifications of all slots',
      );
      // A notification for an unknown key would make the process leave that key's wait queue.
      expect(leaveCalls.args.flatMap(([keys]) => keys).filter((key) => key !== 'told')).to.deep.equal([]);
    } finally {
      restore();
    }
  });
});
