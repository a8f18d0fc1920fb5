import { expect } from 'chai';
import { BadRequestException, ConfigException, ConflictException } from 'pip-services4-commons-node';
import type { FencedLease, Locker, LockerOptions } from '../../../lib';
import { until } from '../../support/until';
import { DEFAULT_TTL_MS, existsOnNone, LONG, thrownBy, useLocks, useMasters } from '../../support/locks';

describe('A mutex', () => {
  const locks = useLocks(DEFAULT_TTL_MS);
  const masters = useMasters(3);
  const create = locks.creator(masters);

  it('has one holder at a time, across several instances', async () => {
    const counters = [create(), create(), create()].map((lock) => lock.mutex('key', { timeout: LONG }));
    let [holders, maxHolders, done] = [0, 0, 0];
    const count = async (): Promise<void> => {
      maxHolders = Math.max(maxHolders, (holders += 1));
      await new Promise((resolve) => setImmediate(resolve));
      holders -= 1;
      done += 1;
    };
    await Promise.all([...counters, ...counters, ...counters].map((counter) => counter.withLock(count)));

    expect({ maxHolders, done }).to.deep.equal({ maxHolders: 1, done: 9 });
  });

  it('excludes tryAcquireLock, and is excluded by it', async () => {
    const lock = create();
    const lease = await lock.mutex('key').acquire();

    expect(await lock.tryAcquireLock(null, 'key', LONG)).to.equal(false);
    await lease.release();
    expect(await lock.tryAcquireLock(null, 'key', LONG)).to.equal(true);
    expect(await lock.mutex('key').tryAcquire()).to.equal(null);
  });

  it('holds several keys together', async () => {
    const lock = create();
    const keys = ['b', 'a'];
    const both = lock.mutex(keys);
    keys.push('c');
    const lease = await both.acquire();

    expect(lease.keys).to.deep.equal(['b', 'a']);
    expect(await lock.mutex('a').tryAcquire()).to.equal(null);
  });

  it('takes its TTL from the call, else from its own options, else from the instance', async () => {
    const lock = create({ ttl: 20_000 });
    const remaining = async (locker: Locker, options?: LockerOptions): Promise<number> => {
      await using lease = await locker.acquire(options);
      return lease.remaining();
    };

    expect(await remaining(lock.mutex('key'))).to.be.within(10_000, 20_000);
    expect(await remaining(lock.mutex('key', { ttl: 40_000 }))).to.be.within(20_000, 40_000);
    expect(await remaining(lock.mutex('key', { ttl: 40_000 }), { ttl: LONG })).to.be.within(40_000, LONG);
    expect(await remaining(lock.mutex('key', { ttl: 40_000 }), { ttl: null })).to.be.within(20_000, 40_000);
  });

  it('shows the correct call if withLock gets the options before the callback', async () => {
    const mutex = create().mutex('key') as unknown as {
      withLock(options: object, callback: () => void): Promise<void>;
    };
    const swapped = mutex.withLock({ timeout: 0 }, () => {});
    const { message } = await thrownBy(swapped, ConfigException, 'BAD_OPTION');

    expect(message).to.include('withLock(work, options)');
  });

  it('uses its options as the defaults of each call', async () => {
    const lock = create();
    await lock.mutex('key').acquire();
    const impatient = lock.mutex('key', { timeout: 0, context: 'trace' });

    const thrown = await thrownBy(impatient.acquire(), ConflictException, 'LOCK_TIMEOUT');
    expect(thrown.trace_id).to.equal('trace');
    const overridden = await thrownBy(
      impatient.withLock(async () => {}, { context: 'call' }),
      ConflictException,
      'LOCK_TIMEOUT',
    );
    expect(overridden.trace_id).to.equal('call');
    expect(await impatient.tryAcquire()).to.equal(null);
    const reason = new Error('application error');
    const cancelled = lock.mutex('key', { signal: AbortSignal.abort(reason) });
    expect(await cancelled.acquire().catch((error: unknown) => error)).to.equal(reason);
  });

  it('releases the lock when the callback throws', async () => {
    const error = new Error('application error');
    const call = create()
      .mutex('key')
      .withLock(async () => Promise.reject(error));

    expect(await call.catch((thrown: unknown) => thrown)).to.equal(error);
    await until(() => existsOnNone(masters, 'key'), 'the key is free');
  });

  it('returns fencing tokens, and types them according to the options', async () => {
    const lock = create();
    const fenced = lock.mutex('key', { fencing: true });
    const tokens: number[] = [
      await fenced.withLock(async ({ fencingToken }) => fencingToken),
      await lock.mutex('key').withLock(async ({ fencingToken }) => fencingToken, { fencing: true }),
    ];
    const lease: FencedLease = await fenced.acquire({ timeout: 5 });
    tokens.push(lease.fencingToken);
    await lease.release();
    const plain = await fenced.acquire({ fencing: false });
    // @ts-expect-error this call did not request a fencing token
    const none: number = plain.fencingToken;
    await plain.release();
    const options: LockerOptions = {};
    const maybeFenced = await lock.mutex('key', options).tryAcquire();
    // @ts-expect-error the compiler cannot tell whether a fencing token was requested
    const unknown: number | undefined = maybeFenced?.fencingToken;

    expect(tokens).to.deep.equal([...tokens].sort((left, right) => left - right));
    expect(new Set(tokens).size).to.equal(3);
    expect([none, unknown]).to.deep.equal([null, null]);
  });

  it('rejects bad arguments when it is created, and in each call', async () => {
    const lock = create();
    const asPromise = (use: () => unknown): Promise<unknown> => Promise.resolve().then(use);
    const misspelled = { tll: 5 } as LockerOptions;
    const key = lock.mutex('key');

    await thrownBy(
      asPromise(() => lock.mutex('')),
      BadRequestException,
      'BAD_KEY',
    );
    await thrownBy(
      asPromise(() => lock.mutex(17 as never)),
      BadRequestException,
      'BAD_KEY',
    );
    await thrownBy(
      asPromise(() => lock.mutex('key', { ttl: 1 })),
      BadRequestException,
      'BAD_TTL',
    );
    await thrownBy(
      asPromise(() => lock.mutex('key', 5_000 as never)),
      ConfigException,
      'BAD_OPTION',
    );
    const thrown = await thrownBy(
      asPromise(() => lock.mutex('key', misspelled)),
      ConfigException,
      'BAD_OPTION',
    );
    expect(thrown.message).to.include('tll').and.include('ttl');
    await thrownBy(key.acquire(misspelled), ConfigException, 'BAD_OPTION');
    await thrownBy(key.acquire({ timeout: -1 }), BadRequestException, 'BAD_TIMEOUT');
    // @ts-expect-error tryAcquire has no timeout
    await thrownBy(key.tryAcquire({ timeout: 5 }), ConfigException, 'BAD_OPTION');
    const noCallback = await thrownBy(key.withLock({} as never), ConfigException, 'BAD_OPTION');
    expect(noCallback.message).to.include('withLock(work, options)');
    expect(lock.isOpen()).to.equal(false);
  });
});
