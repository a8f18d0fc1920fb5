import { expect } from 'chai';
import { Redis } from 'ioredis';
import { ConflictException, ConnectionException } from 'pip-services4-commons-node';
import Redlock, { ExecutionError } from 'redlock';
import type { RedisLock } from '../../../lib';
import type { Master } from '../../support/Master';
import { startMasters } from '../../support/masters';
import { until } from '../../support/until';
import {
  addressesOf,
  LONG,
  setForeignLock,
  existsOnAll,
  existsOnNone,
  thrownBy,
  GENEROUS_TIMEOUTS,
  useLocks,
  valuesOn,
} from '../../support/locks';

for (const size of [1, 3]) {
  describe(`A lock that shares ${size} masters with other lock libraries`, () => {
    const locks = useLocks();
    let masters: readonly Master[] = [];
    let clients: Redis[] = [];
    let redlock: Redlock;
    let lock: RedisLock;

    const onEach = (...command: (string | number)[]): Promise<readonly unknown[]> =>
      Promise.all(masters.map((master) => master.command(...command)));
    const oncePerMaster = (value: unknown): unknown[] => masters.map(() => value);

    before(async () => {
      masters = await startMasters(size);
      clients = masters.map(({ host, port }) => new Redis({ host, port }));
      redlock = new Redlock(clients, { retryCount: 0 });
      // redlock emits an error for every vote against it, which would be thrown without a listener.
      redlock.on('error', () => {});
    });
    beforeEach(async () => {
      await onEach('FLUSHALL');
      lock = await locks.open({
        connections: addressesOf(masters),
        options: { retry_timeout: 10, ...GENEROUS_TIMEOUTS },
      });
    });
    after(async () => {
      for (const client of clients) client.disconnect();
      await Promise.all(masters.map((master) => master.stop()));
    });

    it('excludes SET NX PX of other clients, and is excluded by it', async () => {
      await lock.acquireLock('123', 'ours', LONG);
      await until(() => existsOnAll(masters, 'ours'), 'every master has the lock');
      expect(await Promise.all(masters.map((master) => setForeignLock(master, 'ours')))).to.deep.equal(
        oncePerMaster(null),
      );

      expect(await Promise.all(masters.map((master) => setForeignLock(master, 'theirs')))).to.deep.equal(
        oncePerMaster('OK'),
      );
      expect(await lock.tryAcquireLock('123', 'theirs', LONG)).to.equal(false);
      await thrownBy(lock.acquireLock('123', 'theirs', LONG, 30), ConflictException, 'LOCK_TIMEOUT');
    });

    it('is free for SET NX PX after its release, and can be acquired after theirs', async () => {
      await lock.acquireLock('123', 'key', LONG);
      await lock.releaseLock('123', 'key');
      await until(() => existsOnNone(masters, 'key'), 'no master has the lock');
      expect(await Promise.all(masters.map((master) => setForeignLock(master, 'key')))).to.deep.equal(
        oncePerMaster('OK'),
      );
      await onEach('DEL', 'key');

      expect(await lock.tryAcquireLock('123', 'key', LONG)).to.equal(true);
    });

    it("does not delete another client's lock when it is released after its TTL", async () => {
      await lock.acquireLock('123', 'key', 50, LONG);
      for (const master of masters)
        await until(async () => (await setForeignLock(master, 'key')) === 'OK', 'the other client has the lock');
      await lock.releaseLock('123', 'key');
      expect(await lock.tryAcquireLock('123', 'key', LONG)).to.equal(false);
      await lock.releaseLock('123', 'key');

      expect(await valuesOn(masters, 'key')).to.deep.equal(oncePerMaster('theirs'));
    });

    it('is blocked by a key without an expiry', async () => {
      await onEach('SET', 'key', 'theirs');
      const thrown = await thrownBy(lock.acquireLock('123', 'key', LONG, 0), ConflictException, 'LOCK_TIMEOUT');

      expect(thrown.details.getAsString('key')).to.equal('key');
      expect(await onEach('PTTL', 'key')).to.deep.equal(oncePerMaster(-1));
    });

    it('excludes redlock, and is excluded by it', async () => {
      await lock.acquireLock('123', 'ours', LONG);
      const outcome: unknown = await redlock.acquire(['ours'], LONG).catch((error: unknown) => error);
      expect(outcome).to.be.instanceOf(ExecutionError);
      expect(await lock.tryAcquireLock('123', 'ours', LONG)).to.equal(false);

      const theirs = await redlock.acquire(['theirs'], LONG);
      // redlock resolves as soon as it has a quorum, so our attempt could otherwise reach the last master first.
      await until(() => existsOnAll(masters, 'theirs'), 'every master has the lock');
      expect(await lock.tryAcquireLock('123', 'theirs', LONG)).to.equal(false);
      await lock.releaseLock('123', 'theirs');
      expect(await valuesOn(masters, 'theirs')).to.deep.equal(oncePerMaster(theirs.value));
      await theirs.release();
      await lock.acquireLock('123', 'theirs', LONG, LONG);
    });

    it('is free for redlock after its release, and does not delete the lock of redlock', async () => {
      await lock.acquireLock('123', 'key', LONG);
      await lock.releaseLock('123', 'key');
      await until(() => existsOnNone(masters, 'key'), 'no master has the lock');
      const theirs = await redlock.acquire(['key'], LONG);
      await lock.releaseLock('123', 'key');

      await until(
        async () => (await valuesOn(masters, 'key')).every((value) => value === theirs.value),
        "every master has redlock's token",
      );
      await theirs.release();
    });

    it('waits for redlock, and redlock waits for it', async () => {
      const patient = new Redlock(clients, { retryCount: 200, retryDelay: 10 });
      patient.on('error', () => {});
      const theirs = await patient.acquire(['key'], LONG);
      const waiting = lock.acquireLock('123', 'key', LONG, LONG);
      await theirs.release();
      await waiting;
      const next = patient.acquire(['key'], LONG);
      await lock.releaseLock('123', 'key');

      await (await next).release();
    });

    // The mutex of redis-semaphore sends SET mutex:<key> <identifier> PX <ttl> NX.
    it('excludes the mutex of redis-semaphore with the prefix mutex:, and is excluded by it', async () => {
      const options = { key_prefix: 'mutex:', ...GENEROUS_TIMEOUTS };
      const prefixed = await locks.open({ connections: addressesOf(masters), options });
      await prefixed.acquireLock('123', 'ours', LONG);
      await until(() => existsOnAll(masters, 'mutex:ours'), 'every master has the lock');
      const taken = await Promise.all(masters.map((master) => setForeignLock(master, 'mutex:ours')));
      expect(taken).to.deep.equal(oncePerMaster(null));

      await Promise.all(masters.map((master) => setForeignLock(master, 'mutex:theirs')));
      expect(await prefixed.tryAcquireLock('123', 'theirs', LONG)).to.equal(false);
      await prefixed.releaseLock('123', 'theirs');
      expect(await valuesOn(masters, 'mutex:theirs')).to.deep.equal(oncePerMaster('theirs'));
    });

    it('reports a key that holds other data, and does not change it', async () => {
      await onEach('HSET', 'key', 'field', 'value');
      const thrown = await thrownBy(lock.tryAcquireLock('123', 'key', LONG), ConnectionException, 'NO_QUORUM');
      // The call fails as soon as a quorum is impossible, so the slowest master may not be named.
      const named = masters.filter(({ port }) =>
        thrown.details.getAsString('masters').includes(`${port}: foreign-key`),
      );
      expect(named.length, thrown.message).to.be.at.least(masters.length / 2);
      expect(thrown.message).to.include('"key" holds a hash');
      await thrownBy(lock.acquireLock('123', 'key', LONG, 30), ConnectionException, 'NO_QUORUM');
      await lock.releaseLock('123', 'key');

      expect(await onEach('HGET', 'key', 'field')).to.deep.equal(oncePerMaster('value'));
    });
  });
}

describe('A lock whose key holds other data on some masters', () => {
  const locks = useLocks();
  let masters: readonly Master[] = [];

  before(async () => {
    masters = await startMasters(3);
  });
  after(async () => {
    await Promise.all(masters.map((master) => master.stop()));
  });

  it('is granted if the remaining masters form a quorum, and otherwise leaves no key behind', async () => {
    const lock = await locks.open({ connections: addressesOf(masters) });
    await masters[0]?.command('RPUSH', 'one', 'value');
    expect(await lock.tryAcquireLock('123', 'one', LONG)).to.equal(true);
    await lock.releaseLock('123', 'one');
    expect(await masters[0]?.command('LLEN', 'one')).to.equal(1);

    for (const master of masters.slice(1)) await master.command('SADD', 'two', 'value');
    const thrown = await thrownBy(lock.tryAcquireLock('123', 'two', LONG), ConnectionException, 'NO_QUORUM');
    expect(thrown.details.getAsString('masters').match(/"two" holds a set/g)).to.have.length(2);
    await until(async () => (await masters[0]?.command('EXISTS', 'two')) === 0, 'the lock is released');
  });
});
