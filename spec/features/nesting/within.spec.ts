import { expect } from 'chai';
import { ConfigException, ConflictException, InvalidStateException } from 'pip-services4-commons-node';
import type { Lease } from '../../../lib';
import { until } from '../../support/until';
import { addressesOf, collectWarnings, LONG, thrownBy, useLocks, useMasters } from '../../support/locks';

describe('A call within a lease', () => {
  const locks = useLocks();
  const masters = useMasters(3);
  const open = locks.opener(masters, { ttl: LONG });
  const callback = async (): Promise<number> => 42;

  it('re-enters the lock through every method', async () => {
    const lock = await open();
    const key = lock.mutex('key');
    const result = await key.withLock(async (within) => {
      const leases = [
        await key.acquire({ within }),
        await key.tryAcquire({ within }),
        await lock.acquireLease(null, 'key', LONG, { within }),
        await lock.tryAcquireLease(null, 'key', LONG, { within }),
      ];
      expect(leases.map((lease) => lease?.isValid())).to.eql([true, true, true, true]);
      expect(await lock.withLock(null, 'key', LONG, { within }, callback)).to.equal(42);
      return key.withLock(callback, { within });
    });

    expect(result).to.equal(42);
  });

  it('re-enters an adopted lease, and a lease of another instance with the same prefix', async () => {
    const [lock, other] = [await open(), await open()];
    const within = await lock.adoptLease(null, (await other.mutex('key').acquire()).handOver());

    expect(await other.mutex('key').withLock(callback, { within })).to.equal(42);
    const elsewhere = await open({ key_prefix: 'other:' });
    const own = await elsewhere.mutex('key').acquire({ within });
    expect((await own.release()).kind).to.equal('released');
  });

  it('re-enters keys that several enclosing leases hold between them', async () => {
    const lock = await open();
    const [a, b, both] = [lock.mutex('a'), lock.mutex('b'), lock.mutex(['b', 'a'])];
    await a.withLock((first) =>
      b.withLock(
        async (second) => {
          expect(await a.withLock(callback, { within: second })).to.equal(42);
          const inner = await both.acquire({ within: second });
          expect(inner.isValid()).to.equal(true);
          await second.release();
          expect([inner.isValid(), inner.signal.aborted, first.isValid()]).to.eql([false, true, true]);
        },
        { within: first },
      ),
    );
  });

  it('acquires keys that the enclosing lease does not hold, and its own semaphore permit', async () => {
    const lock = await open();
    const result = await lock.mutex('a').withLock((within) => lock.mutex('b').withLock(callback, { within }));
    const reports = lock.semaphore('a', 2);
    const within = await reports.acquire();
    const second = await reports.acquire({ within });

    expect(result).to.equal(42);
    expect(await reports.tryAcquire({ within })).to.equal(null);
    expect((await second.release()).kind).to.equal('released');
  });

  it('rejects a value that is not a lease, and acquires as usual within a released lease', async () => {
    const lock = await open();
    await thrownBy(lock.mutex('key').acquire({ within: {} as Lease }), ConfigException, 'BAD_OPTION');
    const within = await lock.mutex('key').acquire();
    await within.release();

    expect((await (await lock.mutex('key').acquire({ within })).release()).kind).to.equal('released');
  });

  it('extends the enclosing lease, but never shortens it', async () => {
    const key = (await open()).mutex('key');
    const outer = await key.acquire({ ttl: 20_000 });
    const inner = await key.acquire({ within: outer });
    await inner.extend(10_000);
    expect(outer.remaining()).to.be.greaterThan(12_000);
    await inner.extend(LONG);

    expect(outer.remaining()).to.be.greaterThan(40_000);
    expect(inner.remaining()).to.be.greaterThan(40_000);
  });

  it('cannot hand over or retain the enclosing lock', async () => {
    const key = (await open()).mutex('key');
    const outer = await key.acquire();
    const inner = await key.acquire({ within: outer });
    expect(() => inner.handOver())
      .to.throw(InvalidStateException)
      .with.property('code', 'NOT_HELD');
    await thrownBy(inner.release({ keepFor: LONG }), InvalidStateException, 'NOT_HELD');
    expect((await inner.release()).kind).to.equal('handed-over');

    expect(outer.isValid()).to.equal(true);
  });

  it('is aborted when the lock is lost, and throws its own LOCK_LOST', async () => {
    const lock = await open();
    const key = lock.mutex('key');
    const ended = ({ signal }: Lease): Promise<void> =>
      new Promise((resolve) => signal.addEventListener('abort', () => resolve()));
    let inner: Promise<unknown> = Promise.resolve();
    const outer = key.withLock(async (lease) => {
      inner = key
        .withLock((held) => ended(held).then(() => 'inner'), { within: lease })
        .catch((error: unknown) => error);
      await ended(lease);
      return 'outer';
    });
    await until(() => lock.getStatus().held === 1, 'the lock is held');
    await Promise.all(masters.map((master) => master.command('DEL', 'key')));
    const waiting = key.acquire({ timeout: LONG });

    expect(await thrownBy(outer, ConflictException, 'LOCK_LOST')).to.have.property('result', 'outer');
    expect(await inner).to.include({ code: 'LOCK_LOST', result: 'inner' });
    await (await waiting).release();
  });

  it('is aborted however the enclosing lease ends', async () => {
    const lock = await open();
    const ends: ((lease: Lease) => unknown)[] = [
      (lease) => lease.release(),
      (lease) => lease.release({ keepFor: 10 }),
      (lease) => lease.handOver(),
      () => lock.close(null),
    ];
    const codes: unknown[] = [];
    for (const [index, end] of ends.entries()) {
      const outer = await lock.mutex(`key/${index}`).acquire();
      const inner = await lock.mutex(`key/${index}`).acquire({ within: outer });
      inner.signal.addEventListener('abort', () => codes.push((inner.signal.reason as { code: string }).code));
      await end(outer);
    }

    expect(codes).to.eql(['LOCK_LOST', 'LOCK_LOST', 'LOCK_LOST', 'CLOSED']);
  });

  it('re-enters the lock while close is draining the enclosing call', async () => {
    for (const options of [{}, { reentrant: true }]) {
      const lock = await open();
      const key = lock.mutex('key', options);
      const { promise: closing, resolve: begin } = Promise.withResolvers<void>();
      const result = key.withLock(async (lease) => {
        await closing;
        return key.withLock(callback, 'reentrant' in options ? {} : { within: lease });
      });
      await until(() => lock.getStatus().held === 1, 'the lock is held');
      const closed = lock.close(null, { drain: LONG });
      begin();

      expect(await result).to.equal(42);
      await closed;
    }
  });

  describe('runs its callback', () => {
    /** Starts a callback that runs until `end` is called. */
    const startLong = async (begin: (callback: () => Promise<void>) => Promise<void>) => {
      const { promise: started, resolve: onStart } = Promise.withResolvers<void>();
      const { promise: ended, resolve: end } = Promise.withResolvers<void>();
      const done = begin(() => {
        onStart();
        return ended;
      });
      await started;
      return { done, end };
    };

    it('after other nested callbacks on the same key', async () => {
      const lock = await open();
      const [a, b] = [await lock.mutex('a').acquire(), await lock.mutex('b').acquire()];
      const order: string[] = [];
      const within = await lock.mutex('c').acquire({ within: a });
      const long = await startLong((inside) => lock.mutex('a').withLock(inside, { within }));
      const next = lock.mutex('a').withLock(async () => void order.push('next'), { within: a });
      await lock.mutex('b').withLock(async () => void order.push('b'), { within: b });
      order.push('end');
      long.end();
      await Promise.all([long.done, next]);

      expect(order).to.eql(['b', 'end', 'next']);
    });

    it('only if its timeout has not passed and its signal has not aborted by then', async () => {
      const key = (await open()).mutex('key');
      const within = await key.acquire();
      const long = await startLong((inside) => key.withLock(inside, { within }));
      const stop = new AbortController();
      const stopped = key.withLock(callback, { within, signal: stop.signal });
      stop.abort(new RangeError('enough'));

      expect(await stopped.catch((error: unknown) => error)).to.be.instanceOf(RangeError);
      await thrownBy(key.withLock(callback, { within, timeout: 10 }), ConflictException, 'LOCK_TIMEOUT');
      const last = key.withLock(callback, { within });
      long.end();
      await long.done;
      expect(await last).to.equal(42);
    });

    it('at once if a nested callback passes on the outer lease instead of its own', async () => {
      const key = (await open()).mutex('key');
      const result = await key.withLock((within) => key.withLock(() => key.withLock(callback, { within }), { within }));

      expect(result).to.equal(42);
    });

    it('concurrently with other readers', async () => {
      const { read } = (await open()).readWriteLock('key');
      const within = await read.acquire();
      const long = await startLong((inside) => read.withLock(inside, { within }));

      expect(await read.withLock(callback, { within })).to.equal(42);
      long.end();
      await long.done;
    });
  });
});

