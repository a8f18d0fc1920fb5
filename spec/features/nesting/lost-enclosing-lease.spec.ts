import { expect } from 'chai';
import { ConflictException } from 'pip-services4-commons-node';
import { campaign, type Lease, type RedisLock } from '../../../lib';
import { gate } from '../../support/gate';
import { until } from '../../support/until';
import { addressesOf, collectWarnings, LONG, thrownBy, useLocks, useMasters } from '../../support/locks';

describe('A nested call', () => {
  const locks = useLocks();
  const masters = useMasters(3);
  const config = () => ({ connections: addressesOf(masters), options: { ttl: LONG } });
  const expectLost = (call: Promise<unknown>): Promise<unknown> => thrownBy(call, ConflictException, 'LOCK_LOST');

  /** Forces the release of the lock, and makes the holder notice. */
  async function revoke(lock: RedisLock, lease: Lease): Promise<void> {
    await lock.forceRelease(lease.keys[0] ?? '');
    await expectLost(lease.extend(LONG));
  }

  describe('under a lost lease', () => {
    it('throws LOCK_LOST from every method, and leaves the key free', async () => {
      const lock = await locks.open(config());
      const mutex = lock.mutex('key', { fencing: true });
      const within = await mutex.acquire();
      await revoke(lock, within);

      await expectLost(mutex.acquire({ within }));
      await expectLost(mutex.tryAcquire({ within }));
      await expectLost(mutex.withLock(async () => expect.fail('the callback ran'), { within }));
      await expectLost(lock.acquireLease(null, ['other', 'key'], LONG, { within }));
      await expectLost(lock.readWriteLock('key').read.acquire({ within }));
      await expectLost((await locks.open(config())).tryAcquireLease(null, 'key', LONG, { within }));
      expect((await lock.inspect('key')).isHeld).to.equal(false);
    });

    it('throws LOCK_LOST if the lease has expired unnoticed', async () => {
      const mutex = (await locks.open(config())).mutex('key');
      const within = await mutex.acquire({ autoRenew: false });
      await within.extend(500).catch(() => {});
      await until(() => !within.isValid(), 'the lease has expired');

      await expectLost(mutex.acquire({ within }));
    });

    it('throws LOCK_LOST if the lease had expired before its holder released it', async () => {
      const mutex = (await locks.open(config())).mutex('key');
      const within = await mutex.acquire({ ttl: 2_000 });
      await until(() => !within.isValid(), 'the lease has expired');
      await within.release();

      await expectLost(mutex.acquire({ within }));
    });

    it('throws LOCK_LOST for another permit of the semaphore whose permit was lost', async () => {
      const lock = await locks.open(config());
      const within = await lock.semaphore('key', 1).acquire();
      await lock.forceRelease('key redlock:place:1');
      await expectLost(within.extend(LONG));

      await expectLost(lock.semaphore('key', 1).acquire({ within }));
      expect((await lock.mutex('key').acquire({ within })).isValid()).to.equal(true);
    });

    it('ends a campaign with LOCK_LOST, because it could never lead', async () => {
      const lock = await locks.open(config());
      const within = await lock.mutex('key').acquire();
      await revoke(lock, within);

      await expectLost(campaign(lock.mutex('key', { within }), () => {}, AbortSignal.timeout(5_000)));
    });

    it('throws LOCK_LOST if the lost lease is further out', async () => {
      const lock = await locks.open(config());
      const outer = await lock.mutex('outer').acquire();
      await revoke(lock, outer);
      const inner = await lock.mutex('inner').acquire({ within: outer });

      await expectLost(lock.mutex('outer').acquire({ within: inner }));
    });

    for (const isOuterReentrant of [true, false]) {
      it(`throws LOCK_LOST on a reentrant mutex if the outer mutex is ${isOuterReentrant ? '' : 'not '}reentrant`, async () => {
        const lock = await locks.open(config());
        let hasRun = false;
        const outer = lock.mutex('key', { reentrant: isOuterReentrant }).withLock(async (lease) => {
          await revoke(lock, lease);
          await lock.mutex('key', { reentrant: true }).withLock(async () => (hasRun = true));
        });

        await expectLost(outer);
        expect(hasRun).to.equal(false);
      });
    }

    it('acquires the lock as usual once the reentrant callback that lost it has returned', async () => {
      const lock = await locks.open(config());
      const mutex = lock.mutex('key', { reentrant: true });
      const returned = gate();
      let later: Promise<unknown> = Promise.resolve();
      await expectLost(
        mutex.withLock(async (lease) => {
          later = returned.passed.then(() => mutex.withLock(async () => 'acquired'));
          await revoke(lock, lease);
        }),
      );
      returned.open();

      expect(await later).to.equal('acquired');
    });
  });

  it('warns after waiting one TTL behind another nested call, and keeps waiting', async () => {
    const warnings: string[] = [];
    const lock = await locks.open(config(), collectWarnings(warnings));
    const mutex = lock.mutex('key');
    const within = await mutex.acquire();
    const first = gate();
    const calls = [
      mutex.withLock(() => first.passed.then(() => 'first'), { within }),
      mutex.withLock(async () => 'second', { within, ttl: 100 }),
    ];
    await until(() => warnings.some((warning) => warning.includes('within')), 'the waiting call has warned');
    first.open();

    expect(await Promise.all(calls)).to.eql(['first', 'second']);
  });
});
