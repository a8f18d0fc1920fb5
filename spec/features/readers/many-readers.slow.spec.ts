import { expect } from 'chai';
import type { Lease, RedisLock } from '../../../lib';
import { ACQUIRE_MUTEX } from '../../../lib/protocol/lockKinds';
import { tokenFactory } from '../../../lib/protocol/token';
import { addressesOf, LONG, useLocks, useMasters } from '../../support/locks';
import { until } from '../../support/until';

const TTL_MS = LONG;
const SHARED = { shared: true, timeout: TTL_MS } as const;
const READER_EXPIRIES = 'redlock:waiting:redlock:waiting:redlock:waiting:prices';
const INDEX = `redlock:waiting:${READER_EXPIRIES}`;
/** Enough readers for the masters to build a reader index. */
const READERS = 50;

describe('Many readers of a key', () => {
  const masters = useMasters(3);
  const locks = useLocks();
  const connections = (): ReturnType<typeof addressesOf> => addressesOf(masters);
  const open = locks.opener({ connections });
  const read = (lock: RedisLock, ttlMs = TTL_MS): Promise<Lease> => lock.acquireLease(null, 'prices', ttlMs, SHARED);
  const fill = (lock: RedisLock): Promise<readonly Lease[]> =>
    Promise.all(Array.from({ length: READERS }, () => read(lock)));
  const holders = async (lock: RedisLock): Promise<number> => (await lock.inspect('prices')).holders.length;
  const onAll = async (...command: readonly string[]): Promise<readonly unknown[]> =>
    (await Promise.all(masters.map((master) => master.command(...(command as [string]))))).flat();
  const areIndexed = async (): Promise<boolean> =>
    (await onAll('HGET', INDEX, 'longest')).every((proof) => typeof proof === 'string' && proof !== '');

  it('get a new holder fingerprint whenever one reader replaces another', async () => {
    const lock = await open();
    const leases = await fill(lock);
    const untilCount = (readers: number): Promise<void> =>
      until(
        async () => (await onAll('ZCARD', READER_EXPIRIES)).every((count) => count === readers),
        `each master has ${readers} readers`,
      );
    const contendedReply = async (): Promise<unknown> =>
      masters[0]?.command('EVAL', ACQUIRE_MUTEX.source, 1, 'prices', tokenFactory('writer')(), TTL_MS, '');
    const fingerprint = async (): Promise<string> => String(((await contendedReply()) as readonly unknown[]).at(-1));
    await untilCount(READERS);
    const fingerprints = [await fingerprint()];
    expect(await fingerprint()).to.equal(fingerprints[0]);
    // Replace several readers, because one replacement may rebuild the index, which changes the fingerprint anyway.
    for (const leaving of leases.slice(0, 4)) {
      await leaving.release();
      await untilCount(READERS - 1);
      await read(lock);
      await untilCount(READERS);
      fingerprints.push(await fingerprint());
    }

    expect(fingerprints.map((value) => Number(value.split(' ')[0]))).to.eql(new Array<number>(5).fill(READERS));
    expect([...new Set(fingerprints)]).to.eql(fingerprints);
  });

  it('keep writers out until the last one has left, and leave nothing behind', async () => {
    const [lock, other] = [await open(), await open()];
    const leases = await fill(lock);
    expect(await areIndexed()).to.equal(true);
    expect(await holders(other)).to.equal(READERS);
    for (const [index, lease] of leases.entries()) {
      if (index % 12 === 0) expect(await other.tryAcquireLock(null, 'prices', TTL_MS)).to.equal(false);
      await lease.extend(TTL_MS);
      await lease.release();
      // Another reader acquires and releases the lock in the meantime.
      await (await read(other)).release();
    }

    expect(await other.tryAcquireLock(null, 'prices', TTL_MS)).to.equal(true);
    await other.releaseLock(null, 'prices');
    await until(async () => (await onAll('KEYS', '*prices*')).length === 0, 'the masters have deleted the key');
  });

  it('keep a writer out until the last reader expires, and no longer', async () => {
    const [lock, dying, writer] = [await open(), await open(), await open()];
    const leases = await fill(lock);
    const startMs = performance.now();
    await read(dying, 2_000);
    await Promise.all(leases.map((lease) => lease.release()));

    await writer.acquireLock(null, 'prices', TTL_MS, 20_000);
    expect(performance.now() - startMs).to.be.within(1_900, 15_000);
  });

  it('survive the data loss of one master and the loss of the index on another', async () => {
    const [lock, writer] = [await open(), await open()];
    const leases = await fill(lock);
    const [first, second] = masters;
    await second?.command('DEL', INDEX.slice('redlock:waiting:'.length));
    await first?.command('FLUSHALL');
    const hasRecovered = async (): Promise<boolean> => ((await first?.command('STRLEN', 'prices')) as number) > 0;
    await until(hasRecovered, 'the flushed master has recovered the readers');
    for (const lease of leases) await lease.extend(TTL_MS);

    expect(await holders(lock)).to.equal(READERS);
    for (const lease of leases) {
      expect(await writer.tryAcquireLock(null, 'prices', TTL_MS)).to.equal(false);
      await lease.release();
    }
    expect(await writer.tryAcquireLock(null, 'prices', TTL_MS)).to.equal(true);
  });

  it('start from scratch after an operator has deleted the key', async () => {
    const [lock, writer] = [await open(), await open()];
    await fill(lock);
    await onAll('DEL', 'prices');
    expect(await writer.tryAcquireLock(null, 'prices', TTL_MS)).to.equal(true);
    await writer.releaseLock(null, 'prices');
    const leases = await fill(writer);

    expect(await holders(writer)).to.equal(READERS);
    await Promise.all(leases.map((lease) => lease.release()));
    expect(await lock.tryAcquireLock(null, 'prices', TTL_MS)).to.equal(true);
  });
});
