/** The rules that need no outage. They run on `memory://` with fake timers, so no time depends on the machine. */
import { expect } from 'chai';
import { createSandbox } from 'sinon';
import { type Lease, RedisLock, resetMemoryLocks } from '../../../lib';
import { TIMERS } from '../../support/fakeTimers';
import {
  type Arguments,
  busyOutcome,
  GIVEN_TTL_MS,
  KEY,
  outcomeOf,
  type Result,
  rule,
} from '../../features/waiting/ways';

/** How long a call is watched. It is well beyond every limit in this file. */
const WATCH_MS = 5_000;
const POLLING = { notify: false };

/** Rounds down to 10 ms, because the fake clock adds 1 ms for the `setImmediate` that follows each timer of the library. */
const msSince = (startMs: number): number => Math.floor((Date.now() - startMs) / 10) * 10;

/** When a call gives up on a lock that another instance holds, and, where the manual says so, when it makes its attempts. */
const LIMITS: readonly { config: object; timeout?: number; endMs: number | 'never'; attemptsMs?: number[] }[] = [
  { config: {}, endMs: 300, attemptsMs: [0, 0, 100, 300] },
  { config: {}, timeout: 0, endMs: 0, attemptsMs: [0] },
  { config: {}, timeout: 2_000, endMs: 2_000 },
  { config: {}, timeout: Infinity, endMs: 'never' },
  { config: { retries: 0 }, endMs: 0, attemptsMs: [0] },
  { config: { retries: 0 }, timeout: 2_000, endMs: 2_000 },
  { config: { retries: 0 }, timeout: Infinity, endMs: 'never' },
  { config: { retries: 2, retry_timeout: 1_000 }, endMs: 2_000, attemptsMs: [0, 0, 2_000] },
  { config: { retries: 2 }, timeout: 150, endMs: 150, attemptsMs: [0, 0, 150] },
  { config: { retries: 3, retry_timeout: 100 }, timeout: 2_000, endMs: 2_000 },
  { config: { retries: -1 }, endMs: 'never' },
  { config: { retries: -1 }, timeout: 0, endMs: 0, attemptsMs: [0] },
  { config: { retries: -1 }, timeout: 2_000, endMs: 2_000 },
  { config: { ...POLLING, retry_timeout: 70 }, endMs: 210, attemptsMs: [0, 70, 140, 210] },
  { config: { ...POLLING, retries: 2 }, timeout: 450, endMs: 450, attemptsMs: [0, 100, 200, 300, 400, 450] },
  { config: POLLING, timeout: 450, endMs: 450, attemptsMs: [0, 100, 200, 300, 400, 450] },
  { config: { ...POLLING, retries: -1 }, timeout: 450, endMs: 450, attemptsMs: [0, 100, 200, 300, 400, 450] },
  { config: { outage_timeout: 0 }, timeout: 2_000, endMs: 2_000 },
];

