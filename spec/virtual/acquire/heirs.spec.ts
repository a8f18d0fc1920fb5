/** What becomes of a grant that arrives for a cancelled call. `Heir.ts` gives the reasons. */
import { expect } from 'chai';
import { createSandbox } from 'sinon';
import { type Lease, type Locker, RedisLock, resetMemoryLocks } from '../../../lib';
import { Heir } from '../../../lib/acquire/queues/Heir';
import { Observer } from '../../../lib/observe/Observer';
import { sleep } from '../../../lib/runtime/sleep';
import { abortInFlight } from '../../support/abortInFlight';
import { codeOf } from '../../support/codeOf';
import { GUARD_MS, hasKey, useVirtualMasters } from '../../support/virtualMasters';
import { inBackground, rejectionOf } from '../../support/waiting';

const TTL_MS = GUARD_MS / 2;
const OPTIONS = { ttl: TTL_MS, timeout: GUARD_MS / 5, autoRenew: false } as const;
const ROUND_TRIP_MS = 8;

describe('The grant of a cancelled call', () => {
  const masters = useVirtualMasters();
  const sandbox = createSandbox();
  afterEach(() => sandbox.restore());

  const isLocked = (): boolean => masters.all.filter((server) => hasKey(server, 'key')).length > 1;

  /** Starts two calls for `key`, of which the first is cancelled in flight, and waits for the second. */
  async function inherit(lock: RedisLock, former: object = {}, next = former): Promise<[Lease, number]> {
    const { signal, roundCount } = abortInFlight(sandbox);
    const rejection = rejectionOf(lock.mutex('key', OPTIONS).acquire({ ...former, signal }));
    const lease = await masters.run(lock.mutex('key', OPTIONS).acquire(next));
    expect(await masters.run(rejection)).to.equal(signal.reason);
    return [lease, roundCount()];
  }

  it('goes to the next call, whose lease excludes others until it is released', async () => {
    const [lock, other] = [await masters.open(), await masters.open()];

    const [lease, rounds] = await inherit(lock);

    expect(rounds).to.equal(1);
    expect(await masters.run(other.mutex('key', { ttl: TTL_MS }).tryAcquire())).to.equal(null);
    expect((await masters.run(lease.release())).kind).to.equal('released');
    expect(isLocked()).to.equal(false);
  });

  for (const [setting, former, next] of [
    ['another TTL', {}, { ttl: TTL_MS / 2 }],
    ['a maxHold below the TTL', {}, { maxHold: TTL_MS / 2 }],
    ['a fencing token', {}, { fencing: true }],
    ['no fencing token', { fencing: true }, {}],
  ] as const) {
    it(`is released if the next call wants ${setting}`, async () => {
      const [lease, rounds] = await inherit(await masters.open(), former, next);

      expect(rounds).to.equal(2);
      expect(lease.fencingToken !== null).to.equal('fencing' in next);
    });
  }

  for (const [permits, isTakenOver] of [
    [1, false],
    [2, true],
  ] as const) {
    it(`of two permits ${isTakenOver ? 'goes' : 'does not go'} to a call that has ${permits}`, async () => {
      const lock = await masters.open({}, 1);
      const { signal } = abortInFlight(sandbox);
      const offer = sandbox.spy(Heir.prototype, 'offer');
      // The first two calls contend, and the third sleeps behind them.
      const calls = [
        lock.semaphore('key', 2, OPTIONS).withLock(() => {}, { signal }),
        lock.semaphore('key', 2, OPTIONS).withLock(() => sleep(ROUND_TRIP_MS)),
        lock.semaphore('key', permits, OPTIONS).withLock(() => {}),
      ];

      await masters.run(Promise.allSettled(calls));

      expect(offer.returnValues).to.deep.equal([isTakenOver]);
    });
  }

  it('is released before the call rejects, if the next call has the same signal', async () => {
    const mutex = (await masters.open()).mutex('key', OPTIONS);
    const { signal } = abortInFlight(sandbox);
    const first = mutex.acquire({ signal }).catch(isLocked);
    void inBackground(mutex.acquire({ signal }));

    expect(await masters.run(first)).to.equal(false);
  });

  it('goes on to a third call, if the second is cancelled just after it has taken the grant over', async () => {
    const lock = await masters.open();
    const { signal, roundCount } = abortInFlight(sandbox);
    const second = new AbortController();
    const offer = sandbox.stub(Heir.prototype, 'offer').callsFake(function (this: Heir, ...args) {
      const isTaken = offer.wrappedMethod.apply(this, args);
      second.abort();
      return isTaken;
    });
    const calls = [signal, second.signal, null].map((each) => lock.mutex('key', OPTIONS).acquire({ signal: each }));

    const results = await masters.run(Promise.allSettled(calls));

    expect(results.map(({ status }) => status)).to.deep.equal(['rejected', 'rejected', 'fulfilled']);
    expect(roundCount()).to.equal(1);
  });

  it('is released if close has cancelled the call', async () => {
    const lock = await masters.open();
    const calls = [1, 2].map(() => codeOf(lock.mutex('key', OPTIONS).acquire()));
    await masters.advance(1);

    await masters.run(lock.close());

    expect(await Promise.all(calls)).to.deep.equal(['CLOSED', 'CLOSED']);
    expect(isLocked()).to.equal(false);
  });

  describe('that a later call has taken over', () => {
    const DELAY_MS = 300;

    /** The second call starts only when most of the first one's round is over. */
    async function inheritLate(lock: RedisLock, options: object = {}): Promise<Lease> {
      for (const server of masters.all) server.hang(DELAY_MS);
      const { signal, roundCount } = abortInFlight(sandbox);
      void inBackground(lock.acquireLease('former', 'key', TTL_MS, { ...options, signal }));
      await masters.advance(DELAY_MS - 10);
      const lease = await masters.run(lock.acquireLease('heir', 'key', TTL_MS, { timeout: TTL_MS, ...options }));
      expect(roundCount()).to.equal(1);
      return lease;
    }

    it('is valid from the start of the round', async () => {
      const lease = await inheritLate(await masters.open());

      expect(lease.remaining()).to.be.within(TTL_MS - 2 * DELAY_MS, TTL_MS - DELAY_MS);
    });

    it('is reported for that call alone, with an attempt that is no longer than its wait', async () => {
      const lock = await masters.open();
      const emit = sandbox.spy(Observer.prototype, 'emit');

      await inheritLate(lock);

      const [acquired, ...others] = emit.args.flat().filter((event) => event.kind === 'acquired');
      expect(others).to.have.length(0);
      expect(acquired?.context).to.equal('heir');
      expect(acquired?.waitedMs).to.be.below(DELAY_MS / 2);
      expect(acquired?.tookMs).to.be.at.most(acquired?.waitedMs ?? 0);
    });

    it('has a fencing token between those of the previous holder and the next', async () => {
      const [lock, other] = [await masters.open(), await masters.open()];
      const tokenOfOther = (): Promise<number> =>
        masters.run(other.mutex('key', { ...OPTIONS, fencing: true }).withLock(({ fencingToken }) => fencingToken));
      const before = await tokenOfOther();

      const lease = await inheritLate(lock, { fencing: true });
      await masters.run(lease.release());

      expect(lease.fencingToken).to.be.within(before + 1, (await tokenOfOther()) - 1);
    });

    it('is renewed until the maxHold of that call', async () => {
      const [lease, rounds] = await inherit(await masters.open(), {}, { autoRenew: true, maxHold: 3 * TTL_MS });

      await masters.advance(2.5 * TTL_MS);
      expect([rounds, lease.isValid(), isLocked()]).to.deep.equal([1, true, true]);
      await masters.advance(0.6 * TTL_MS);
      expect([lease.isValid(), isLocked()]).to.deep.equal([false, false]);
    });

    it('can be handed over', async () => {
      const other = await masters.open();
      const [lease] = await inherit(await masters.open());

      const adopted = await masters.run(other.adoptLease(null, lease.handOver()));

      expect((await masters.run(adopted.release())).kind).to.equal('released');
    });

    it('can be re-entered by a nested call', async () => {
      const lock = await masters.open();
      const { signal, roundCount } = abortInFlight(sandbox);
      const mutex = lock.mutex('key', OPTIONS);
      void inBackground(mutex.acquire({ signal }));

      const result = await masters.run(mutex.withLock((within) => mutex.withLock(() => 'nested', { within })));

      expect([result, roundCount()]).to.deep.equal(['nested', 1]);
    });
  });

  describe('in a backlog whose signals are deadlines', () => {
    const KINDS: Readonly<Record<string, (lock: RedisLock) => Locker>> = {
      'a mutex': (lock) => lock.mutex('key'),
      'a list': (lock) => lock.mutex(['key', 'other']),
      'a semaphore': (lock) => lock.semaphore('key', 2),
      'a writer': (lock) => lock.readWriteLock('key').write,
    };
    const DEADLINE_MS = 100;

    /** A call arrives every 2 ms for a second. Returns how many are served once the backlog has built up. */
    async function countServed(locker: Locker, limit: 'timeout' | 'signal'): Promise<number> {
      let count = 0;
      const calls: Promise<unknown>[] = [];
      while (calls.length < 500) {
        const controller = new AbortController();
        setTimeout(() => controller.abort(), DEADLINE_MS);
        const options = limit === 'signal' ? { timeout: TTL_MS, signal: controller.signal } : { timeout: DEADLINE_MS };
        const work = (): Promise<void> => {
          if (calls.length > DEADLINE_MS) count += 1;
          return sleep(ROUND_TRIP_MS);
        };
        calls.push(inBackground(locker.withLock(work, { ttl: TTL_MS, ...options })));
        await masters.advance(2);
      }
      await masters.run(Promise.allSettled(calls));
      return count;
    }

    for (const [kind, lockerOf] of Object.entries<(lock: RedisLock) => Locker>({
      readers: (lock) => lock.readWriteLock('key').read,
      'a large semaphore': (lock) => lock.semaphore('key', 1_000),
    })) {
      for (const masterCount of [1, 3]) {
        it(`lets ${kind} with different TTLs recover from a refusal on ${masterCount} masters`, async () => {
          const [locker, blocker] = [
            lockerOf(await masters.open({}, masterCount)),
            await masters.open({}, masterCount),
          ];
          const blocking = kind === 'readers' ? blocker.mutex('key') : blocker.semaphore('key', 1_000);
          const holds = Array.from({ length: kind === 'readers' ? 1 : 1_000 }, () => blocking.acquire(OPTIONS));
          const leases = await masters.run(Promise.all(holds));
          const calls: Promise<unknown>[] = [];
          while (calls.length < 500) {
            if (calls.length === DEADLINE_MS) for (const lease of leases) void lease.release();
            const controller = new AbortController();
            setTimeout(() => controller.abort(), DEADLINE_MS);
            const options = { ttl: TTL_MS + calls.length, timeout: TTL_MS, signal: controller.signal };
            calls.push(inBackground(locker.withLock(() => {}, options)));
            await masters.advance(2);
          }
          const latest = (await masters.run(Promise.allSettled(calls))).slice(-200);

          expect(latest.filter(({ status }) => status === 'rejected')).to.have.length(0);
        });
      }
    }

    for (const [kind, lockerOf] of Object.entries(KINDS)) {
      for (const masterCount of [1, 3]) {
        it(`keeps ${kind} serving on ${masterCount} masters, at least half as fast as with timeouts`, async () => {
          const locker = lockerOf(await masters.open({}, masterCount));

          const [withTimeouts, withSignals] = [
            await countServed(locker, 'timeout'),
            await countServed(locker, 'signal'),
          ];

          expect(withTimeouts).to.be.above(20);
          expect(withSignals).to.be.above(withTimeouts / 2);
        });
      }
    }
  });
});

describe('The grant of a cancelled call on memory://', () => {
  const sandbox = createSandbox();
  afterEach(() => {
    sandbox.restore();
    resetMemoryLocks();
  });

  it('goes to the next call although the fake timers of a test stand still', async () => {
    const lock = new RedisLock('memory://heirs');
    await lock.open();
    sandbox.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'setImmediate', 'clearImmediate', 'Date'] });
    const { signal, roundCount } = abortInFlight(sandbox);
    const rejection = rejectionOf(lock.mutex('key', OPTIONS).acquire({ signal }));

    const result = await lock.mutex('key', OPTIONS).withLock(() => 'served');

    expect([result, await rejection, roundCount()]).to.deep.equal(['served', signal.reason, 1]);
    await lock.close();
  });
});
