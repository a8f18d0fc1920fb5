import { expect } from 'chai';
import { Redis } from 'ioredis';
import type { ApplicationException } from 'pip-services4-commons-node';
import Redlock, { ExecutionError, type Lock as UpstreamLock } from 'redlock';
import { Descriptor, RedisLock, References } from '../../../lib';
import type { Master } from '../../support/Master';
import { startMasters } from '../../support/masters';
import { TcpProxy } from '../../support/TcpProxy';
import { LONG, until } from '../../support/until';

const TTL_MS = LONG;
const FOREIGN_TOKEN = 'the token of another';
/** Long enough to read the masters between two attempts on a busy machine. */
const RETRY_DELAY_MS = 2500;

describe('An acquire, in redlock and in this library', () => {
  let masters: readonly Master[];
  let proxies: readonly TcpProxy[];
  let clients: Redis[];
  let locks: RedisLock[];

  const master = (index: number): Master => masters[index] as Master;
  const proxy = (index: number): TcpProxy => proxies[index] as TcpProxy;
  const has = async (index: number, key = 'key'): Promise<boolean> =>
    (await master(index).command('EXISTS', key)) === 1;
  const allIndexes = [0, 1, 2] as const;

  /** Creates the original Redlock with plain clients. */
  async function redlockOn(indexes: readonly number[], settings = {}): Promise<Redlock> {
    const used = indexes.map((index) => new Redis({ host: '127.0.0.1', port: proxy(index).port }));
    clients.push(...used);
    await Promise.all(used.map((client) => client.ping()));
    return new Redlock(used, { retryCount: 0, retryDelay: RETRY_DELAY_MS, retryJitter: 0, ...settings });
  }

  async function lockOn(indexes: readonly number[], options = {}, onRefused = (): void => {}): Promise<RedisLock> {
    const counters = { incrementOne: (name: string) => name === 'redlock.refused' && onRefused(), stats: () => {} };
    const lock = new RedisLock();
    locks.push(lock);
    lock.configure({
      connections: indexes.map((index) => ({ host: '127.0.0.1', port: proxy(index).port })),
      options: { node_timeout: 5000, retry_timeout: RETRY_DELAY_MS, retry_jitter: 0, ...options },
    });
    lock.setReferences(References.fromTuples(new Descriptor('test', 'counters', 'own', 'default', '1.0'), counters));
    await lock.open(null);
    return lock;
  }

  const take = (indexes: readonly number[], key = 'key'): Promise<unknown[]> =>
    Promise.all(indexes.map((index) => master(index).command('SET', key, FOREIGN_TOKEN)));

  before(async () => {
    masters = await startMasters(3);
  });
  beforeEach(async () => {
    clients = [];
    locks = [];
    await Promise.all(masters.map((server) => server.command('FLUSHALL')));
    proxies = await Promise.all(masters.map(({ host, port }) => TcpProxy.start(port, host)));
  });
  afterEach(async () => {
    for (const tcpProxy of proxies) tcpProxy.pass();
    await Promise.all(locks.map((lock) => lock.close(null)));
    for (const client of clients) client.disconnect();
    await Promise.all(proxies.map((tcpProxy) => tcpProxy.close()));
  });
  after(async () => {
    await Promise.all(masters.map((server) => server.stop()));
  });

  describe('when the first attempt fails', () => {
    beforeEach(() => take([1, 2]));

    it('redlock keeps the keys of the failed attempt, which block its second attempt', async () => {
      const redlock = await redlockOn(allIndexes, { retryCount: 1 });
      let against = 0;
      redlock.on('error', () => (against += 1));
      const acquiring = redlock.acquire(['key'], TTL_MS).catch((thrown: unknown) => thrown);
      await until(async () => against === 2 && (await has(0)), 'the first round has failed');
      // Free one of the two contended masters. Together with the master that granted the lock, it would form a quorum.
      await master(1).command('DEL', 'key');

      const error = await acquiring;
      expect(error).to.be.instanceOf(ExecutionError);
      const [, second] = await Promise.all((error as ExecutionError).attempts);
      expect(second?.votesFor.size).to.equal(1);
      expect([...(second?.votesAgainst.keys() ?? [])]).to.include(clients[0]);
    });

    it('this library releases its keys, and its second attempt succeeds', async () => {
      let refused = 0;
      const lock = await lockOn(allIndexes, { retries: 1, notify: false }, () => void (refused += 1));
      const acquiring = lock.acquireLock(null, 'key', TTL_MS);
      await until(() => refused === 1, 'the first round has failed');
      await until(async () => !(await has(0)), 'the first master has released the lock');
      expect(refused, 'the number of rounds so far').to.equal(1);
      await master(1).command('DEL', 'key');

      await acquiring;
      expect(lock.getStatus().held).to.equal(1);
    });
  });

  describe('when the second attempt succeeds after the TTL of the first', () => {
    const ttlMs = 0.8 * RETRY_DELAY_MS;

    it('redlock returns a lock with an expiration in the past', async () => {
      await take([1, 2]);
      const redlock = await redlockOn([1], { retryCount: 1 });
      redlock.on('error', () => void master(1).command('DEL', 'key'));
      const held = await redlock.acquire(['key'], ttlMs);

      expect(held.expiration).to.be.below(Date.now());
      expect(await has(1), 'the key exists nevertheless').to.equal(true);
    });

    it('this library returns a valid lock', async () => {
      await take([1]);
      // The deletion sends no notification, so the waiter succeeds on its retry.
      const lock = await lockOn([1], { retries: 1, notify: false }, () => void master(1).command('DEL', 'key'));
      await lock.acquireLock(null, 'key', ttlMs);

      expect(lock.getStatus().held).to.equal(1);
      expect(await has(1)).to.equal(true);
    });
  });

  describe('when the masters reply after the TTL', () => {
    const ttlMs = 100;
    const slow = (): void => {
      for (const tcpProxy of proxies) tcpProxy.delay(2 * ttlMs);
    };

    it('redlock returns a lock that has expired on every master', async () => {
      const redlock = await redlockOn(allIndexes);
      slow();
      const held = await redlock.acquire(['key'], ttlMs);

      expect(held.expiration).to.be.below(Date.now());
      expect(await has(0)).to.equal(false);
    });

    it('this library throws NO_QUORUM', async () => {
      const lock = await lockOn(allIndexes);
      slow();
      const error: unknown = await lock.tryAcquireLock(null, 'key', ttlMs).catch((thrown: unknown) => thrown);

      expect((error as ApplicationException).code).to.equal('NO_QUORUM');
      expect(
        (error as ApplicationException).details.getAsString('masters').match(/: late \(/g),
      ).to.have.length.at.least(2);
      expect(lock.getStatus().held).to.equal(0);
    });
  });

  /**
   * The master's scripts are flushed between the acquire and the release of another lock, so the master has the release
   * script but not the acquire script. A master that has neither would receive both again in order, which is harmless.
   */
  describe('when a slow master has lost the acquire script, and the attempt fails meanwhile', () => {
    beforeEach(() => take([1, 2]));

    it('redlock sends the acquire again after the release, which leaves an orphaned lock', async () => {
      const redlock = await redlockOn(allIndexes);
      const neighbour = await redlockOn([0]);
      const held: UpstreamLock = await neighbour.acquire(['another key'], TTL_MS);
      await master(0).command('SCRIPT', 'FLUSH');
      await held.release();

      proxy(0).hold('down');
      const error: unknown = await redlock.acquire(['key'], TTL_MS).catch((thrown: unknown) => thrown);
      expect(error).to.be.instanceOf(ExecutionError);
      expect(await has(0), 'not yet').to.equal(false);
      proxy(0).release();

      await until(() => has(0), 'the orphaned lock exists');
      expect(await master(0).command('PTTL', 'key')).to.be.above(TTL_MS / 2);
    });

    it('this library does not send the acquire again', async () => {
      const lock = await lockOn(allIndexes);
      const neighbour = await lockOn([0]);
      await neighbour.acquireLock(null, 'another key', TTL_MS);
      await master(0).command('SCRIPT', 'FLUSH');
      await neighbour.releaseLock(null, 'another key');

      proxy(0).hold('down');
      expect(await lock.tryAcquireLock(null, 'key', TTL_MS)).to.equal(false);
      proxy(0).release();
      // Replies arrive in order, and this attempt needs the slow master, so everything sent before it has run.
      await take([1], 'decided by the slow master');
      expect(await lock.tryAcquireLock(null, 'decided by the slow master', TTL_MS)).to.equal(true);

      expect(await has(0)).to.equal(false);
    });

    it('this library resends an acquire while its attempt is still in progress', async () => {
      const lock = await lockOn(allIndexes);
      await master(0).command('SCRIPT', 'FLUSH');
      await take([1], 'decided by the flushed master');

      expect(await lock.tryAcquireLock(null, 'decided by the flushed master', TTL_MS)).to.equal(true);
      expect(await has(0, 'decided by the flushed master')).to.equal(true);
    });
  });
});