describe('Every way of acquiring', () => {
  const sandbox = createSandbox();
  const locks: RedisLock[] = [];
  const reason = new Error('cancelled by the caller');

  before(() => {
    sandbox.useFakeTimers({ now: Date.UTC(2030, 0), toFake: [...TIMERS, 'Date', 'performance'] });
    // This value makes the jitter zero.
    sandbox.replace(Math, 'random', () => 0.5);
  });
  afterEach(async () => {
    await watch(Promise.all(locks.splice(0).map((lock) => lock.close())).then(() => {}));
    resetMemoryLocks();
  });
  after(() => sandbox.restore());

  function create(config: object = {}): RedisLock {
    const lock = new RedisLock('memory://acquiring', { logger: { warn() {} }, ...config });
    locks.push(lock);
    return lock;
  }

  async function open(config?: object): Promise<RedisLock> {
    const lock = create(config);
    await lock.open();
    return lock;
  }

  /** Lets time pass, and returns the outcome of a call with the time that it took. */
  async function watch(call: Promise<Result>): Promise<unknown> {
    const startedMs = Date.now();
    let end: unknown = 'still waiting';
    void outcomeOf(call).then((outcome) => (end = [outcome, msSince(startedMs)]));
    await sandbox.clock.tickAsync(0);
    while (end === 'still waiting' && msSince(startedMs) < WATCH_MS) await sandbox.clock.tickAsync(250);
    return end;
  }

  /** Makes the key busy for a mutex and for a semaphore, which do not exclude each other. */
  const occupy = (lock = create()): Promise<Lease[]> =>
    Promise.all([lock.mutex(KEY), lock.semaphore(KEY, 1)].map((locker) => locker.acquire({ timeout: 0 })));
  const release = (leases: readonly Lease[]): Promise<unknown> => Promise.all(leases.map((lease) => lease.release()));
  const storedTtlMs = async (key = KEY): Promise<unknown> => (await create().inspect(key)).holders[0]?.remainingMs;

  /** Opens an instance, and returns it with a list that receives the time of each of its attempts. */
  async function openRecording(config?: object): Promise<[RedisLock, number[]]> {
    const startedMs = Date.now();
    const attempts: number[] = [];
    const increment = (name: string, count: number): void => {
      if (name === 'redlock.attempted' && count > 0) attempts.push(msSince(startedMs));
    };
    return [await open({ ...config, counters: { increment } }), attempts];
  }

  for (const { config, timeout, endMs, attemptsMs } of LIMITS) {
    const title = `${endMs === 'never' ? 'never gives up' : `gives up after ${endMs} ms`} with timeout ${timeout ?? 'unset'}`;
    rule(`${title} and ${JSON.stringify(config)}`, [timeout === undefined ? 'waits' : 'timeout'], async (way) => {
      const held = await occupy();
      const [lock, attempts] = await openRecording(config);
      const call = way.call(lock, { timeout });

      expect(await watch(call)).to.eql(endMs === 'never' ? 'still waiting' : ['LOCK_TIMEOUT', endMs]);
      if (attemptsMs !== undefined) expect(attempts).to.eql(attemptsMs);
      await release(held);
      if (endMs === 'never') expect(await watch(call)).to.eql(['acquired', 0]);
      expect(lock.getStatus()).to.include({ held: endMs === 'never' ? 1 : 0, waiters: 0 });
    });
  }

  rule('retries only if it is a method that waits', [], async (way) => {
    await occupy();
    const [lock, attempts] = await openRecording({ retries: 5 });

    expect(await watch(way.call(lock))).to.eql([busyOutcome(way), way.has('waits') ? 500 : 0]);
    expect(attempts).to.have.length(way.has('waits') ? 6 : 1);
  });

  rule('waits for its whole timeout behind a caller of its instance, despite retries', ['timeout'], async (way) => {
    const lock = await open({ retries: 2 });
    await occupy(lock);

    expect(await watch(way.call(lock, { timeout: 2_000 }))).to.eql(['LOCK_TIMEOUT', 2_000]);
  });

  // The lock changes hands at 150 ms, and the attempt at 200 ms notices that.
  for (const [title, timeout, endMs] of [
    ['restarts its retries once for one change of holder', null, 500],
    ['does not restart its timeout for a new holder', 2_000, 2_000],
  ] as const) {
    rule(title, [timeout === null ? 'waits' : 'timeout'], async (way) => {
      const held = await occupy();
      const lock = await open({ ...POLLING, retries: 3 });
      setTimeout(() => void release(held).then(() => occupy()), 150);

      expect(await watch(way.call(lock, { timeout }))).to.eql(['LOCK_TIMEOUT', endMs]);
    });
  }

  rule('makes no attempt if its signal has already fired', ['timeout'], async (way) => {
    const [lock, attempts] = await openRecording();

    expect(await watch(way.call(lock, { signal: AbortSignal.abort(reason) }))).to.eql([reason, 0]);
    expect({ attempts, ...lock.getStatus() }).to.deep.include({ attempts: [], held: 0, waiters: 0 });
  });

  rule('throws the reason of a signal that fires during the wait', ['timeout'], async (way) => {
    await occupy();
    const [lock, controller] = [await open(), new AbortController()];
    setTimeout(() => controller.abort(reason), 750);

    expect(await watch(way.call(lock, { timeout: 2_000, signal: controller.signal }))).to.eql([reason, 750]);
    expect(lock.getStatus()).to.include({ held: 0, waiters: 0 });
  });

  rule('keeps the lock if its signal fires afterwards', ['timeout'], async (way) => {
    const [lock, controller] = [await open(), new AbortController()];
    await way.call(lock, { signal: controller.signal });
    controller.abort(reason);
    await sandbox.clock.tickAsync(100);

    expect(lock.getStatus().held).to.equal(1);
    expect(await storedTtlMs()).to.be.above(0);
  });

  for (const ttl of [undefined, 20_000]) {
    rule(`stores its own TTL, or else the ${ttl === undefined ? 'default' : 'configured'} one`, [], async (way) => {
      expect(await outcomeOf(way.call(await open({ ttl })))).to.equal('acquired');
      expect(await storedTtlMs()).to.equal(way.has('ttl') ? GIVEN_TTL_MS : (ttl ?? 30_000));
    });
  }

  for (const [title, args] of Object.entries<Arguments>({
    'renews the lock by default only for a callback, or if no TTL is named': {},
    'renews the lock every third of its TTL with autoRenew: true': { autoRenew: true },
    'does not renew the lock with autoRenew: false': { autoRenew: false },
  })) {
    rule(title, 'autoRenew' in args ? ['options'] : [], async (way) => {
      await way.call(await open({ ttl: 3_000 }), { ttl: 3_000, ...args });
      await sandbox.clock.tickAsync(2_500);

      const isRenewed = args.autoRenew ?? (way.has('callback') || !way.has('ttl'));
      expect(await storedTtlMs()).to.equal(isRenewed ? 2_500 : 500);
    });
  }

  rule('shortens its TTL to maxHold', ['options'], async (way) => {
    await way.call(await open(), { maxHold: 5_000 });

    expect(await storedTtlMs()).to.equal(5_000);
  });

  rule('gets a fencing token on request', ['options'], async (way) => {
    expect(((await way.call(await open(), { fencing: true })) as Lease).fencingToken).to.be.above(0);
  });

  rule('puts key_prefix before its key', [], async (way) => {
    await way.call(await open({ key_prefix: 'app:' }));

    expect(await storedTtlMs(`app:${KEY}`)).to.be.above(0);
    expect(await storedTtlMs(KEY)).to.equal(undefined);
  });

  for (const [code, needs, args] of [
    ['BAD_KEY', [], { key: '' }],
    ['BAD_KEY', [], { key: 17 }],
    ['BAD_KEY', [], { key: 'redlock:guard' }],
    ['BAD_KEY', [], { key: 'job redlock:once' }],
    ['BAD_TTL', ['ttl'], { ttl: 9 }],
    ['BAD_TIMEOUT', ['timeout'], { timeout: -1 }],
    ['BAD_OPTION', ['options'], { tll: 5_000 }],
  ] as const) {
    rule(`throws ${code} for ${JSON.stringify(args)}`, needs, async (way) => {
      expect(await outcomeOf(way.call(await open(), args as Arguments))).to.equal(code);
    });
  }

  rule('needs open(), unless it is a method of a locker', [], async (way) => {
    expect(await outcomeOf(way.call(create()))).to.equal(way.has('locker') ? 'acquired' : 'NOT_OPENED');
  });

  rule('throws CLOSED if close() interrupts its wait', ['waits'], async (way) => {
    await occupy();
    const lock = await open();
    setTimeout(() => void lock.close(), 150);

    expect(await watch(way.call(lock))).to.eql(['CLOSED', 150]);
  });

  rule('throws NOT_OPENED after close()', [], async (way) => {
    const lock = await open();
    await lock.close();

    expect(await watch(way.call(lock))).to.eql(['NOT_OPENED', 0]);
  });
});
