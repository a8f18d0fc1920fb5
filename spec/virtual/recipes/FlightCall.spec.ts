import { expect } from 'chai';
import { restore, stub, useFakeTimers } from 'sinon';
import { type Flight, type Lease, RedisLock, resetMemoryLocks, singleFlight, type SingleFlight } from '../../../lib';
import { Locker } from '../../../lib/api/Locker';
import { ACQUIRE_CHANNEL } from '../../../lib/observe/tracing';
import { QUEUE_PREFIX } from '../../../lib/protocol/constants';
import { FlightCall } from '../../../lib/recipes/FlightCall';
import { FlightGroup } from '../../../lib/recipes/FlightGroup';
import { Stopwatch, systemClock } from '../../../lib/runtime/Stopwatch';
import { TIMERS } from '../../support/fakeTimers';
import { gate } from '../../support/gate';
import { GUARD_MS, useVirtualMasters } from '../../support/virtualMasters';

const LOCK_KEY = 'key/flight';

/** Long enough for a call to find the lock busy, and to begin its wait. */
const JOINING_MS = 200;

interface TwoCalls {
  readonly cancel: () => void;
  readonly outcomes: Promise<readonly unknown[]>;
}

const never = (): Promise<never> => new Promise(() => {});
const outcomeOf = (call: Promise<unknown>): Promise<unknown> => call.catch((error: unknown) => error);
const missing = (compute: Flight<string>['compute']): Flight<string> => ({ get: () => null, compute });

