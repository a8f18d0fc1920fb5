import { expect } from 'chai';
import { ConflictException } from 'pip-services4-commons-node';
import type { Lease, RedisLock } from '../../../lib';
import { TIMERS, useFakeTimerScope, type Replaced } from '../../support/fakeTimers';
import { until } from '../../support/until';
import { addressesOf, thrownBy, useLocks, useMasters } from '../../support/locks';

const TTL = 10_000;
const DAY = 86_400_000;

/** What Vitest fakes by default. */
const VITEST_DEFAULT: Replaced = { toFake: [...TIMERS, 'Date', 'performance'], now: Date.now() };

/** The sets of fakes that work with real masters. */
const SOCKET_SAFE_FAKES: readonly (readonly [what: string, replaced: Replaced])[] = [
  ['the timers, Date and performance', VITEST_DEFAULT],
  ['setTimeout and Date', { toFake: ['setTimeout', 'clearTimeout', 'Date'] }],
  ['the timers and Date', { toFake: [...TIMERS, 'Date'], now: Date.now() }],
];
/** Faking everything only works with memory://, because Node's sockets depend on the remaining functions. */
const ALL_FAKES: typeof SOCKET_SAFE_FAKES = [
  ...SOCKET_SAFE_FAKES,
  ['everything', { now: Date.now() }],
  ['everything, from 1970 on', {}],
];

let serverCount = 0;

describe('A lock in a test that uses fake timers', () => {
  const withFakeTimers = useFakeTimerScope();
  const locks = useLocks();
  const masters = useMasters(3);

  const callback = (lock: RedisLock): Promise<string> => lock.mutex('key').withLock(async () => 'done');

  const targets = [
    ['memory://', ALL_FAKES, () => locks.create({ connections: [`memory://replaced-${(serverCount += 1)}`] })],
    ['masters', SOCKET_SAFE_FAKES, () => locks.create({ connections: addressesOf(masters) })],
  ] as const;

  for (const [target, sets, create] of targets) {
    describe(`on ${target}`, () => {
      for (const [what, replaced] of sets) {
        it(`works, closes and reopens while faking ${what}`, async () => {
          const [before, lock] = [create(), create()];
          await before.open(null);
          await withFakeTimers(replaced, async () => {
            await lock.open(null);
            for (const instance of [before, lock, lock]) {
              await instance.open(null);
              expect(await callback(instance)).to.equal('done');
              await instance.close(null);
            }
          });

          await lock.open(null);
          expect(await callback(lock)).to.equal('done');
        });
      }

      for (const [what, forMs] of [
        ['', 0],
        [', even if the fake clock was far ahead', DAY],
      ] as const) {
        it(`renews and expires leases after the real timers are restored${what}`, async () => {
          const lock = create();
          await lock.open(null);
          await withFakeTimers(VITEST_DEFAULT, async (clock) => {
            if (forMs > 0) await clock.tickAsync(forMs);
            expect(await callback(lock)).to.equal('done');
            await lock.acquireLock(null, 'left', 1500);
          });

          const renewed = await lock.acquireLease(null, 'renewed', 6000, { autoRenew: true });
          const ended = await lock.acquireLease(null, 'ended', 1500);
          const { signal } = ended;
          await Promise.all([
            until(() => renewed.remaining() < 4800, 'part of the TTL has passed'),
            until(() => signal.aborted, 'the signal of the expired lease is aborted'),
            lock.acquireLock(null, 'ended', TTL, 60_000),
            lock.acquireLock(null, 'left', TTL, 60_000),
          ]);
          await until(() => renewed.remaining() > 5400, 'the lease is renewed');
        });
      }
    });
  }

  it('works with memory:// and browser-style timers, as under jsdom', async () => {
    const { setTimeout: start, setImmediate: startSoon } = globalThis;
    try {
      Object.assign(globalThis, { setTimeout: (...args: Parameters<typeof start>) => Number(start(...args)) });
      Reflect.deleteProperty(globalThis, 'setImmediate');
      const lock = locks.create({ connections: [`memory://replaced-${(serverCount += 1)}`] });
      expect(await callback(lock)).to.equal('done');
      await lock.acquireLock(null, 'key', TTL);
      await thrownBy(lock.acquireLock(null, 'key', TTL, 10), ConflictException, 'LOCK_TIMEOUT');
      await lock.close(null);
    } finally {
      Object.assign(globalThis, { setTimeout: start, setImmediate: startSoon });
    }
  });

  for (const [what, replaced] of ALL_FAKES) {
    it(`follows the fake clock with memory:// while faking ${what}`, async () => {
      const lock = locks.create({ connections: [`memory://replaced-${(serverCount += 1)}`] });
      await withFakeTimers(replaced, async (clock) => {
        await lock.open(null);
        const ended: Lease = await lock.acquireLease(null, 'key', TTL);
        await clock.tickAsync(TTL - 1);
        expect(await lock.tryAcquireLock(null, 'key', TTL)).to.equal(false);
        await clock.tickAsync(1);
        expect(await lock.tryAcquireLock(null, 'key', TTL)).to.equal(true);
        await thrownBy(ended.extend(TTL), ConflictException, 'LOCK_LOST');

        const timedOut = thrownBy(lock.acquireLock(null, 'key', TTL, TTL / 2), ConflictException, 'LOCK_TIMEOUT');
        await clock.tickAsync(TTL / 2 + 1);
        await timedOut;
        const next = lock.acquireLease(null, 'key', TTL, { timeout: 10 * TTL, autoRenew: true });
        await clock.tickAsync(TTL);
        const renewed = await next;
        await clock.tickAsync(10 * TTL);
        expect(renewed.isValid()).to.equal(true);
        await lock.close(null);
      });
    });
  }
});
