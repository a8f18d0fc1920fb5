import { expect } from 'chai';
import { ConflictException } from 'pip-services4-commons-node';
import type { RedisLock } from '../../../lib';
import { until } from '../../support/until';
import { addressesOf, LONG, setForeignLock, thrownBy, useLocks, useMasters } from '../../support/locks';
import {
  acquireEverywhere,
  inBackground,
  channelsOn,
  keysOn,
  NO_POLLING,
  promptly,
  untilWaiting,
} from '../../support/waiting';

for (const size of [1, 3]) {
  describe(`The server-side state of a waiter on ${size} masters`, () => {
    const locks = useLocks();
    const masters = useMasters(size);

    const open = (options: object = NO_POLLING): Promise<RedisLock> =>
      locks.open({ connections: addressesOf(masters), options });
    const setForeignLocks = (): Promise<unknown> => Promise.all(masters.map((master) => setForeignLock(master, 'key')));
    const channels = async (): Promise<readonly number[]> =>
      (await Promise.all(masters.map(channelsOn))).map(({ length }) => length);
    const oncePerMaster = (count: number): readonly number[] => masters.map(() => count);
    const untilNoSubscribers = (): Promise<void> =>
      until(async () => (await channels()).every((count) => count === 0), 'no client is subscribed');
    /** Counts the clients of each master, except the test's own connection. */
    const clients = async (): Promise<readonly number[]> => {
      const lists = await Promise.all(masters.map((master) => master.command('CLIENT', 'LIST', 'TYPE', 'normal')));
      return lists.map((list) => String(list).trim().split('\n').length - 1);
    };

    it('is one subscription on each master until the lock is closed, without another connection', async () => {
      const [holder, lock] = [await open(), await open()];
      for (const key of ['key', 'other']) await acquireEverywhere(holder, masters, key);
      expect(await channels()).to.eql(oncePerMaster(0));
      const waiting = ['key', 'key', 'other'].map((key) => inBackground(lock.acquireLock('123', key, LONG, LONG)));
      for (const key of ['key', 'other']) await untilWaiting(masters, key);

      expect(await channels()).to.eql(oncePerMaster(1));
      expect(new Set((await Promise.all(masters.map(channelsOn))).flat()).size).to.equal(1);
      const pubsub = await Promise.all(masters.map((master) => master.command('CLIENT', 'LIST', 'TYPE', 'pubsub')));
      expect(pubsub.map((list) => String(list).match(/^id=/gm))).to.eql(masters.map(() => ['id=']));
      await until(
        async () => (await clients()).every((count) => count === 1),
        'each master has one connection that is not subscribed',
      );
      await holder.releaseLock('123', 'key');
      await promptly(waiting[0] ?? expect.fail(), 'the first waiter has the lock');
      expect(await channels()).to.eql(oncePerMaster(1));
      await lock.close('123');
      await untilNoSubscribers();
    });

    it('is one queue entry for each instance and key, and none after the wait', async () => {
      const [holder, ...instances] = [await open(), await open(), await open()];
      await acquireEverywhere(holder, masters);
      const wait = (lock: RedisLock): Promise<unknown> =>
        thrownBy(lock.acquireLock('123', 'key', LONG, 40), ConflictException, 'LOCK_TIMEOUT');
      const queueLengths = new Set<number>();
      for (let times = 0; times < 5; times += 1) {
        const waits = instances.flatMap((lock) => [0, 1, 2, 3].map(() => inBackground(wait(lock))));
        const counts = await Promise.all(masters.map((master) => master.command('ZCARD', 'redlock:waiting:key')));
        for (const count of counts) queueLengths.add(Number(count));
        await Promise.all(waits);
      }

      expect(Math.max(...queueLengths)).to.be.at.most(instances.length);
      await until(async () => (await keysOn(masters, 'redlock:waiting:*')).length === 0, 'no master has a queue');
    });

    it('does not exist when the caller did not have to wait', async () => {
      const lock = await open();
      await Promise.all(masters.map((master) => master.command('CONFIG', 'RESETSTAT')));
      await lock.acquireLock('123', 'free', LONG, LONG);
      await lock.releaseLock('123', 'free');
      await setForeignLocks();
      expect(await lock.tryAcquireLock('123', 'key', LONG)).to.equal(false);
      await thrownBy(lock.acquireLock('123', 'key', LONG, 0), ConflictException, 'LOCK_TIMEOUT');

      const stats = await Promise.all(masters.map((master) => master.command('INFO', 'commandstats')));
      expect(String(stats))
        .to.include('cmdstat_evalsha')
        .and.not.to.match(/cmdstat_(subscribe|publish|zadd)/);
      expect(await keysOn(masters, 'redlock:waiting:*')).to.eql([]);
    });

    it('is a queue that expires after the next retry', async () => {
      await setForeignLocks();
      const lock = await open({ retry_timeout: 20_000, retry_jitter: 5000 });
      void inBackground(lock.acquireLock('123', 'key', LONG, LONG));
      await untilWaiting(masters, 'key');

      for (const master of masters) {
        expect(await master.command('PTTL', 'redlock:waiting:key')).to.be.within(30_000, 51_000);
      }
    });

    it('is deleted when the last waiter has the lock', async () => {
      const [holder, lock] = [await open(), await open()];
      await acquireEverywhere(holder, masters);
      const acquired = inBackground(lock.acquireLock('123', 'key', LONG, LONG));
      await untilWaiting(masters, 'key');
      await holder.releaseLock('123', 'key');
      await promptly(acquired, 'the waiter has the lock');

      await until(async () => (await keysOn(masters, 'redlock:waiting:*')).length === 0, 'no master has a queue');
    });
  });
}
