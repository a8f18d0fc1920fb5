/** Chai, Vitest and `object-inspect` describe a value by calling its method `inspect`, unless it offers another way. */
import { inspect } from 'node:util';
import { expect } from 'chai';
import { createSandbox } from 'sinon';
import { RedisLock } from '../../../lib';

describe('Describing', () => {
  const sandbox = createSandbox();
  afterEach(() => sandbox.restore());

  const lock = new RedisLock('memory://describing');
  const values: [title: string, value: { inspect(key: string): unknown }, name: string][] = [
    ['a lock', lock, 'RedisLock'],
    ['a mutex', lock.mutex(['a', 'b']), 'Locker'],
    ['a semaphore', lock.semaphore('a', 2), 'Locker'],
    ['a read lock', lock.readWriteLock('a').read, 'Locker'],
  ];
  for (const [title, value, name] of values) {
    it(`${title} for an assertion of Chai does not inspect it`, () => {
      const stub = sandbox.stub(value, 'inspect');

      expect([value]).to.include(value);
      expect(stub.callCount).to.equal(0);
    });

    it(`${title} for a log shows its class`, () => {
      expect(inspect(value)).to.match(new RegExp(`^${name} {`));
    });
  }

  it('a subclass for a log shows its fields', () => {
    class Service extends RedisLock {
      readonly region = 'north';
    }

    expect(inspect(new Service())).to.include("region: 'north'");
  });
});
