import { expect } from 'chai';
import { ConflictException } from 'pip-services4-commons-node';
import type { RedisLock } from '../../../lib';
import { thrownBy, GENEROUS_TIMEOUTS, useLocks } from '../../support/locks';
import { LOCK_USES } from '../../support/lockUses';
import { RedisCluster } from '../../support/cluster/RedisCluster';
import { until } from '../../support/until';
import { waitUntilReady, seededBy } from './setup';

const TTL_MS = 60_000;

describe('Two instances that are configured with different nodes of one cluster', () => {
  const locks = useLocks();
  let cluster: RedisCluster;
  let firstLock: RedisLock;
  let secondLock: RedisLock;
  before('start a cluster', async () => {
    cluster = await RedisCluster.start();
  });
  beforeEach('open the locks', async () => {
    const [a = expect.fail(), b = expect.fail(), c = expect.fail()] = cluster.nodes;
    const options = { ...GENEROUS_TIMEOUTS, key_prefix: 'app:' };
    firstLock = await locks.open({ connection: seededBy(a), options });
    secondLock = await locks.open({ connection: seededBy(c, b), options });
    await waitUntilReady(firstLock, secondLock);
  });
  after('stop the cluster', () => cluster.stop());

  it('have three masters, named after their voting slots', () => {
    for (const lock of [firstLock, secondLock]) {
      const { masters, quorum } = lock.getStatus();
      expect(masters.map(({ address }) => address)).to.deep.equal(['slot 5399', 'slot 10845', 'slot 16305']);
      expect(quorum).to.equal(2);
    }
  });

  it('exclude each other, and store the lock in each voting slot', async () => {
    expect(await firstLock.tryAcquireLock(null, 'a', TTL_MS)).to.equal(true);
    expect(await secondLock.tryAcquireLock(null, 'a', TTL_MS)).to.equal(false);
    const keys = ['{redlock:258}app:a', '{redlock:45}app:a', '{redlock:238}app:a'];
    for (const [index, key] of keys.entries()) {
      await until(async () => (await cluster.nodes[index]?.command('EXISTS', key)) === 1, `${key} exists`);
    }
    await firstLock.releaseLock(null, 'a');
    expect(await secondLock.tryAcquireLock(null, 'a', TTL_MS)).to.equal(true);
  });

  it('hold several keys together, even keys that contain braces', async () => {
    const lease = await firstLock.mutex(['{x}1', '{y}2', 'z}{', '{}']).acquire();
    expect(await secondLock.mutex('{y}2').tryAcquire()).to.equal(null);
    expect(await secondLock.mutex(['free', '{}']).tryAcquire()).to.equal(null);
    await lease.release();
    expect(await secondLock.mutex(['{y}2', 'z}{']).tryAcquire()).not.to.equal(null);
  });

  it('share a semaphore', async () => {
    const first = await firstLock.semaphore('s', 2).tryAcquire();
    expect(first).not.to.equal(null);
    expect(await secondLock.semaphore('s', 2).tryAcquire()).not.to.equal(null);
    expect(await secondLock.semaphore('s', 2).tryAcquire()).to.equal(null);
    await first?.release();
    expect(await secondLock.semaphore('s', 2).tryAcquire()).not.to.equal(null);
  });

  it('number the permits of a semaphore, and inspect it apart from a mutex with its key', async () => {
    await LOCK_USES.permitsAndInspection(firstLock, secondLock);
  });

  it('share a read lock, and hold a write lock exclusively', async () => {
    const readers = [
      await firstLock.readWriteLock('rw').read.acquire(),
      await secondLock.readWriteLock('rw').read.acquire(),
    ];
    expect(await firstLock.readWriteLock('rw').write.tryAcquire()).to.equal(null);
    for (const reader of readers) await reader.release();
    expect(await secondLock.readWriteLock('rw').write.tryAcquire()).not.to.equal(null);
    expect(await firstLock.readWriteLock('rw').read.tryAcquire()).to.equal(null);
  });

  it('get increasing fencing tokens', async () => {
    const fencingTokens: bigint[] = [];
    for (const lock of [firstLock, secondLock, firstLock, secondLock]) {
      const lease = await lock.mutex('f', { fencing: true }).acquire();
      fencingTokens.push(BigInt(lease.fencingToken ?? expect.fail('the lease has no fencing token')));
      await lease.release();
    }
    for (const [index, token] of fencingTokens.entries())
      expect(token > (fencingTokens[index - 1] ?? -1n)).to.equal(true);
  });

  it('extend a lease', async () => {
    const lease = await firstLock.mutex('e', { ttl: TTL_MS }).acquire();
    await lease.extend(10 * TTL_MS);
    const [holder] = (await secondLock.inspect('e')).holders;
    expect(holder?.remainingMs).to.be.above(TTL_MS);
  });

  it('list, inspect and force-release a lock by its key without the hash tag', async () => {
    await firstLock.acquireLock(null, 'l/1', TTL_MS);
    await firstLock.acquireLock(null, '{l}/2', TTL_MS);
    const keys = (await secondLock.list({ pattern: '*l*/*' })).map(({ key }) => key);
    expect(keys).to.have.members(['l/1', '{l}/2']);

    const info = await secondLock.inspect('{l}/2');
    expect(info).to.include({ key: '{l}/2', isHeld: true });
    expect(info.holders.map(({ masters }) => masters)).to.deep.equal([['slot 5399', 'slot 10845', 'slot 16305']]);
    expect(JSON.stringify(info)).not.to.include('redlock:');
    expect(await secondLock.forceRelease('{l}/2')).to.have.length(1);
    expect(await secondLock.tryAcquireLock(null, '{l}/2', TTL_MS)).to.equal(true);
  });

  it('report the key without its hash tag in LOCK_TIMEOUT', async () => {
    await firstLock.acquireLock(null, 'taken', TTL_MS);
    const refused = secondLock.acquireLock(null, 'taken', TTL_MS, 50);
    const { message } = await thrownBy(refused, ConflictException, 'LOCK_TIMEOUT');
    expect(message).to.include('taken').and.not.to.include('{redlock');
  });

  it('report the full Redis name of a key that holds something other than a lock', async () => {
    const tags = ['{redlock:258}', '{redlock:45}', '{redlock:238}'];
    for (const [index, tag] of tags.entries()) await cluster.nodes[index]?.command('HSET', `${tag}app:data`, 'a', 1);
    const error: unknown = await firstLock.tryAcquireLock(null, 'data', TTL_MS).catch((thrown: unknown) => thrown);
    expect(String(error)).to.match(/"\{redlock:\d+\}app:data" .*\bhash/);
  });
});