describe('A flight', () => {
  const masters = useVirtualMasters();
  let lock: RedisLock;
  let flight: SingleFlight;

  beforeEach(async () => {
    lock = await masters.open();
    flight = singleFlight(lock, { ttl: GUARD_MS });
  });
  afterEach(() => restore());

  /** Starts a call and then a second one that follows it. Only the first can be cancelled. */
  async function startTwo(first: Flight<string>, second = first): Promise<TwoCalls> {
    const controller = new AbortController();
    const leader = outcomeOf(flight('key', { ...first, signal: controller.signal }));
    await masters.advance(0);
    const follower = outcomeOf(flight('key', second));
    await masters.advance(0);
    return { cancel: () => controller.abort('cancelled'), outcomes: Promise.all([leader, follower]) };
  }

  it('ends if its signal fires while it is reading the cache', async () => {
    const controller = new AbortController();
    const get = (): Promise<never> => {
      controller.abort('cancelled');
      return never();
    };
    const call = flight('key', { get, compute: never, signal: controller.signal });

    expect(await masters.run(outcomeOf(call))).to.equal('cancelled');
  });

  it('leaves the computation to the next caller if its signal fires during the acquire', async () => {
    const [first, second] = [missing(() => 'first'), missing(() => 'second')];
    const { cancel, outcomes } = await startTwo(first, second);
    cancel();

    expect(await masters.run(outcomes)).to.eql(['cancelled', 'second']);
  });

  it('gives an error of the lock that any caller would get to all of them, without another attempt', async () => {
    // A bad key is refused within a few microtasks, which may be before the second call has joined the first.
    const joined = gate();
    const attempt = stub(Locker.prototype, 'tryAcquire').callsFake(async function (this: Locker, options) {
      await joined.passed;
      return await attempt.wrappedMethod.call(this, options);
    });
    const calls = [1, 2].map(() => outcomeOf(flight(`${QUEUE_PREFIX}key`, missing(never))));
    await masters.advance(0);
    joined.open();
    const [first, second] = await masters.run(Promise.all(calls));

    expect(first).to.have.property('code', 'BAD_KEY');
    expect(second).to.equal(first);
    expect(attempt.callCount).to.equal(1);
  });

  it('computes the value itself if the group that it was about to join has ended', async () => {
    const groups = new Map<string, FlightGroup>();
    const group = new FlightGroup(groups, 'key');
    groups.has = () => {
      queueMicrotask(() => group.finish({ kind: 'failed', error: 'of the earlier group' }));
      return true;
    };
    const limits = { ttlMs: GUARD_MS, maxHoldMs: null, timeoutMs: null, stopwatch: new Stopwatch(systemClock) };
    const request = { key: 'key', ...missing(() => 'value'), ...limits, signal: null, context: null };

    expect(await masters.run(new FlightCall(lock, groups, request).run())).to.equal('value');
  });

  it('lets a computation wait for a key whose lock is held by a callback that is no flight', async () => {
    const callback = gate();
    const holding = lock.mutex(LOCK_KEY, { ttl: GUARD_MS }).withLock(() => callback.passed);
    await masters.advance(JOINING_MS);
    const inner = missing(() => 'value');
    const outer = missing(async () => await flight('key', inner));
    const call = outcomeOf(flight('outer', outer));
    await masters.advance(JOINING_MS);
    callback.open();

    expect(await masters.run(Promise.all([call, holding]))).to.eql(['value', undefined]);
  });

  describe('that waits for another host', () => {
    let release: () => Promise<unknown>;

    beforeEach(async () => {
      const lease = await masters.run((await masters.open()).acquireLease(null, LOCK_KEY, GUARD_MS));
      release = () => masters.run(lease.release());
    });

    it('passes the lead on when it is cancelled, and the next caller finds a value that was stored meanwhile', async () => {
      let cached: string | null = null;
      const { cancel, outcomes } = await startTwo({ get: () => cached, compute: never });
      await masters.advance(JOINING_MS);
      cached = 'value';
      cancel();

      expect(await masters.run(outcomes)).to.eql(['cancelled', 'value']);
    });

    it('does not give the reason of its signal to the next caller', async () => {
      const { cancel, outcomes } = await startTwo(missing(() => 'value'));
      await masters.advance(JOINING_MS);
      cancel();
      await masters.advance(JOINING_MS);
      await release();

      expect(await masters.run(outcomes)).to.eql(['cancelled', 'value']);
    });

    it('fails for all callers if the cache fails afterwards, and works again for the next one', async () => {
      const failure = new Error('the cache is down');
      let isDown = false;
      const failing = { get: () => (isDown ? Promise.reject(failure) : null), compute: () => 'value' };
      const calls = [1, 2].map(() => outcomeOf(flight('key', failing)));
      await masters.advance(JOINING_MS);
      isDown = true;
      await release();
      expect(await masters.run(Promise.all(calls))).to.eql([failure, failure]);

      isDown = false;
      expect(await masters.run(flight('key', failing))).to.equal('value');
    });
  });

  describe('whose lock has ended', () => {
    it('does not give a late error of its computation to the callers that wait for the takeover', async () => {
      const maxHold = 1_000;
      const limited = singleFlight(lock, { maxHold });
      const [first, second] = [gate(), gate()];
      const failure = new Error('the lock was lost');
      const computations = [
        () => first.passed.then(() => Promise.reject(failure)),
        () => second.passed.then(() => 'value'),
        never,
      ];
      const calls = computations.map((compute) => outcomeOf(limited('key', missing(compute))));
      await masters.advance(maxHold + JOINING_MS);
      first.open();
      await masters.advance(JOINING_MS);
      second.open();

      expect(await masters.run(Promise.all(calls))).to.eql([failure, 'value', 'value']);
    });

    it('acquires it again for all callers, if that happened before the computation began', async () => {
      let lossError: unknown = null;
      const subscriber = {
        asyncStart: ({ result }: { readonly result: Lease }): void => {
          unsubscribe();
          masters.suspendHost(GUARD_MS + JOINING_MS);
          lossError = result.error;
        },
      } as unknown as Parameters<typeof ACQUIRE_CHANNEL.subscribe>[0];
      const unsubscribe = (): unknown => ACQUIRE_CHANNEL.unsubscribe(subscriber);
      ACQUIRE_CHANNEL.subscribe(subscriber);
      const first = missing((signal) => (signal.aborted ? 'unprotected' : 'value'));
      const calls = [flight('key', first), flight('key', missing(never))];

      expect(await masters.run(Promise.all(calls), 3 * GUARD_MS)).to.eql(['value', 'value']);
      expect(lossError).to.have.property('code', 'LOCK_LOST');
    });
  });
});

describe('A flight that is still computing', () => {
  it('leaves no timer behind close', async () => {
    const clock = useFakeTimers({ now: Date.now(), toFake: [...TIMERS, 'Date', 'performance'] });
    try {
      const lock = new RedisLock('memory://closed-flight', { logger: { warn() {} } });
      void singleFlight(lock)('key', { get: () => null, compute: () => new Promise(() => {}) });
      await clock.tickAsync(100);
      expect(lock.getStatus().held).to.equal(1);
      await lock.close();

      expect(clock.countTimers()).to.equal(0);
    } finally {
      clock.restore();
      resetMemoryLocks();
    }
  });

  it('stops waiting for maxHold once it returns after close', async () => {
    const clock = useFakeTimers({ now: Date.now(), toFake: [...TIMERS, 'Date', 'performance'] });
    try {
      const lock = new RedisLock('memory://closed-flight', { logger: { warn() {} } });
      const { passed, open } = gate();
      const call = singleFlight(lock, { maxHold: 60_000 })('key', { get: () => null, compute: () => passed });
      await clock.tickAsync(100);
      await Promise.all([lock.close(), clock.tickAsync(1_000)]);
      expect(clock.countTimers()).to.equal(1);
      open();
      await call;

      expect(clock.countTimers()).to.equal(0);
    } finally {
      clock.restore();
      resetMemoryLocks();
    }
  });
});
