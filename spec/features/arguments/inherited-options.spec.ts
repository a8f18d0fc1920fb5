import { expect } from 'chai';
import { ConfigException } from 'pip-services4-commons-node';
import type { Lease, Locker, RedisLock } from '../../../lib';
import { addressesOf, LONG, thrownBy, useLocks, useMasters } from '../../support/locks';
import { rejectionOf } from '../../support/waiting';

const withGetter = (name: string, get: () => unknown): object =>
  Object.defineProperty({}, name, { get, enumerable: true });

/** The ways in which an object can have a getter. */
const SHAPES: Readonly<Record<string, typeof withGetter>> = {
  'a plain object': withGetter,
  'a class without fields': (name, get) => Object.create(withGetter(name, get)) as object,
  'a class with a field': (name, get) =>
    Object.assign(Object.create(withGetter(name, get)) as object, { maxHold: LONG }),
};

describe('An option of a call', () => {
  const locks = useLocks();
  const masters = useMasters(1);
  let lock: RedisLock;
  beforeEach(async () => {
    lock = await locks.open({ connections: addressesOf(masters) });
  });
  const work = (lease: Lease): Lease => lease;

  const calls: Readonly<Record<string, (options: object) => Promise<Lease | null>>> = {
    mutex: (options) => lock.mutex('key', options).acquire(),
    readWriteLock: (options) => lock.readWriteLock('key', options).write.acquire(),
    acquire: (options) => lock.mutex('key', { fencing: false }).acquire(options),
    tryAcquire: (options) => lock.mutex('key').tryAcquire(options),
    withLock: (options) => lock.mutex('key').withLock(work, options),
    acquireLease: (options) => lock.acquireLease(null, 'key', LONG, options),
    tryAcquireLease: (options) => lock.tryAcquireLease(null, 'key', LONG, options),
    'RedisLock.withLock': (options) => lock.withLock(null, 'key', LONG, options, work),
    "a semaphore's withLock": (options) => lock.semaphore('key', 2, options).withLock(work),
    "a semaphore's tryAcquire": (options) => lock.semaphore('key', 2, options).tryAcquire(),
    "a semaphore's acquire": (options) => lock.semaphore('key', 2, options).acquire(),
    "a semaphore's acquire with options": (options) => lock.semaphore('key', 2, options).acquire({}),
  };
  const lockers: Readonly<Record<string, (options: object) => Locker>> = {
    mutex: (options) => lock.mutex('key', options),
    readWriteLock: (options) => lock.readWriteLock('key', options).read,
    semaphore: (options) => lock.semaphore('key', 2, options),
  };

  for (const [shape, create] of Object.entries(SHAPES)) {
    describe(`that is a getter of ${shape}`, () => {
      for (const [title, call] of Object.entries(calls)) {
        it(`is applied by ${title}`, async () => {
          expect((await call(create('fencing', () => true)))?.fencingToken).to.be.a('number');
        });
      }

      for (const [title, lockerOf] of Object.entries(lockers)) {
        it(`is read at each call of a ${title} if it is the signal`, async () => {
          let signal = AbortSignal.abort('at the start');
          const locker = lockerOf(create('signal', () => signal));
          signal = new AbortController().signal;
          expect(await locker.withLock(() => 'done', { timeout: LONG })).to.equal('done');
          signal = AbortSignal.abort('later');

          expect(await rejectionOf(locker.acquire())).to.equal('later');
        });
      }

      it('is read only once by a mutex if it is the ttl', async () => {
        let ttl = LONG / 2;
        const mutex = lock.mutex(
          'key',
          create('ttl', () => ttl),
        );
        ttl = LONG;

        expect((await mutex.acquire()).remaining()).to.be.at.most(LONG / 2);
      });
    });
  }

  it('is copied by a mutex if it is a signal in a field, because the caller may reuse the object', async () => {
    for (const options of [{}, Object.create({}) as object]) {
      const mutex = lock.mutex('key', Object.assign(options, { signal: new AbortController().signal }));
      Object.assign(options, { signal: AbortSignal.abort() });

      expect(await mutex.withLock(() => 'done')).to.equal('done');
    }
  });

  it('is refused if it is an unknown field of an instance', async () => {
    const options: object = Object.assign(Object.create({}) as object, { tll: LONG });
    const { message } = await thrownBy(lock.mutex('key').acquire(options), ConfigException, 'BAD_OPTION');

    expect(message).to.include('no option tll');
  });
});
