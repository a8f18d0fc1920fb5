import { expect } from 'chai';
import { BadRequestException, ConfigException } from 'pip-services4-commons-node';
import { RedisLock, type ContextLike, type Lease, type LeaseHandover, type LockInfo } from '../../../lib';
import { addressesOf, LONG, thrownBy, GENEROUS_TIMEOUTS, useLocks, useMasters } from '../../support/locks';

/** Passes a value that only JavaScript callers can pass. */
const untyped = (value: unknown): never => value as never;

describe('A call that omits its context', () => {
  const locks = useLocks();
  const masters = useMasters(1);
  let lock: RedisLock;

  beforeEach(async () => {
    lock = await locks.open({ connections: addressesOf(masters) });
    for (const key of ['orders/1', 'users/1']) await lock.acquireLock(null, key, LONG);
  });

  it('is accepted by inspect, forceRelease and list', async () => {
    const keysOf = (infos: readonly LockInfo[]): readonly string[] => infos.map(({ key }) => key);

    expect(await lock.inspect('orders/1')).to.include({ key: 'orders/1', isHeld: true });
    expect(keysOf(await lock.list({ pattern: 'orders/*' }))).to.eql(['orders/1']);
    for (const listed of [lock.list(), lock.list({}), lock.list({ pattern: undefined })]) {
      expect(keysOf(await listed)).to.eql(['orders/1', 'users/1']);
    }
    expect(await lock.forceRelease('orders/1')).to.have.length(1);
    expect(keysOf(await lock.list())).to.eql(['users/1']);
  });

  it('is rejected if its key or pattern is invalid', async () => {
    const calls = [lock.inspect(''), lock.forceRelease(untyped(null)), lock.list({ pattern: untyped(7) })];

    await Promise.all(calls.map((call) => thrownBy(call, BadRequestException, 'BAD_KEY')));
  });

  it('is accepted by adoptLease, which then connects on first use and applies its options', async () => {
    const handedOver = (await lock.mutex('payout', { ttl: LONG }).acquire()).handOver();
    const worker = locks.create({ connections: addressesOf(masters) });
    const lease = await worker.adoptLease(handedOver, { maxHold: LONG / 2 });

    expect(lease.remaining()).to.be.within(1, LONG / 2);
    expect((await (await lock.adoptLease(lease.handOver())).release()).kind).to.equal('released');
  });

  it('leaves a subclass valid that overrides only the form of adoptLease with a context', async () => {
    class Audited extends RedisLock {
      override adoptLease(context: ContextLike, handedOver: LeaseHandover): Promise<Lease> {
        return super.adoptLease(context, handedOver);
      }
    }
    await using audited = new Audited({ connections: addressesOf(masters), options: GENEROUS_TIMEOUTS });

    await audited.open();
    const handedOver = (await lock.mutex('payout').acquire()).handOver();
    expect((await (await audited.adoptLease('trace', handedOver)).release()).kind).to.equal('released');
  });

  it('is accepted by close, which drains as its options say', async () => {
    const lease = await lock.acquireLease(null, 'payout', LONG);
    const closed = lock.close(untyped({ drain: LONG }));
    await new Promise((resolve) => setImmediate(resolve));

    expect(lease.isValid()).to.equal(true);
    for (const key of ['orders/1', 'users/1']) await lock.releaseLock(null, key);
    await lease.release();
    await closed;
  });

  it('is rejected by close if the options are invalid', async () => {
    await thrownBy(lock.close(untyped({ drain: -1 })), BadRequestException, 'BAD_TIMEOUT');
    await thrownBy(lock.close(untyped({ Drain: 5000 })), ConfigException, 'BAD_OPTION');

    expect(lock.isOpen()).to.equal(false);
  });
});
