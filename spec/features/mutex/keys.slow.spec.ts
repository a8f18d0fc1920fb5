import { expect } from 'chai';
import { BadRequestException } from 'pip-services4-commons-node';
import type { RedisLock } from '../../../lib';
import { describeOnMasters } from '../../support/onMasters';
import { until } from '../../support/until';
import { LONG, setForeignLock, thrownBy, useLocks, valuesOn } from '../../support/locks';

const HANDED_OVER = { token: 'token', formerTokens: [], ttl: LONG, longestTtl: LONG, fencingToken: null };

describeOnMasters('A lease on several keys', (fixture) => {
  const locks = useLocks();
  const open = locks.opener(fixture, { retry_timeout: 10 });

  it('lists the keys in the given order, and locks them with one token', async () => {
    const lock = await open({ key_prefix: 'app:' });
    const lease = await lock.acquireLease('123', ['c', 'a', 'b'], LONG);
    expect(lease.keys).to.eql(['c', 'a', 'b']);
    const values = async (): Promise<readonly unknown[]> =>
      (await Promise.all(['app:a', 'app:b', 'app:c'].map((key) => valuesOn(fixture.running, key)))).flat();
    await until(async () => !(await values()).includes(null), 'every master has all keys');
    expect(new Set(await values()).size).to.equal(1);
    await lease.extend(LONG);
    expect((await lease.release()).kind).to.equal('released');

    await until(async () => (await values()).every((value) => value === null), 'no master has any of the keys');
  });

  it('locks none of the keys if someone else holds one of them', async () => {
    const [lock, other] = [await open(), await open()];
    await other.acquireLease('123', 'b', LONG);

    expect(await lock.tryAcquireLease('123', ['a', 'b', 'c'], LONG)).to.equal(null);
    await until(
      async () =>
        [...(await valuesOn(fixture.running, 'a')), ...(await valuesOn(fixture.running, 'c'))].every(
          (value) => value === null,
        ),
      'no master has any of the keys',
    );
    expect(await lock.tryAcquireLock('123', 'a', LONG)).to.equal(true);
    expect(await lock.tryAcquireLease('123', ['a', 'd'], LONG), 'held by the same instance').to.equal(null);
  });

  it('writes no key on a master where one of the keys is taken @real-masters', async () => {
    const lock = await open();
    const [first] = fixture.running;
    await setForeignLock(first ?? expect.fail('no master'), 'b');
    await lock.tryAcquireLease('123', ['a', 'b'], LONG).catch(() => null);

    expect(await first?.command('EXISTS', 'a')).to.equal(0);
  });

  it('is eventually granted to every waiter, whatever the order of the keys', async () => {
    const instances = await Promise.all([open(), open()]);
    const orders = [['a', 'b', 'c'], ['c', 'b', 'a'], ['b', 'c'], ['c', 'a'], ['a'], ['b', 'a']];
    const holderCounts = new Map<string, number>();
    let [maxHolders, done] = [0, 0];
    const callback = async (lock: RedisLock, keys: readonly string[]): Promise<void> => {
      const lease = await lock.acquireLease('123', keys, LONG, { timeout: LONG });
      for (const key of keys) {
        holderCounts.set(key, (holderCounts.get(key) ?? 0) + 1);
        maxHolders = Math.max(maxHolders, holderCounts.get(key) ?? 0);
      }
      await new Promise((resolve) => setImmediate(resolve));
      for (const key of keys) holderCounts.set(key, (holderCounts.get(key) ?? 0) - 1);
      done += 1;
      await lease.release();
    };
    await Promise.all(instances.flatMap((lock) => orders.map((keys) => callback(lock, keys))));

    expect({ maxHolders, done }).to.eql({ maxHolders: 1, done: 12 });
    for (const lock of instances) expect(lock.getStatus()).to.include({ held: 0, waiters: 0 });
  });

  it('locks a key once if it is listed several times', async () => {
    const [lock, other] = [await open(), await open()];
    const lease = await lock.mutex(['b', 'a', ...Array<string>(1000).fill('b')]).acquire({ ttl: LONG });
    expect(lease.keys).to.eql(['b', 'a']);
    expect(await other.tryAcquireLease('123', ['b', 'b'], LONG)).to.equal(null);
    expect((await lease.release()).kind).to.equal('released');
  });

  it('is rejected with no key or an invalid key', async () => {
    const lock = await open();
    for (const keys of [[], ['a', ''], [''], ['a', 1], null, { length: 1 }]) {
      const wrong = keys as readonly string[];
      for (const call of [
        () => lock.tryAcquireLease('123', wrong, LONG),
        () => lock.acquireLease('123', wrong, LONG),
        () => lock.withLock('123', wrong, LONG, async () => expect.fail('the callback must not run')),
        () => lock.adoptLease('123', { ...HANDED_OVER, keys: wrong }),
      ]) {
        await thrownBy(call(), BadRequestException, 'BAD_KEY');
      }
    }
    expect(lock.getStatus()).to.include({ held: 0, waiters: 0 });
  });
});
