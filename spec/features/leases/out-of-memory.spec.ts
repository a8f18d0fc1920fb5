import { expect } from 'chai';
import { ConflictException } from 'pip-services4-commons-node';
import { existsOnAll, thrownBy } from '../../support/locks';
import { useLocks, useMasters, valuesOn } from '../../support/locks';
import { until } from '../../support/until';

const TTL_MS = 60_000;
const LONGER_MS = 120_000;
const KEYS = ['a', 'b'];

describe('Masters that are out of memory', () => {
  const locks = useLocks();
  const masters = useMasters(3);
  const setMaxMemory = async (bytes: number): Promise<void> => {
    await Promise.all(masters.map((master) => master.command('CONFIG', 'SET', 'maxmemory', bytes)));
  };
  afterEach('remove the memory limit', () => setMaxMemory(0));

  const open = locks.opener(masters);
  /** Waits until all masters have the key, and then makes them run out of memory. */
  async function fillWith(key: string): Promise<void> {
    await until(() => existsOnAll(masters, key), 'all masters have the lock');
    await setMaxMemory(1);
  }
  /** Waits until the key's TTL on every master exceeds the original TTL. */
  const untilExtended = (key: string): Promise<void> => {
    const remainingTtls = async (): Promise<number[]> =>
      (await Promise.all(masters.map((master) => master.command('PTTL', key)))).map(Number);
    return until(async () => Math.min(...(await remainingTtls())) > TTL_MS, 'every master has the longer TTL');
  };

  it('extend a lock on several keys', async () => {
    const lease = await (await open()).acquireLease(null, KEYS, TTL_MS);
    await fillWith('b');
    await lease.extend(LONGER_MS);

    expect(lease.remaining()).to.be.above(TTL_MS);
    for (const key of KEYS) await untilExtended(key);
  });

  it('shorten a lock', async () => {
    const lease = await (await open()).acquireLease(null, 'key', LONGER_MS);
    await fillWith('key');
    await lease.extend(TTL_MS);

    const remainingTtl = async (): Promise<number> => Number(await masters[0]?.command('PTTL', 'key'));
    await until(async () => (await remainingTtl()) <= TTL_MS, 'the master has the shorter TTL');
  });

  it('let exactly one instance adopt a lock', async () => {
    const lease = await (await open()).acquireLease(null, KEYS, TTL_MS);
    await fillWith('b');
    const handedOver = lease.handOver();
    const adopted = await (await open()).adoptLease(null, handedOver);

    expect(adopted.isValid()).to.equal(true);
    await thrownBy((await open()).adoptLease(null, handedOver), ConflictException, 'LOCK_LOST');
    const hasPreviousToken = async (): Promise<boolean> => (await valuesOn(masters, 'a')).includes(handedOver.token);
    await until(async () => !(await hasPreviousToken()), 'no master has the previous token');
    expect((await adopted.release()).kind).to.equal('released');
  });

  it('release a key for one of its readers, and then for the last one', async () => {
    const { read, write } = (await open()).readWriteLock('key', { ttl: TTL_MS });
    const [first, second] = [await read.acquire(), await read.acquire()];
    const haveBoth = async (): Promise<boolean> =>
      (await valuesOn(masters, 'key')).every((value) => String(value).includes(','));
    await until(haveBoth, 'all masters have both readers');
    await setMaxMemory(1);

    expect((await first.release()).kind).to.equal('released');
    expect((await second.release()).kind).to.equal('released');
    await setMaxMemory(0);
    expect(await write.tryAcquire()).not.to.equal(null);
  });

  it('retain a released lock for the time given by keepFor', async () => {
    const lease = await (await open()).acquireLease(null, 'key', TTL_MS);
    await fillWith('key');

    expect((await lease.release({ keepFor: LONGER_MS })).kind).to.equal('kept');
    await untilExtended('key');
  });
});
