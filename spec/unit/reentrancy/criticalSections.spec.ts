import { expect } from 'chai';
import { RedisLock } from '../../../lib';
import { writersOf } from '../../../lib/reentrancy/criticalSections';

describe('The running callbacks that hold a key', () => {
  const locks = ['first', 'second'].map((name) => new RedisLock(`memory://sections-${name}`));
  after(() => Promise.all(locks.map((lock) => lock.close())));

  const holders = (): string[][] =>
    ['left', 'right'].map((key) => [...writersOf(key)].map(({ lease }) => lease.keys.join()));

  it('are listed for each key of a list, if a lock on other masters shares only one of them', async () => {
    const [first, second] = locks as [RedisLock, RedisLock];
    const seen = await first
      .mutex(['left', 'right'])
      .withLock(async () => [await second.mutex('left').withLock(holders), holders()]);

    expect(seen).to.eql([
      [['left,right', 'left'], ['left,right']],
      [['left,right'], ['left,right']],
    ]);
    expect(holders()).to.eql([[], []]);
  });
});
