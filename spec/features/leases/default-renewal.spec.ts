/** Which calls renew their lock without `autoRenew`, on the real scripts in virtual time, and on `memory://`. */
import { expect } from 'chai';
import { type SinonFakeTimers, useFakeTimers } from 'sinon';
import { RedisLock, resetMemoryLocks } from '../../../lib';
import { TIMERS } from '../../support/fakeTimers';
import { useVirtualMasters } from '../../support/virtualMasters';

const ttl = 3_000;

type Call = (lock: RedisLock) => Promise<unknown>;

const RENEWED: Readonly<Record<string, Call>> = {
  acquire: (lock) => lock.mutex('key').acquire(),
  tryAcquire: (lock) => lock.mutex('key').tryAcquire(),
  'acquire with a null ttl': (lock) => lock.mutex('key', { ttl: null }).acquire({ ttl: null, timeout: 100 }),
  'a list': (lock) => lock.mutex(['key', 'other']).acquire(),
  'a permit': (lock) => lock.semaphore('key', 2).acquire(),
  'a reader': (lock) => lock.readWriteLock('key').read.acquire(),
  'a named ttl with autoRenew': (lock) => lock.mutex('key', { ttl }).acquire({ autoRenew: true }),
  'lock.acquire without a TTL': (lock) => lock.acquire(null, 'key'),
};

const EXPIRING: Readonly<Record<string, Call>> = {
  'a ttl in the call': (lock) => lock.mutex('key').tryAcquire({ ttl }),
  'a ttl in the mutex': (lock) => lock.mutex('key', { ttl }).acquire(),
  'a ttl in the semaphore': (lock) => lock.semaphore('key', 2, { ttl }).acquire({ ttl: null }),
  'autoRenew: false in the call': (lock) => lock.mutex('key').acquire({ autoRenew: false }),
  'autoRenew: false in the mutex': (lock) => lock.mutex('key', { autoRenew: false }).tryAcquire(),
  maxHold: (lock) => lock.mutex('key').acquire({ maxHold: 2 * ttl }),
  'lock.acquire with a TTL': (lock) => lock.acquire(null, 'key', ttl),
  acquireLock: (lock) => lock.acquireLock(null, 'key', ttl),
  acquireLease: (lock) => lock.acquireLease(null, 'key', ttl),
  adoptLease: async (lock) => lock.adoptLease((await lock.mutex('key').acquire()).handOver()),
};

interface Hosts {
  open(): Promise<RedisLock>;
  run<T>(call: Promise<T>): Promise<T>;
  advance(ms: number): Promise<unknown>;
}

function defineRules(hosts: Hosts): void {
  async function isHeldAfterThreeTtls(call: Call): Promise<boolean> {
    const [lock, otherHost] = [await hosts.open(), await hosts.open()];
    await hosts.run(call(lock));
    await hosts.advance(3 * ttl);
    return (await hosts.run(otherHost.inspect('key'))).isHeld;
  }

  for (const [name, call] of Object.entries(RENEWED)) {
    it(`is renewed: ${name}`, async () => expect(await isHeldAfterThreeTtls(call)).to.equal(true));
  }
  for (const [name, call] of Object.entries(EXPIRING)) {
    it(`expires: ${name}`, async () => expect(await isHeldAfterThreeTtls(call)).to.equal(false));
  }

  it('ends with releaseLock if it comes from lock.acquire', async () => {
    const acquireAndRelease: Call = (lock) => lock.acquire('1', 'key').then(() => lock.releaseLock('1', 'key'));

    expect(await isHeldAfterThreeTtls(acquireAndRelease)).to.equal(false);
  });

  it('shows by its owner and age in the timeout of a call of the same instance', async () => {
    const mutex = (await hosts.open()).mutex('key');
    await hosts.run(mutex.acquire());
    await hosts.advance(41_000);
    const { message } = (await hosts.run(mutex.acquire().catch((error: unknown) => error))) as Error;

    expect(message).to.match(/held by an earlier call of this instance, \S+\/\d+\/\d+ \(acquired 41\d{3} ms ago\)/);
  });
}

describe('A lock with a configured ttl, on three masters,', () => {
  const masters = useVirtualMasters();
  defineRules({
    open: () => masters.open({ ttl }),
    run: (call) => masters.run(call),
    advance: (ms) => masters.advance(ms),
  });
});

describe('A lock with a configured ttl, on memory:// with fake timers,', () => {
  const locks: RedisLock[] = [];
  let clock: SinonFakeTimers;
  beforeEach(() => void (clock = useFakeTimers({ now: Date.now(), toFake: [...TIMERS, 'Date', 'performance'] })));
  afterEach(async () => {
    await Promise.all(locks.splice(0).map((lock) => lock.close()));
    clock.restore();
    resetMemoryLocks();
  });

  async function open(): Promise<RedisLock> {
    const lock = new RedisLock('memory://default-renewal', { ttl, logger: { warn() {} } });
    locks.push(lock);
    await lock.open();
    return lock;
  }
  defineRules({
    open,
    run: async (call) => (await Promise.all([call, clock.tickAsync(500)]))[0],
    advance: (ms) => clock.tickAsync(ms),
  });

  it('has timers that never run out until it is released', async () => {
    const lease = await (await open()).mutex('key').acquire();
    await clock.runAllAsync().then(
      () => expect.fail('the timers have run out'),
      (error: Error) => expect(error.message).to.include('infinite loop'),
    );
    await lease.release();
    await clock.runAllAsync();

    expect(clock.countTimers()).to.equal(0);
  });

  it('is lost if a test advances the clock by its TTL without letting promises run', async () => {
    const lease = await (await open()).mutex('key').acquire();
    clock.tick(ttl);

    expect(lease.isValid()).to.equal(false);
  });
});
