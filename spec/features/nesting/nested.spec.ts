import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { expect } from 'chai';
import { ConflictException, InvalidStateException } from 'pip-services4-commons-node';
import type { Lease } from '../../../lib';
import { until } from '../../support/until';
import {
  addressesOf,
  DEFAULT_TTL_MS,
  existsOnNone,
  LONG,
  thrownBy,
  GENEROUS_TIMEOUTS,
  useLocks,
  useMasters,
} from '../../support/locks';

setFlagsFromString('--expose-gc');
const collectGarbage = runInNewContext('gc') as () => void;

describe('A mutex call inside withLock', () => {
  const locks = useLocks(DEFAULT_TTL_MS);
  const masters = useMasters(3);
  const create = locks.creator(masters);
  const expectDeadlock = (call: Promise<unknown>) => thrownBy(call, InvalidStateException, 'DEADLOCK');
  const callback = async (): Promise<number> => 42;

  it('throws DEADLOCK at once if it would wait for itself', async () => {
    const lock = create();
    const key = lock.mutex('key');
    await key.withLock(async () => {
      const thrown = await expectDeadlock(key.acquire());
      expect(thrown.details.getAsString('key')).to.equal('key');
      await expectDeadlock(lock.mutex('key').withLock(callback));
      await expectDeadlock(lock.mutex(['other', 'key']).acquire());
      await lock.mutex('other').withLock(() => expectDeadlock(key.acquire()));
      expect(await key.tryAcquire()).to.equal(null);
    });

    expect(await key.withLock(callback)).to.equal(42);
  });

  it('throws DEADLOCK through another instance with the same masters and prefix too', async () => {
    const [reversed, prefixed] = [create(), create({ key_prefix: 'other:' })];
    reversed.configure({ connections: [...addressesOf(masters)].reverse(), options: GENEROUS_TIMEOUTS });
    const single = locks.create({
      connections: addressesOf(masters.slice(0, 1)),
      options: { ...GENEROUS_TIMEOUTS, key_prefix: 'x' },
    });
    await create()
      .mutex('key')
      .withLock(async () => {
        await expectDeadlock(reversed.mutex('key').acquire());
        expect(await prefixed.mutex('key').withLock(callback)).to.equal(42);
        expect(await single.mutex('key').withLock(callback)).to.equal(42);
      });
  });

  it('acquires as usual if the enclosing lock was already released or lost', async () => {
    const key = create().mutex('key', { timeout: LONG });
    const released = await key.withLock(async (lease) => {
      await lease.release();
      return key.withLock(callback);
    });
    const lost = key.withLock(
      async ({ signal }) => {
        await new Promise((resolve) => signal.addEventListener('abort', resolve));
        return key.withLock(callback);
      },
      { ttl: 60, autoRenew: false },
    );

    expect(released).to.equal(42);
    expect(await thrownBy(lost, ConflictException, 'LOCK_LOST')).to.have.property('result', 42);
  });

  it('acquires as usual if it runs after the enclosing withLock has returned', async () => {
    const key = create().mutex('key');
    const { promise: released, resolve: proceed } = Promise.withResolvers<void>();
    const { later } = await key.withLock(async () => ({ later: released.then(() => key.withLock(callback)) }));
    proceed();

    expect(await later).to.equal(42);
  });

  for (const reentrant of [false, true])
    it(`does not leak released leases if each callback starts the next, with reentrant: ${reentrant}`, async () => {
      const lock = create();
      const leases: WeakRef<Lease>[] = [];
      const areCollected = async (): Promise<boolean> => {
        await new Promise((resolve) => setImmediate(resolve));
        collectGarbage();
        return leases.every((lease) => lease.deref() === undefined);
      };
      const start = async (remaining: number): Promise<void> => {
        if (remaining === 0) return until(areCollected, 'the leases are garbage-collected');
        const { next } = await lock.mutex('key', { reentrant }).withLock(async (lease) => {
          leases.push(new WeakRef(lease));
          return { next: new Promise((resolve) => setImmediate(resolve)).then(() => start(remaining - 1)) };
        });
        return next;
      };
      await start(5);
    });

  describe('with reentrant: true', () => {
    it('re-enters the lock, which stays with the enclosing call', async () => {
      const lock = create();
      const key = lock.mutex(['a', 'b'], { reentrant: true, fencing: true });
      const singleKey = create().mutex('a', { reentrant: true });
      const result = await key.withLock(async (outer) => {
        const leases: Lease[] = [await key.acquire(), await singleKey.acquire()];
        leases.push((await key.tryAcquire()) ?? expect.fail('the call did not re-enter the lock'));
        for (const lease of leases) {
          expect(lease.isValid()).to.equal(true);
          expect(lease.fencingToken).to.equal(outer.fencingToken);
          expect((await lease.release()).kind).to.equal('handed-over');
          expect([lease.isValid(), lease.remaining(), lease.signal.aborted]).to.deep.equal([false, 0, false]);
          await thrownBy(lease.extend(LONG), InvalidStateException, 'NOT_HELD');
        }
        expect(await singleKey.withLock(() => key.withLock(() => singleKey.withLock(callback)))).to.equal(42);
        expect(outer.isValid()).to.equal(true);
        expect(await lock.tryAcquireLock(null, 'a', LONG)).to.equal(false);
        return 42;
      });

      expect(result).to.equal(42);
      await until(() => existsOnNone(masters, 'a'), 'the lock was released');
    });

    it('re-enters through other locks', async () => {
      const lock = create();
      const key = lock.mutex('key', { reentrant: true });
      const through = key.withLock(() =>
        lock.mutex('other').withLock(() => lock.semaphore('places', 2).withLock(() => key.withLock(callback))),
      );

      expect(await through).to.equal(42);
    });

    it('throws DEADLOCK if the enclosing lease lacks a key or a fencing token', async () => {
      const lock = create();
      await lock.mutex('a').withLock(async () => {
        await expectDeadlock(lock.mutex(['a', 'b'], { reentrant: true }).acquire());
        await expectDeadlock(lock.mutex('a', { reentrant: true, fencing: true }).acquire());
      });
    });

    it('waits for the callbacks of other nested calls', async () => {
      const key = create().mutex('key', { reentrant: true });
      let [running, maxRunning] = [0, 0];
      const count = async (): Promise<void> => {
        maxRunning = Math.max(maxRunning, (running += 1));
        await key.withLock(() => new Promise((resolve) => setImmediate(resolve)));
        running -= 1;
      };
      await key.withLock(() => Promise.all([1, 2, 3].map(() => key.withLock(count))));

      expect(maxRunning).to.equal(1);
    });

    it('loses the lock when the enclosing callback returns, before anyone else can get it', async () => {
      const key = create().mutex('key', { reentrant: true });
      const { inner } = await key.withLock(async (outer) => {
        const { promise: started, resolve: begin } = Promise.withResolvers<void>();
        const lost = key.withLock(({ signal }) => {
          begin();
          return new Promise((resolve) => signal.addEventListener('abort', () => resolve(outer.isValid())));
        });
        const thrown = thrownBy(lost, ConflictException, 'LOCK_LOST');
        await started;
        return { inner: thrown };
      });

      expect(await inner).to.have.property('result', true);
    });
  });
});
