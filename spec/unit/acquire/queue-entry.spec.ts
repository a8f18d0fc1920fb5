import { expect } from 'chai';
import sinon from 'sinon';
import type { RedisLock } from '../../../lib';
import { Master } from '../../../lib/master/Master';
import { QUEUE_PREFIX } from '../../../lib/protocol/constants';
import { GUARD_MS, hasKey, useVirtualMasters } from '../../support/virtualMasters';

describe('The queue entry of an instance that has waited once', () => {
  const masters = useVirtualMasters();
  let lock: RedisLock;
  let other: RedisLock;
  let run: sinon.SinonSpy<Parameters<Master['run']>>;

  /** The numbers of arguments in the scripts that were sent for the key, apart from the key itself. */
  const argumentCounts = (): number[] => [
    ...new Set(run.args.filter(([, , [key]]) => key === 'key').map(([, , args]) => args.length - 1)),
  ];

  beforeEach(async () => {
    [lock, other] = [await masters.open({ ttl: GUARD_MS }), await masters.open({ ttl: GUARD_MS })];
    await masters.run(other.mutex('first').acquire({ ttl: 1_000 }));
    await masters.run(lock.mutex('first').withLock(() => {}, { timeout: GUARD_MS }));
    run = sinon.spy(Master.prototype, 'run');
  });
  afterEach(() => run.restore());

  it('is marked as new for a free lock, and is left out of its release', async () => {
    const lease = await masters.run(lock.mutex('key').acquire());
    await masters.advance(100);
    await masters.run(lease.release());

    expect(argumentCounts()).to.eql([6, 1]);
  });

  it('leaves no keepalive if the waiter finds the key free after its queue has gone', async () => {
    await masters.run(other.mutex('key').acquire());
    const acquired = lock.mutex('key').acquire({ timeout: GUARD_MS });
    await masters.advance(50);
    for (const { keyspace } of masters.all) for (const key of ['key', `${QUEUE_PREFIX}key`]) keyspace.delete(key);
    await masters.run(acquired);
    await masters.advance(50);

    for (const { keyspace } of masters.all) expect(keyspace.keys().join()).not.to.include(`${QUEUE_PREFIX}key`);
  });

  for (const isRepaired of [false, true]) {
    it(`is removed by the release from a master that refused${isRepaired ? ' and was repaired' : ''}`, async () => {
      masters.at(2).keyspace.set('key', 'the value of another client');
      const lease = await masters.run(lock.mutex('key').acquire());
      await masters.advance(50);
      expect(hasKey(masters.at(2), `${QUEUE_PREFIX}key`)).to.equal(true);
      masters.at(2).keyspace.delete('key');
      if (isRepaired) await masters.run(lease.extend(GUARD_MS));
      await masters.advance(50);
      run.resetHistory();
      await masters.run(lease.release());
      await masters.advance(50);

      expect(argumentCounts()).to.eql([2]);
      expect(hasKey(masters.at(2), `${QUEUE_PREFIX}key`)).to.equal(false);
    });
  }
});
