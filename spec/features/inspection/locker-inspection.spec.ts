import { expect } from 'chai';
import { BadRequestException, InvalidStateException } from 'pip-services4-commons-node';
import type { LockInfo, RedisLock } from '../../../lib';
import { existsOnAll, existsOnNone, LONG, thrownBy, useLocks, useMasters } from '../../support/locks';
import { untilReady } from '../../support/readiness';
import { until } from '../../support/until';
import { inBackground } from '../../support/waiting';

const ownersOf = (parties: LockInfo['holders' | 'waiters']): readonly unknown[] => parties.map(({ owner }) => owner);

for (const size of [1, 3]) {
  describe(`inspect() of a locker on ${size === 1 ? 'one master' : `${size} masters`}`, () => {
    const locks = useLocks();
    const masters = useMasters(size);
    const create = locks.creator(masters, { key_prefix: 'app:', ttl: LONG });

    async function open(owner: string): Promise<RedisLock> {
      const lock = create({ owner });
      await lock.open();
      await untilReady(lock);
      return lock;
    }

    it('connects on first use, and reports a free mutex', async () => {
      const lock = create();

      expect(await lock.mutex('key').inspect()).to.deep.include({
        key: 'key',
        isHeld: false,
        holders: [],
        waiters: [],
      });
      expect(lock.isOpen()).to.equal(true);
    });

    it('reports the readers or the writer on both sides of a read-write lock', async () => {
      const { read, write } = (await open('operator')).readWriteLock('key');
      const readers = [];
      for (const owner of ['a', 'b']) readers.push(await (await open(owner)).readWriteLock('key').read.acquire());
      for (const side of [read, write]) expect(ownersOf((await side.inspect()).holders)).to.have.members(['a', 'b']);

      for (const reader of readers) await reader.release();
      await write.acquire({ timeout: LONG });
      for (const side of [read, write]) expect(ownersOf((await side.inspect()).holders)[0]).to.equal('operator');
    });

    it('counts the permits of a semaphore, even if all are free', async () => {
      const semaphore = (await open('web')).semaphore('key', 120);
      expect(await semaphore.inspect()).to.deep.include({ isHeld: false, permits: { total: 120, free: 120 } });

      for (let count = 0; count < 7; count++) await semaphore.acquire();
      expect(await semaphore.inspect()).to.deep.include({ isHeld: true, permits: { total: 120, free: 113 } });
    });

    it('counts only the permits up to its own limit', async () => {
      const lock = await open('web');
      for (let count = 0; count < 4; count++) await lock.semaphore('key', 4).acquire();

      expect((await lock.semaphore('key', 2).inspect()).permits).to.eql({ total: 2, free: 0 });
      expect((await lock.semaphore('key', 6).inspect()).permits).to.eql({ total: 6, free: 2 });
    });

    it('tells a mutex from a semaphore with the same key, and their waiters too', async () => {
      const operator = await open('operator');
      const [mutex, semaphore] = [operator.mutex('key'), operator.semaphore('key', 1)];
      await (await open('has-permit')).semaphore('key', 1).acquire();
      expect(await mutex.inspect())
        .to.deep.include({ isHeld: false, holders: [] })
        .and.not.have.property('permits');

      await (await open('has-mutex')).mutex('key').acquire();
      void inBackground((await open('wants-mutex')).mutex('key').acquire({ timeout: LONG }));
      void inBackground((await open('wants-permit')).semaphore('key', 1).acquire({ timeout: LONG }));
      await until(async () => (await operator.inspect('key')).waiters.length === 2, 'both calls wait');

      const [ofMutex, ofSemaphore] = [await mutex.inspect(), await semaphore.inspect()];
      expect([ownersOf(ofMutex.holders)[0], ...ownersOf(ofMutex.waiters)]).to.eql(['has-mutex', 'wants-mutex']);
      expect([ownersOf(ofSemaphore.holders)[0], ...ownersOf(ofSemaphore.waiters)]).to.eql([
        'has-permit',
        'wants-permit',
      ]);
    });

    it('refuses a list of keys, and says what to call instead', async () => {
      const inspecting = create().mutex(['a', 'b'], { context: 'trace' }).inspect();

      const error = await thrownBy(inspecting, BadRequestException, 'BAD_KEY');
      expect(error.message).to.include('mutex(key).inspect()');
      expect(error.trace_id).to.equal('trace');
    });

    it('does not open a lock again that was closed', async () => {
      const lock = await open('web');
      await lock.close();

      await thrownBy(lock.mutex('key').inspect(), InvalidStateException, 'NOT_OPENED');
    });

    it('names the masters that did not answer @real-masters', async () => {
      const mutex = (await open('web')).mutex('key');
      await mutex.acquire();
      await Promise.all(masters.map((master) => master.kill()));

      const { isHeld, unanswered } = await mutex.inspect();
      expect([isHeld, unanswered.length]).to.eql([true, size]);
    });

    if (size > 1) return;
    describe('runs few commands @real-masters', () => {
      /** Counts those within scripts too. */
      async function countOnce(call: () => Promise<unknown>): Promise<number> {
        await masters[0]?.command('CONFIG', 'RESETSTAT');
        await call();
        const stats = String(await masters[0]?.command('INFO', 'commandstats'));
        const counts = [...stats.matchAll(/cmdstat_(?!config|info|ping|hello|client)\S+:calls=(\d+)/g)];
        return counts.reduce((sum, [, calls]) => sum + Number(calls), 0);
      }

      /** Takes the lowest count, because the first call may load a script, and a heartbeat can fall into any of them. */
      async function countCommands(call: () => Promise<unknown>): Promise<number> {
        return Math.min(await countOnce(call), await countOnce(call), await countOnce(call), await countOnce(call));
      }

      it('on a free or held mutex: no more than a lock and its release', async () => {
        const lock = await open('web');
        const mutex = lock.mutex('key');
        const locking = await countCommands(() => mutex.withLock(() => {}));
        expect(await existsOnNone(masters, 'app:key')).to.equal(true);
        expect(await countCommands(() => mutex.inspect())).to.be.within(1, locking);

        await mutex.acquire();
        expect(await existsOnAll(masters, 'app:key')).to.equal(true);
        expect(await countCommands(() => mutex.inspect())).to.be.within(1, locking);
        expect(await countCommands(() => lock.inspect('key'))).to.be.within(1, locking);
      });

      it('on a free name, although any of 1,000 permits could be held', async () => {
        const lock = await open('web');

        expect(await countCommands(() => lock.inspect('key'))).to.be.within(1, 30);
      });
    });
  });
}
