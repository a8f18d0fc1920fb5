import { expect } from 'chai';
import { addressesOf, LONG, setForeignLock } from '../../support/locks';
import {
  NODE_TIMEOUT,
  atOnce,
  isOver,
  msOf,
  noQuorum,
  renewed,
  type FailureTests,
  type FailureSetup,
} from './failureSetup';

/** Tests for masters that are down or hung, and for split votes. */
export function outages({ locks, master, on, isIn, isFree }: FailureSetup): FailureTests {
  return {
    '1 of 3 down': async () => {
      const [holder, other] = [await on(3), await on(3)];
      // `open` resolves once a quorum is ready, so on a busy machine the third master may still be connecting.
      for (const lock of [holder, other]) await isIn(lock, 'ready', 0, 1, 2);
      await holder.acquireLock(null, 'held', LONG);
      await master(0).kill();
      expect(await other.tryAcquireLock(null, 'held', LONG)).to.equal(false);
      expect(await other.tryAcquireLock(null, 'free', LONG)).to.equal(true);
      expect(await (await on(3)).tryAcquireLock(null, 'for a new process', LONG)).to.equal(true);
      await holder.releaseLock(null, 'held');
      await isFree(2, 'held');
      expect(await other.tryAcquireLock(null, 'held', LONG)).to.equal(true);
      await master(0).start();
      await isIn(other, 'ready', 0);
    },
    '2 of 3 down': async () => {
      const options = { restart_guard: 300 };
      const [holder, other] = [await on(3, options), await on(3, options)];
      await holder.acquireLock(null, 'held', LONG);
      const lease = await renewed(holder);
      await Promise.all([master(0).kill(), master(1).kill()]);
      await atOnce(noQuorum(other.tryAcquireLock(null, 'free', LONG)));
      expect(await msOf(() => noQuorum(other.acquireLock(null, 'free', LONG, 200)))).to.be.at.least(199);
      await isFree(2, 'free');
      await holder.releaseLock(null, 'held');
      const connections = addressesOf([0, 1, 2].map(master));
      const config = { connections, options: { connect_timeout: 200 } };
      expect(await msOf(() => noQuorum(locks.open(config)))).to.be.at.least(199);
      await isOver(lease);
      // The quarantine starts after the restart, so timing from before the restart must give at least `restart_guard`.
      const back = async (): Promise<void> => {
        await master(0).start();
        await other.acquireLock(null, 'free', LONG, 20_000);
      };
      expect(await msOf(back)).to.be.at.least(299);
    },
    '1 of 3 hung': async () => {
      const lock = await on(3);
      await isIn(lock, 'ready', 0, 1, 2);
      await master(0).pause();
      await atOnce(lock.acquireLock(null, 'key', LONG));
      await atOnce(lock.releaseLock(null, 'key'));
      await isIn(lock, 'unavailable', 0);
      expect(lock.getStatus().masters[0]?.lastError).to.match(/^timeout: /);
      await master(0).resume();
      await isIn(lock, 'ready', 0);
    },
    '2 of 3 hung': async () => {
      const lock = await on(3);
      const lease = await renewed(lock);
      await Promise.all([master(0).pause(), master(1).pause()]);
      expect(await msOf(() => noQuorum(lock.tryAcquireLock(null, 'key', LONG)))).to.be.at.least(NODE_TIMEOUT - 1);
      await atOnce(noQuorum(lock.tryAcquireLock(null, 'key', LONG)));
      await isOver(lease);
      await master(0).resume();
      await isIn(lock, 'ready', 0);
      expect(await lock.tryAcquireLock(null, 'key', LONG)).to.equal(true);
    },
    '2 masters with a tied vote': async () => {
      const lock = await on(2);
      await setForeignLock(master(0), 'key');
      expect(await lock.tryAcquireLock(null, 'key', LONG)).to.equal(false);
      await isFree(1, 'key');
      await master(0).command('DEL', 'key');
      const rivals = [lock, await on(2)].map(async (rival) => {
        await rival.acquireLock(null, 'key', LONG, 20_000);
        await rival.releaseLock(null, 'key');
      });
      await Promise.all(rivals);
    },
    '1 of 2 down': async () => {
      const lock = await on(2);
      await lock.acquireLock(null, 'held', LONG);
      const lease = await renewed(lock);
      await master(0).kill();
      await noQuorum(lock.tryAcquireLock(null, 'key', LONG));
      await lock.releaseLock(null, 'held');
      await isOver(lease);
      await master(0).start();
      // The timeout is far below `restart_guard`, so this succeeds only if the master recovers without a quarantine.
      await lock.acquireLock(null, 'key', LONG, 20_000);
    },
    '4 masters with a tied vote': async () => {
      const lock = await on(4);
      await Promise.all([setForeignLock(master(0), 'key'), setForeignLock(master(1), 'key')]);
      expect(await lock.tryAcquireLock(null, 'key', LONG)).to.equal(false);
      await Promise.all([isFree(2, 'key'), isFree(3, 'key')]);
    },
    '1 of 4 down': async () => {
      const lock = await on(4);
      await master(0).kill();
      expect(await lock.tryAcquireLock(null, 'key', LONG)).to.equal(true);
      await lock.releaseLock(null, 'key');
    },
    '2 of 4 down': async () => {
      const lock = await on(4);
      await lock.acquireLock(null, 'held', LONG);
      const lease = await renewed(lock);
      await Promise.all([master(0).kill(), master(1).kill()]);
      await noQuorum(lock.tryAcquireLock(null, 'key', LONG));
      await lock.releaseLock(null, 'held');
      await isOver(lease);
      await master(0).start();
      await lock.acquireLock(null, 'key', LONG, 20_000);
    },
  };
}
