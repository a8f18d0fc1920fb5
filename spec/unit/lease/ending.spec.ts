/** Leases on an in-memory master, with fake timers, so that a test can outwait several TTLs. */
import { expect } from 'chai';
import * as fc from 'fast-check';
import { type SinonFakeTimers, useFakeTimers } from 'sinon';
import { isLockError, type Lease, RedisLock, resetMemoryLocks } from '../../../lib';
import { TIMERS } from '../../support/fakeTimers';

const TTL_MS = 3_000;
const OPTIONS = { logger: { warn: (): void => {} } };

/** Calls a method without type checks, as plain JavaScript would. */
const call = (target: object, method: string, args: readonly unknown[]): Promise<unknown> =>
  Reflect.apply(Reflect.get(target, method) as () => Promise<unknown>, target, args) as Promise<unknown>;

describe('A lease on an in-memory master', () => {
  let clock: SinonFakeTimers;
  beforeEach(() => void (clock = useFakeTimers({ now: Date.now(), toFake: [...TIMERS, 'Date', 'performance'] })));
  afterEach(() => {
    clock.restore();
    resetMemoryLocks();
  });

  /** Advances the clock until the promise settles. */
  async function settle<T>(promise: Promise<T>): Promise<T> {
    const state = { isSettled: false };
    const done = (): void => void (state.isSettled = true);
    void promise.then(done, done);
    while (!state.isSettled) await clock.tickAsync(10);
    return promise;
  }

  async function withLease(test: (lease: Lease, lock: RedisLock, isFree: () => Promise<boolean>) => Promise<void>) {
    const [lock, other] = [new RedisLock('memory://ending', OPTIONS), new RedisLock('memory://ending', OPTIONS)];
    const isFree = async (): Promise<boolean> => (await settle(other.mutex('key').tryAcquire())) !== null;
    try {
      await test(await settle(lock.mutex('key').acquire({ ttl: TTL_MS, autoRenew: true })), lock, isFree);
    } finally {
      await settle(Promise.all([lock.close(), other.close()]));
      resetMemoryLocks();
    }
  }

  // A valid duration stays below the TTL, so that only a renewal could keep the key locked for longer.
  const value = fc.oneof(
    fc.integer({ min: -100, max: 100 }),
    fc.constantFrom(0, -0.5, 9, 10.5, NaN, Infinity, -Infinity, 2 ** 31, 5n, '50', 'SIGTERM', true, null, undefined),
    fc.constantFrom<unknown>(Symbol('x'), [], {}, Object.create(null), new Error('x'), () => {}),
  );
  const name = fc.constantFrom('keepFor', 'keepFor', 'keepfor', 'drain', 'drain', 'Drain', 'timeout');
  const options = fc.array(fc.tuple(name, value), { minLength: 1, maxLength: 2 }).map(Object.fromEntries);
  const endings: Readonly<Record<string, (lease: Lease, lock: RedisLock, args: unknown[]) => Promise<unknown>>> = {
    release: (lease, _, args) => call(lease, 'release', args),
    close: (_, lock, args) => call(lock, 'close', args),
    handOver: async (lease, _, args) => call(lease, 'handOver', args),
  };

  it('is still locked after several TTLs if nothing ends it', () =>
    withLease(async (_lease, _lock, isFree) => {
      await clock.tickAsync(2 * TTL_MS);
      expect(await isFree()).to.equal(false);
    }));

  for (const [method, end] of Object.entries(endings)) {
    it(`is no longer renewed after ${method}, whatever the arguments are`, () =>
      fc.assert(
        fc.property(fc.array(fc.oneof(value, options, options), { maxLength: 3 }), (args) =>
          withLease(async (lease, lock, isFree) => {
            lease.signal.throwIfAborted();
            await settle(end(lease, lock, args)).catch((error: unknown) => {
              expect(isLockError(error) && error.code).to.be.oneOf(['BAD_OPTION', 'BAD_TTL', 'BAD_TIMEOUT']);
            });
            expect(lease.isValid()).to.equal(false);
            await clock.tickAsync(2 * TTL_MS);
            expect(await isFree()).to.equal(true);
          }),
        ),
        { seed: 20261229, numRuns: method === 'handOver' ? 5 : 60 },
      ));
  }

  for (const keepFor of [0, -300, -0.5]) {
    it(`is released without an error if keepFor is ${keepFor}`, () =>
      withLease(async (lease, lock, isFree) => {
        const nested = await settle(lock.mutex('key').acquire({ within: lease }));
        expect((await nested.release({ keepFor })).kind).to.equal('handed-over');
        expect((await settle(lease.release({ keepFor }))).kind).to.equal('released');
        expect(await isFree()).to.equal(true);
      }));
  }

  for (const wrong of [{ keepFor: 500 }, { keepFor: NaN }, { keepfor: 500 }]) {
    it(`ends if it is nested and rejects the options ${JSON.stringify(wrong)}`, () =>
      withLease(async (lease, lock) => {
        const nested = await settle(lock.mutex('key').acquire({ within: lease }));
        expect(await call(nested, 'release', [wrong]).catch(isLockError)).to.equal(true);
        expect([nested.isValid(), lease.isValid()]).to.deep.equal([false, true]);
      }));
  }

  for (const bound of [[], [null], ['123', null]]) {
    it(`is told to stop by close as a signal handler that is bound to ${JSON.stringify(bound)}`, () =>
      withLease(async (lease, lock) => {
        await settle(call(lock, 'close', [...bound, 'SIGTERM', 15]));
        expect(lease.signal.reason).to.include({ code: 'CLOSED' });
      }));
  }

  it('is kept with keepFor by a holder that close has told to stop', () =>
    withLease(async (lease, lock, isFree) => {
      lease.signal.addEventListener('abort', () => void lease.release({ keepFor: 3 * TTL_MS }));
      await settle(lock.close());
      expect((await lease.release()).kind).to.equal('kept');

      await clock.tickAsync(2 * TTL_MS);
      expect(await isFree()).to.equal(false);
    }));

  it('does not fail a release with keepFor after close', () =>
    withLease(async (lease, lock) => {
      await settle(lock.close());
      expect((await lease.release({ keepFor: TTL_MS })).kind).to.equal('unconfirmed');
    }));

  for (const args of [[{ drain: 1_000 }, 'SIGTERM', 15], [{ drain: 1_000, force: true }]]) {
    it(`gets the drain time of close in ${JSON.stringify(args)}`, () =>
      withLease(async (lease, lock) => {
        const closed = call(lock, 'close', args).catch(isLockError);
        await clock.tickAsync(900);
        expect(lease.signal.aborted).to.equal(false);
        expect(await settle(closed)).to.equal(args.length === 1 ? true : undefined);
        expect(lease.signal.aborted).to.equal(true);
      }));
  }

  it('reports whole durations, which are accepted as a TTL and as a timeout', () =>
    withLease(async (lease, lock) => {
      // The allowance for clock drift is 1% of the TTL, so this one leaves a fraction.
      await settle(lease.extend(2_950));
      const nested = await settle(lock.mutex('key').acquire({ within: lease }));
      const { remaining, heldMs } = lease.toJSON();
      expect([lease.remaining(), nested.remaining(), remaining, heldMs].every(Number.isInteger)).to.equal(true);
      expect(remaining).to.equal(lease.remaining());
      await settle(lock.mutex('other').acquire({ timeout: lease.remaining() }));
      await settle(lease.extend(lease.remaining()));
    }));
});
