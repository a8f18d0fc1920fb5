import { expect } from 'chai';
import { ConfigException, InvalidStateException } from 'pip-services4-commons-node';
import { until } from '../../support/until';
import { addressesOf, collectWarnings, thrownBy, GENEROUS_TIMEOUTS, useLocks, useMasters } from '../../support/locks';
import { useWording } from '../../support/wording';

const expectWording = useWording(__filename);
const TTL_MS = 30_000;

describe('Semaphores and read-write locks', () => {
  const masters = useMasters(3);
  const locks = useLocks(TTL_MS);
  const create = locks.creator(masters);

  it('offer the methods of a mutex on a semaphore', async () => {
    const reports = create().semaphore('reports', 2, { ttl: TTL_MS });
    const [first, second] = [await reports.acquire(), await reports.tryAcquire()];
    expect(second).not.to.equal(null);
    expect(await reports.tryAcquire()).to.equal(null);
    await first.release();

    expect(await reports.withLock(async ({ keys }) => keys, { timeout: TTL_MS })).to.eql(['reports']);
  });

  it('offer the methods of a mutex on both sides of a read-write lock', async () => {
    const { read, write } = create().readWriteLock('prices', { ttl: TTL_MS });
    const [first, second] = [await read.acquire(), await read.tryAcquire()];
    expect(second).not.to.equal(null);
    expect(await write.tryAcquire()).to.equal(null);
    await Promise.all([first.release(), second?.release()]);

    expect(await write.withLock(async () => read.tryAcquire().then((lease) => lease === null))).to.equal(true);
  });

  it('keep their kind when they are handed over', async () => {
    const [lock, other] = [create(), create()];
    await other.open(null);
    const reports = lock.semaphore('reports', 2, { ttl: TTL_MS });
    const adopted = await other.adoptLease(null, (await reports.acquire()).handOver());
    expect(adopted.keys).to.eql(['reports']);
    const second = await reports.acquire();
    expect(await reports.tryAcquire()).to.equal(null);
    await Promise.all([adopted.release(), second.release()]);

    const prices = lock.readWriteLock('prices', { ttl: TTL_MS });
    const reader = await other.adoptLease(null, (await prices.read.acquire()).handOver());
    expect(await prices.read.tryAcquire()).not.to.equal(null);
    expect(await prices.write.tryAcquire()).to.equal(null);
    await reader.release();
  });

  it('allow a reader to re-enter, but never to upgrade to a writer', async () => {
    const { read, write } = create().readWriteLock('prices', { ttl: TTL_MS, reentrant: true });
    await read.withLock(async () => {
      await read.withLock(async () => {});
      await thrownBy(write.acquire(), InvalidStateException, 'DEADLOCK');
    });
    await write.withLock(() => read.withLock(async () => {}));
  });

  it('report the callers that wait for a permit in the status', async () => {
    const lock = create();
    const reports = lock.semaphore('reports', 1, { ttl: TTL_MS });
    const held = await reports.acquire();
    const waiting = [1, 2].map(() => reports.acquire({ timeout: TTL_MS }));
    await until(() => lock.getStatus().waiters === 2, 'both callers wait');
    expect(lock.getStatus().waits).to.eql([{ keys: ['reports'], waiters: 2 }]);
    await held.release();
    await Promise.all(waiting.map(async (lease) => (await lease).release()));
  });

  it('warn if another holder uses a different number of permits', async () => {
    const warnings: string[] = [];
    const config = { connections: addressesOf(masters), options: GENEROUS_TIMEOUTS };
    const lock = await locks.open(config, collectWarnings(warnings));
    const held = await create().semaphore('reports', 1, { ttl: TTL_MS }).acquire();
    const leases = await Promise.all([1, 2].map(() => lock.semaphore('reports', 3, { ttl: TTL_MS }).acquire()));
    expect(await lock.semaphore('reports', 3).tryAcquire()).to.equal(null);
    await Promise.all([held, ...leases].map((lease) => lease.release()));

    expectWording(warnings.find((text) => text.includes('"reports"'))).to.match(/ 3 \D+ 1\b/);
  });

  it('reject an invalid number of permits, and options that cannot be combined', async () => {
    const lock = create();
    for (const places of [undefined, 0, 1.5, 1001, '2']) {
      expect(() => lock.semaphore('reports', places as number), String(places))
        .to.throw(ConfigException)
        .with.property('code', 'BAD_OPTION');
    }
    expect(() => lock.mutex('reports', { shared: true } as object))
      .to.throw(ConfigException)
      .with.property('code', 'BAD_OPTION');
    await lock.open(null);
    const both = lock.acquireLease(null, 'reports', TTL_MS, { shared: true, places: 2 });
    await thrownBy(both, ConfigException, 'BAD_OPTION');
    const several = lock.acquireLease(null, ['reports', 'prices'], TTL_MS, { places: 2 });
    await thrownBy(several, ConfigException, 'BAD_OPTION');
  });
});
