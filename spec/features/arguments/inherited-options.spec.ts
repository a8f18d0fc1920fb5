import { expect } from 'chai';
import { ConfigException } from 'pip-services4-commons-node';
import { spy } from 'sinon';
import type { Lease, RedisLock } from '../../../lib';
import { STOP_FIRST } from '../../../lib/contract/remedies';
import { addressesOf, LONG, thrownBy, useLocks, useMasters } from '../../support/locks';

/** An object with a field of its own. Without one, all of its getters would be applied. */
const withGetter = (name: string, get: () => unknown): object =>
  Object.assign(Object.create(Object.defineProperty({}, name, { get })) as object, { maxHold: LONG });

describe('An option of a call that is a getter of a class with a field', () => {
  const locks = useLocks();
  const masters = useMasters(1);
  let lock: RedisLock;
  beforeEach(async () => {
    lock = await locks.open({ connections: addressesOf(masters) });
  });
  async function refusalOf(call: () => unknown): Promise<string> {
    return (await thrownBy(Promise.resolve().then(call), ConfigException, 'BAD_OPTION')).message;
  }
  const work = (lease: Lease): Lease => lease;

  const calls: readonly [title: string, isApplied: boolean, call: (options: object) => Promise<Lease | null>][] = [
    ['mutex', false, (options) => lock.mutex('key', options).acquire()],
    ['readWriteLock', false, (options) => lock.readWriteLock('key', options).write.acquire()],
    ['acquire', false, (options) => lock.mutex('key', { fencing: false }).acquire(options)],
    ['tryAcquire', false, (options) => lock.mutex('key').tryAcquire(options)],
    ['withLock', false, (options) => lock.mutex('key').withLock(work, options)],
    ['tryAcquireLease', false, (options) => lock.tryAcquireLease(null, 'key', LONG, options)],
    ['RedisLock.withLock', false, (options) => lock.withLock(null, 'key', LONG, options, work)],
    ["a semaphore's withLock", false, (options) => lock.semaphore('key', 2, options).withLock(work)],
    ["a semaphore's tryAcquire", false, (options) => lock.semaphore('key', 2, options).tryAcquire()],
    ["a semaphore's acquire with options", false, (options) => lock.semaphore('key', 2, options).acquire({})],
    ["a semaphore's acquire", true, (options) => lock.semaphore('key', 2, options).acquire()],
    ['acquireLease', true, (options) => lock.acquireLease(null, 'key', LONG, options)],
  ];
  for (const [title, isApplied, call] of calls) {
    it(`is ${isApplied ? 'applied' : 'refused'} by ${title}`, async () => {
      const options = withGetter('fencing', () => true);

      if (isApplied) expect((await call(options))?.fencingToken).to.be.a('number');
      else expect(await refusalOf(() => call(options))).to.include('option fencing');
    });
  }

  it('is applied if it is read before the options are copied', async () => {
    const [reentrant, renewed] = ['reentrant', 'autoRenew'].map((name) => withGetter(name, () => true));
    const mutex = lock.mutex('key', reentrant);

    expect(await mutex.withLock(() => mutex.withLock(() => 'nested'))).to.equal('nested');
    expect(await lock.withLock(null, 'other', LONG, renewed ?? null, () => 'renewed')).to.equal('renewed');
  });

  it('is not confused with an inherited option that has no value', () => {
    const options = Object.assign(Object.create({ signal: undefined, maxHold: null }) as object, { ttl: LONG });

    expect(() => lock.mutex('key', options)).not.to.throw();
  });

  it('is read only to be validated, and not again for the error', async () => {
    const get = spy(() => LONG);
    const message = await refusalOf(() => lock.mutex('key', withGetter('ttl', get)));

    expect(get.callCount).to.equal(1);
    expect(message).to.include('option ttl').and.not.include(STOP_FIRST);
  });

  it('is not called safe to apply if that would turn a mutex into a semaphore', async () => {
    const options = withGetter('places', () => 2);

    expect(await refusalOf(() => lock.tryAcquireLease(null, 'key', LONG, options))).to.include(STOP_FIRST);
  });
});
