import { inspect } from 'node:util';
import { expect } from 'chai';
import { ConfigException } from 'pip-services4-commons-node';
import { Context, oncePer, type RedisLock, singleFlight } from '../../../lib';
import { LONG, thrownBy, useLocks, useMasters } from '../../support/locks';

/** For values that only JavaScript callers can pass. */
const untyped = (value: unknown): never => value as never;

/** Calls a method with arguments that its types forbid. */
const apply = (target: object, method: string, ...args: unknown[]): Promise<unknown> =>
  Reflect.apply(Reflect.get(target, method) as () => Promise<unknown>, target, args) as Promise<unknown>;

describe('An argument that a call cannot use', () => {
  const locks = useLocks();
  const masters = useMasters(1);
  const [create, open] = [locks.creator(masters), locks.opener(masters)];
  const refusalOf = async (call: Promise<unknown>): Promise<string> =>
    (await thrownBy(call, ConfigException, 'BAD_OPTION')).message;
  const { signal } = new AbortController();
  const work = (): string => 'done';
  const FLIGHT = { get: () => null, compute: work };

  const calls: readonly (readonly [call: string, argument: string, (lock: RedisLock) => Promise<unknown>])[] = [
    ['acquire', 'a Map', (lock) => lock.mutex('key').acquire(untyped(new Map([['ttl', 5000]])))],
    ['acquire', 'a context', (lock) => lock.mutex('key').acquire(untyped(Context.fromTraceId('123')))],
    ['tryAcquireLease', 'a Promise', (lock) => lock.tryAcquireLease(null, 'key', LONG, untyped(Promise.resolve({})))],
    ['oncePer', 'a Date', (lock) => oncePer(lock.mutex('key'), LONG, work, untyped(new Date()))],
    ['oncePer', 'a signal', (lock) => oncePer(lock.mutex('key'), LONG, work, untyped(signal))],
    [
      'oncePer',
      'a trailing signal',
      (lock) => apply({ oncePer }, 'oncePer', lock.mutex('key'), LONG, work, {}, signal),
    ],
    ['withLock', 'a trailing signal', (lock) => apply(lock.mutex('key'), 'withLock', work, {}, signal)],
    ['RedisLock.withLock', 'a trailing signal', (lock) => apply(lock, 'withLock', null, 'key', LONG, {}, work, signal)],
    ['acquire', 'a trailing signal', (lock) => apply(lock.mutex('key'), 'acquire', {}, signal)],
    ['acquire', 'a trailing timeout', (lock) => apply(lock.mutex('key'), 'acquire', null, 5000)],
    ['tryAcquire', 'a trailing timeout', (lock) => apply(lock.mutex('key'), 'tryAcquire', null, 5000)],
    ['acquireLease', 'a trailing signal', (lock) => apply(lock, 'acquireLease', null, 'key', LONG, {}, signal)],
    ['tryAcquireLease', 'a trailing timeout', (lock) => apply(lock, 'tryAcquireLease', null, 'key', LONG, {}, 5000)],
    ['tryAcquireLock', 'a timeout', (lock) => apply(lock, 'tryAcquireLock', null, 'key', LONG, 5000)],
    ['mutex', 'a trailing signal', async (lock) => apply(lock, 'mutex', 'key', {}, signal)],
    ['semaphore', 'a trailing signal', async (lock) => apply(lock, 'semaphore', 'key', 2, {}, signal)],
    ['readWriteLock', 'a trailing signal', async (lock) => apply(lock, 'readWriteLock', 'key', {}, signal)],
    ['flight', 'a trailing signal', (lock) => apply({ flight: singleFlight(lock) }, 'flight', 'key', FLIGHT, signal)],
    ['release', 'a number', async (lock) => (await lock.mutex('key').acquire()).release(untyped(5000))],
  ];
  for (const [name, argument, call] of calls) {
    it(`is refused, and leaves no lock, if ${name}() gets ${argument}`, async () => {
      const lock = await open();

      expect(await refusalOf(call(lock))).to.include(`${name}()`);
      expect(await lock.list()).to.eql([]);
    });
  }

  for (const argument of [5000, signal, { timeout: 5000 }, { connectTimeout: 5000 }, { signal }]) {
    it(`is refused by open, which does not connect: ${inspect(argument, { depth: 0 })}`, async () => {
      const lock = create();

      expect(await refusalOf(lock.open(untyped(argument)))).to.include('connect_timeout');
      expect(await refusalOf(apply(lock, 'open', null, argument))).to.include('connect_timeout');
      expect(lock.isOpen()).to.equal(false);
    });
  }

  const limitNames = ['timeout', 'drian', 'grace_period_seconds', 'gracefulShutdownTimeout', 'maxWaitMillis'];
  for (const argument of [5000, signal, { drainMs: '5000' }, ...limitNames.map((name) => ({ [name]: 5000 }))]) {
    it(`is refused by close, which closes but frees no lock: ${inspect(argument, { depth: 0 })}`, async () => {
      const lock = await open();
      await lock.mutex('key').acquire();

      expect(await refusalOf(lock.close(untyped(argument)))).to.include('{ drain }');
      expect(lock.isOpen()).to.equal(false);
      expect(await (await open()).mutex('key').tryAcquire()).to.equal(null);
    });
  }

  describe('is not suspected', () => {
    it('in a null after the last argument', async () => {
      expect(await apply(await open(), 'tryAcquireLock', null, 'key', LONG, null)).to.equal(true);
    });

    it('in an instance of a class with ordinary fields, even if none of them is set', async () => {
      class Settings {
        declare ttl?: number;
      }
      const lock = await open();
      const short = await lock.mutex('a').acquire(Object.assign(new Settings(), { ttl: LONG / 2 }));

      expect(short.remaining()).to.be.within(1, LONG / 2);
      expect(await lock.mutex('b').withLock(work, new Settings())).to.equal('done');
    });

    it('in a signal in place of the options of a single attempt', async () => {
      expect(await (await open()).mutex('key').tryAcquire(untyped(signal))).not.to.equal(null);
    });

    it('in the context of a call that opens the lock', async () => {
      expect(
        await create()
          .mutex('key', { context: untyped({ timeout: 5000 }) })
          .withLock(work),
      ).to.equal('done');
    });

    for (const context of [{ callbackWaitsForEmptyEventLoop: true }, { brand: 'outdoor', sessionTimeout: 900 }]) {
      it(`in a context whose names only resemble a time limit: ${Object.keys(context).join(', ')}`, async () => {
        const lock = create();
        await lock.open(untyped(context));
        expect(lock.isOpen()).to.equal(true);
        await lock.close(untyped(context));
        expect(lock.isOpen()).to.equal(false);
      });
    }

    it('in what a listener or a callback passes to release', async () => {
      const mutex = (await open()).mutex('key');

      for (const args of [[0], [17, 0, [17]]])
        expect(await apply(await mutex.acquire(), 'release', ...args)).to.include({ kind: 'released' });
    });

    for (const context of [{}, 0, 143, { trace_id: '1', timeout: 5000 }, { signal: 'SIGTERM' }, { signal: null }]) {
      it(`in an exit code or an unusual context of close: ${inspect(context)}`, async () => {
        const lock = await open();
        await lock.close(untyped(context));

        expect(lock.isOpen()).to.equal(false);
      });
    }
  });
});
