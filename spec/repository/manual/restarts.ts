import { expect } from 'chai';
import type { RedisLock } from '../../../lib';
import { until } from '../../support/until';
import { isOver, noQuorum, renewed, type FailureTests, type FailureSetup } from './failureSetup';
import { addressesOf, GENEROUS_TIMEOUTS, LONG } from '../../support/locks';
import { RedisServer } from '../../support/RedisServer';

/** Tests for masters that restart, are flushed or are added. */
export function restarts({ locks, master, on, isIn, isOnAll }: FailureSetup): FailureTests {
  const restartEmpty = async (observer: RedisLock, state: string, ...indices: readonly number[]): Promise<void> => {
    await Promise.all(indices.map((index) => master(index).kill()));
    await isIn(observer, 'unavailable', ...indices);
    await Promise.all(indices.map((index) => master(index).restartEmpty()));
    await isIn(observer, state, ...indices);
  };
  return {
    '1 of 3 restarted empty': async () => {
      const [holder, other] = [await on(3), await on(3)];
      await master(2).pause();
      await holder.acquireLock(null, 'held without the third', LONG);
      await isIn(holder, 'unavailable', 2);
      await master(2).resume();
      await isIn(holder, 'ready', 2);
      await restartEmpty(other, 'recovering', 0);
      expect(await other.tryAcquireLock(null, 'held without the third', LONG)).to.equal(false);
      expect(await other.tryAcquireLock(null, 'free', LONG)).to.equal(true);
      await isIn(other, 'ready', 0);
      await master(1).pause();
      expect(await other.tryAcquireLock(null, 'held without the third', LONG)).to.equal(false);
      expect(await other.tryAcquireLock(null, 'also free', LONG)).to.equal(true);
      await master(1).resume();
    },
    '2 of 3 restarted empty': async () => {
      const [holder, other] = [await on(3), await on(3)];
      const lease = await renewed(holder);
      await restartEmpty(other, 'quarantined', 0, 1);
      await noQuorum(other.tryAcquireLock(null, 'renewed', LONG));
      await noQuorum(other.tryAcquireLock(null, 'free', LONG));
      await isOver(lease);
      await noQuorum(other.tryAcquireLock(null, 'renewed', LONG));
    },
    '2 of 3 restarted empty, and the third down': async () => {
      const previous = await on(3);
      const lease = await previous.acquireLease(null, 'held', LONG);
      await previous.close(null);
      await Promise.all([master(0).restartEmpty(), master(1).restartEmpty(), master(2).kill()]);
      expect(await (await on(3)).tryAcquireLock(null, 'held', LONG)).to.equal(true);
      expect(lease.isValid()).to.equal(true);
    },
    '3 of 3 restarted empty, seen by a connected process': async () => {
      const lock = await on(3);
      await isIn(lock, 'ready', 0, 1, 2);
      await restartEmpty(lock, 'quarantined', 0, 1, 2);
      await noQuorum(lock.tryAcquireLock(null, 'free', LONG));
    },
    '3 of 3 restarted with their data': async () => {
      const [holder, other] = [await on(3), await on(3)];
      const lease = await holder.acquireLease(null, 'held', LONG, { autoRenew: true });
      await isOnAll(3, 'held');
      await Promise.all([0, 1, 2].map((index) => master(index).command('SAVE')));
      await Promise.all([0, 1, 2].map((index) => master(index).restart()));
      await isIn(other, 'quarantined', 0, 1, 2);
      await noQuorum(other.tryAcquireLock(null, 'free', LONG));
      await lease.extend(LONG);
    },
    '3 of 3 restarted empty': async () => {
      const previous = await on(3);
      await previous.acquireLock(null, 'held', LONG);
      await previous.close(null);
      await Promise.all([0, 1, 2].map((index) => master(index).restartEmpty()));
      expect(await (await on(3)).tryAcquireLock(null, 'held', LONG)).to.equal(true);
    },
    '2 of 3 restarted empty, with `restart_guard: 0`': async () => {
      const options = { restart_guard: 0 };
      const [holder, other] = [await on(3, options), await on(3, options)];
      await holder.acquireLock(null, 'held', LONG);
      // Wait for all three grants, because an unanswered command would be sent again after the restart.
      await isOnAll(3, 'held');
      await restartEmpty(other, 'ready', 0, 1);
      expect(await other.tryAcquireLock(null, 'held', LONG)).to.equal(true);
      await isIn(holder, 'ready', 0, 1);
      await until(() => holder.getStatus().held === 0, 'the previous holder has noticed the loss');
      expect(await (await on(3, options)).tryAcquireLock(null, 'held', LONG)).to.equal(false);
    },
    '1 of 1 restarted from its append-only file': async () => {
      const server = await RedisServer.start({ args: ['--appendonly', 'yes'] });
      try {
        const open = (): Promise<RedisLock> =>
          locks.open({ connections: addressesOf([server]), options: GENEROUS_TIMEOUTS });
        const lease = await (await open()).acquireLease(null, 'held', LONG);
        await server.restart();
        const other = await open();
        expect(await other.tryAcquireLock(null, 'free', LONG)).to.equal(true);
        expect(await other.tryAcquireLock(null, 'held', LONG)).to.equal(false);
        await until(() => lease.extend(LONG).then(Boolean, () => false), 'the holder has extended its lock');
      } finally {
        await server.stop();
      }
    },
    '1 of 1 restarted from an older snapshot': async () => {
      const holder = await on(1);
      await master(0).command('SET', 'customer', 'ann');
      await master(0).command('SAVE');
      await holder.acquireLock(null, 'held', LONG);
      await master(0).restart();
      expect(await master(0).command('GET', 'customer')).to.equal('ann');
      await isOnAll(1, 'held');
      expect(await (await on(1)).tryAcquireLock(null, 'held', LONG)).to.equal(false);
    },
    '1 of 1 restarted empty': async () => {
      const [holder, other] = [await on(1), await on(1)];
      await holder.acquireLock(null, 'held', LONG);
      const previous = await on(1);
      await previous.acquireLock(null, 'left behind', LONG);
      await previous.close(null);
      await restartEmpty(other, 'ready', 0);
      expect(await other.tryAcquireLock(null, 'held', LONG)).to.equal(false);
      expect(await other.tryAcquireLock(null, 'left behind', LONG)).to.equal(true);
    },
    '1 of 3 flushed': async () => {
      const [holder, other] = [await on(3), await on(3)];
      await holder.acquireLock(null, 'held', LONG);
      await isOnAll(3, 'held');
      await master(0).command('FLUSHALL');
      expect(await other.tryAcquireLock(null, 'held', LONG)).to.equal(false);
      await isIn(other, 'recovering', 0);
      await isIn(other, 'ready', 0);
      await isOnAll(3, 'held');
    },
    'a 4th master is added': async () => {
      await on(3);
      const lock = await on(4);
      await isIn(lock, 'ready', 0, 1, 2);
      await isIn(lock, 'recovering', 3);
      expect(await lock.tryAcquireLock(null, 'key', LONG)).to.equal(true);
      await isIn(lock, 'ready', 3);
      await isOnAll(4, 'key');
      await lock.releaseLock(null, 'key');
    },
  };
}