describe('A call from inside withLock without `within`', () => {
  const locks = useLocks();
  const masters = useMasters(3);
  const callback = async (): Promise<number> => 42;

  it('waits like any other caller if the enclosing callback does not await it', async () => {
    const lock = locks.create({ connections: addressesOf(masters) });
    const key = lock.mutex('key');
    let hasRun = false;
    const { later } = await key.withLock(async () => {
      const waiting = key.withLock(callback);
      void waiting.then(() => (hasRun = true));
      await until(() => lock.getStatus().waiters === 1, 'the call is waiting');
      expect(hasRun).to.equal(false);
      return { later: waiting };
    });

    expect(await later).to.equal(42);
  });

  it('can take a read lock inside a read lock', async () => {
    const { read } = locks.create({ connections: addressesOf(masters) }).readWriteLock('key');

    expect(await read.withLock(() => read.withLock(callback))).to.equal(42);
  });

  it('names the call site of the enclosing withLock, in the error and in the warning', async () => {
    const warnings: string[] = [];
    const config = { connections: addressesOf(masters), options: { retries: -1 } };
    const lock = await locks.open(config, collectWarnings(warnings));
    const key = lock.mutex('key', { ttl: LONG });
    const nest = async (): Promise<void> => {
      await key.withLock(() => Promise.all([key.acquire()]));
    };
    const thrown = thrownBy(nest(), InvalidStateException, 'DEADLOCK');
    const stop = new AbortController();
    const wait = async (): Promise<void> => {
      await lock.withLock(null, 'other', LONG, () => lock.acquireLock(null, 'other', LONG, null, stop.signal));
    };
    const waits = wait();
    await until(() => warnings.length > 0, 'there is a warning');
    stop.abort(new RangeError('enough'));

    expect((await thrown).message).to.match(/withLock\(\) .*within\.spec\.ts:\d+:\d+\)? .*"key"/);
    expect(warnings.join()).to.match(/withLock\(\) at .*within\.spec\.ts:\d+/);
    expect(await waits.catch((error: unknown) => error)).to.be.instanceOf(RangeError);
  });
});
