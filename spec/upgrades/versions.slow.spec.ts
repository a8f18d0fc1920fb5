import { expect } from 'chai';
import type { RedisLock } from '../../lib';
import { addressesOf, existsOnAll, GENEROUS_TIMEOUTS, LONG, useLocks, useMasters } from '../support/locks';
import { untilReady } from '../support/readiness';
import { PATIENT_MS, until } from '../support/until';
import { lastRelease } from './releasedVersions';

describe('Processes of this version and of the last release', function () {
  this.timeout(300_000);

  const locks = useLocks();
  const masters = useMasters(4);
  const three = () => masters.slice(0, 3);
  const releasedLocks: RedisLock[] = [];
  afterEach(async () => {
    await Promise.all(releasedLocks.splice(0).map((lock) => lock.close(null)));
  });

  const config = (keyPrefix: string, members = three()) => {
    return { connections: addressesOf(members), options: { ...GENEROUS_TIMEOUTS, key_prefix: keyPrefix } };
  };
  const openReleased = async (keyPrefix = ''): Promise<RedisLock> => {
    const lock = new (lastRelease().RedisLock)();
    releasedLocks.push(lock);
    lock.configure(config(keyPrefix));
    await lock.open(null);
    await untilReady(lock);
    return lock;
  };
  const open = async (keyPrefix = ''): Promise<RedisLock> => {
    const lock = await locks.open(config(keyPrefix));
    await untilReady(lock);
    return lock;
  };

  for (const keyPrefix of ['', 'app:']) {
    it(`exclude each other immediately, with the prefix '${keyPrefix}'`, async () => {
      const [old, current] = [await openReleased(keyPrefix), await open(keyPrefix)];
      for (const [holder, other] of [
        [old, current],
        [current, old],
      ] as const) {
        await holder.acquireLock(null, 'key', LONG);
        expect(await other.tryAcquireLock(null, 'key', LONG)).to.equal(false);
        await holder.releaseLock(null, 'key');
      }
    });
  }

  it('notify each other of releases', async () => {
    const [old, current] = [await openReleased(), await open()];
    for (const [holder, other] of [
      [old, current],
      [current, old],
    ] as const) {
      await holder.acquireLock(null, 'key', LONG);
      const waiting = other.acquireLock(null, 'key', LONG, LONG);
      await until(
        async () => (await holder.inspect('key')).waiters.length === 1,
        'the other process is waiting',
        PATIENT_MS,
      );
      await holder.releaseLock(null, 'key');
      await waiting;
      await other.releaseLock(null, 'key');
    }
  });

  it('keep their locks while the masters lose their data in turn, and can hand a lease over', async () => {
    const [old, current] = [await openReleased(), await open()];
    const lease = await old.acquireLease(null, 'key', LONG);
    await current.acquireLock(null, 'another', LONG);
    for (const master of three()) {
      await until(
        async () => (await existsOnAll(three(), 'key')) && existsOnAll(three(), 'another'),
        'all masters have both locks',
      );
      await master.restartEmpty();
      await until(
        async () => (await master.command('EXISTS', 'key', 'another')) === 2,
        'the master has the locks again',
      );
      await Promise.all([untilReady(old), untilReady(current)]);
      expect(await current.tryAcquireLock(null, 'key', LONG)).to.equal(false);
      expect(await old.tryAcquireLock(null, 'another', LONG)).to.equal(false);
    }
    const adopted = await current.adoptLease(null, lease.handOver());
    expect((await adopted.release()).kind).to.equal('released');
  });

  it('keep a held lock while a dead master is replaced', async () => {
    const old = await openReleased();
    const lease = await old.acquireLease(null, 'key', LONG);
    await until(() => existsOnAll(three(), 'key'), 'all masters have the lock');
    await masters[2]?.kill();
    const next = await locks.open(
      config(
        '',
        [0, 1, 3].flatMap((index) => masters[index] ?? []),
      ),
    );

    expect(await next.tryAcquireLock(null, 'key', LONG)).to.equal(false);
    expect(await next.tryAcquireLock(null, 'another', LONG)).to.equal(true);
    expect(await old.tryAcquireLock(null, 'another', LONG)).to.equal(false);
    expect((await lease.release()).kind).to.equal('released');
    expect(await next.tryAcquireLock(null, 'key', LONG)).to.equal(true);
  });
});
