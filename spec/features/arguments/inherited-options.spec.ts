import { expect } from 'chai';
import { spy } from 'sinon';
import type { Lease, RedisLock } from '../../../lib';
import { STOP_FIRST } from '../../../lib/contract/remedies';
import { addressesOf, collectWarnings, LONG, useLocks, useMasters } from '../../support/locks';

/** An object with a field of its own. Without one, all of its getters would be applied. */
const withGetter = (name: string, get: () => unknown): object =>
  Object.assign(Object.create(Object.defineProperty({}, name, { get })) as object, { maxHold: LONG });

describe('An option of a call that is a getter of a class with a field', () => {
  const locks = useLocks();
  const masters = useMasters(1);
  let warnings: string[];
  let lock: RedisLock;
  beforeEach(async () => {
    warnings = [];
    lock = await locks.open({ connections: addressesOf(masters) }, collectWarnings(warnings));
  });
  const naming = (name: string): readonly string[] => warnings.filter((line) => line.includes(`option ${name}`));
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
    it(`is ${isApplied ? 'applied without' : 'ignored with'} a warning by ${title}`, async () => {
      const lease = await call(withGetter('fencing', () => true));

      expect(lease?.fencingToken).to.be.a(isApplied ? 'number' : 'null');
      expect(naming('fencing')).to.have.lengthOf(isApplied ? 0 : 1);
      expect(naming('ttl')).to.eql([]);
    });
  }

  it('causes no warning if it is read before the options are copied', async () => {
    const [reentrant, renewed] = ['reentrant', 'autoRenew'].map((name) => withGetter(name, () => true));
    const mutex = lock.mutex('key', reentrant);
    await mutex.withLock(() => mutex.withLock(work));
    await lock.withLock(null, 'other', LONG, renewed ?? null, work);

    expect([...naming('reentrant'), ...naming('autoRenew')]).to.eql([]);
  });

  it('is not confused with an inherited option that has no value', () => {
    lock.mutex('key', Object.assign(Object.create({ signal: undefined, maxHold: null }) as object, { ttl: LONG }));

    expect([...naming('signal'), ...naming('maxHold')]).to.eql([]);
  });

  it('is read only to be validated, and not again for the warning', () => {
    const get = spy(() => LONG);
    lock.mutex('key', withGetter('ttl', get));

    expect([naming('ttl').length, get.callCount]).to.eql([1, 1]);
    expect(naming('ttl').join()).not.to.include(STOP_FIRST);
  });

  it('is not called safe to apply if that would turn a mutex into a semaphore', async () => {
    const options = withGetter('places', () => 2);
    await lock.tryAcquireLease(null, 'key', LONG, options);

    expect(naming('places').join()).to.include(STOP_FIRST);
  });
});
