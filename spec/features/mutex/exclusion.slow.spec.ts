import { expect } from 'chai';
import type { RedisLock } from '../../../lib';
import { describeOnMasters } from '../../support/onMasters';
import { LONG, useLocks } from '../../support/locks';

describeOnMasters('A lock with many concurrent callers', (fixture) => {
  const locks = useLocks();
  const open = locks.opener(fixture, { retry_timeout: 10 });

  it('holds a thousand keys', async () => {
    const lock = await open();
    const keys = Array.from({ length: 1000 }, (_, index) => `key ${index}`);

    expect(await Promise.all(keys.map((key) => lock.tryAcquireLock('123', key, LONG)))).to.not.include(false);
    expect(lock.getStatus().held).to.equal(1000);
    await Promise.all(keys.map((key) => lock.releaseLock('123', key)));
    expect(lock.getStatus().held).to.equal(0);
  });

  it('is granted to at most one caller', async () => {
    const instances = await Promise.all([open(), open(), open(), open()]);
    let won = 0;
    for (let race = 0; race < 20; race++) {
      const tries = Array.from({ length: 20 }, async (_, index) =>
        instances[index % 4]?.tryAcquireLock('123', 'key', LONG),
      );
      const winners = (await Promise.all(tries)).flatMap((isWon, index) => (isWon === true ? [index] : []));

      expect(winners.length, `winners: ${winners.join(', ')}`).to.be.at.most(1);
      won += winners.length;
      await Promise.all(winners.map(async (index) => instances[index % 4]?.releaseLock('123', 'key')));
    }
    expect(won).to.be.above(0);
  });

  it('is held by one waiter at a time, and eventually by each of them', async () => {
    const instances = await Promise.all([open(), open(), open()]);
    let [holders, maxHolders, done] = [0, 0, 0];
    const callback = async (lock: RedisLock): Promise<void> => {
      await lock.acquireLock('123', 'key', LONG, LONG);
      maxHolders = Math.max(maxHolders, ++holders);
      await new Promise((resolve) => setImmediate(resolve));
      holders -= 1;
      done += 1;
      await lock.releaseLock('123', 'key');
    };
    await Promise.all([...instances, ...instances].map(callback));

    expect({ maxHolders, done }).to.deep.equal({ maxHolders: 1, done: 6 });
  });
});
