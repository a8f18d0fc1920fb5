import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect } from 'chai';
import { Redis } from 'ioredis';
import sinon from 'sinon';
import * as ours from '../../../lib';
import { isTransientOpenError } from '../../../lib/quorum/openErrors';
import { codeOf } from '../../support/codeOf';
import { gate } from '../../support/gate';
import { addressesOf, GENEROUS_TIMEOUTS, LONG, useMasters } from '../../support/locks';
import { otherCopy } from './otherCopy';

type Copy = typeof ours;

const missing = (): null => null;

describe('Two copies of the package', () => {
  const masters = useMasters(1);
  const cleanups: (() => unknown)[] = [];
  let theirs: Copy;

  before(() => void (theirs = otherCopy()));
  afterEach(async () => {
    sinon.restore();
    for (const cleanup of cleanups.splice(0)) await cleanup();
  });

  function lockOf(copy: Copy, options: object = {}, config: object = { connections: addressesOf(masters) }) {
    const lock = new copy.RedisLock({ ...config, options: { ...GENEROUS_TIMEOUTS, ttl: LONG, ...options } });
    cleanups.push(() => lock.close());
    return lock;
  }

  /** Counters that keep the sum of each counter and the last value of each gauge. */
  function recordInto(values: Record<string, number>): object {
    return {
      increment: (name: string, count: number) => void (values[name] = (values[name] ?? 0) + count),
      last: (name: string, value: number) => void (values[name] = value),
      stats: () => {},
    };
  }

  describe('with a recipe of one and a lock of the other', () => {
    it('compute a missing value', async () => {
      expect(await ours.singleFlight(lockOf(theirs))('price', { get: missing, compute: () => 42 })).to.equal(42);
    });

    it('throw DEADLOCK for a flight that waits for itself', async () => {
      const flight = ours.singleFlight(lockOf(theirs), { timeout: 5_000 });
      const compute = async (): Promise<unknown> => await flight('price', { get: missing, compute: () => 42 });

      expect(await codeOf(flight('price', { get: missing, compute }))).to.equal('DEADLOCK');
    });

    it('throw DEADLOCK for two flights that wait for each other', async () => {
      const lock = lockOf(theirs);
      const [first, second] = [gate(), gate()];
      const needs = (copy: Copy, key: string, other: string, own: typeof first): Promise<unknown> => {
        const flight = copy.singleFlight(lock, { timeout: 5_000 });
        const compute = async (): Promise<unknown> => {
          own.open();
          await Promise.all([first.passed, second.passed]);
          return await codeOf(flight(other, { get: missing, compute: () => 'computed' }));
        };
        return flight(key, { get: missing, compute });
      };

      const results = await Promise.all([needs(ours, 'a', 'b', first), needs(theirs, 'b', 'a', second)]);

      expect(results).to.have.members(['DEADLOCK', 'computed']);
    });

    it('report a failure to open with its own error, and count it', async () => {
      const values: Record<string, number> = {};
      const mutex = lockOf(theirs, { counters: recordInto(values) }, {}).mutex('job');

      expect(await codeOf(ours.oncePer(mutex, LONG, () => {}))).to.equal('NO_CONNECTION');
      expect(await codeOf(ours.campaign(mutex, () => {}))).to.equal('NO_CONNECTION');
      expect(values).to.include({ 'redlock.failed': 2 });
    });
  });

  describe('with a call of one nested in a callback of the other', () => {
    const mutexes = (options: ours.MutexOptions = {}): [ours.Locker, ours.Locker] => [
      lockOf(theirs).mutex('key'),
      lockOf(ours).mutex('key', { timeout: 5_000, ...options }),
    ];

    it('throw DEADLOCK', async () => {
      const [outer, inner] = mutexes();

      expect(await outer.withLock(async () => await codeOf(inner.withLock(() => {})))).to.equal('DEADLOCK');
    });

    it('throw DEADLOCK for a writer inside a reader', async () => {
      const { read } = lockOf(theirs).readWriteLock('key');
      const { write } = lockOf(ours).readWriteLock('key', { timeout: 5_000 });

      expect(await read.withLock(async () => await codeOf(write.withLock(() => {})))).to.equal('DEADLOCK');
    });

    it('re-enter with a lease, and with a nested lease', async () => {
      const [outer, inner] = mutexes();
      const innermost = (within: ours.Lease): Promise<boolean> => outer.withLock((held) => held.isValid(), { within });

      expect(await outer.withLock((within) => inner.withLock(innermost, { within }))).to.equal(true);
    });

    it('re-enter through the async context', async () => {
      const [outer, inner] = mutexes({ reentrant: true });
      // The timer cuts the stack trace, so only the context can name the holder.
      const fromTimer = (): Promise<string> =>
        new Promise((resolve) => setImmediate(() => resolve(inner.withLock(() => 'entered'))));

      expect(await outer.withLock(fromTimer)).to.equal('entered');
    });

    it('run the nested callbacks of both one after the other', async () => {
      const [outer, inner] = mutexes();
      await inner.withLock(() => {});
      const steps: string[] = [];
      const work = async (): Promise<void> => {
        steps.push('start');
        await nextTurn();
        steps.push('end');
      };

      await outer.withLock((within) => Promise.all([outer, inner].map((mutex) => mutex.withLock(work, { within }))));

      expect(steps).to.deep.equal(['start', 'end', 'start', 'end']);
    });

    it('abort the nested lease when the outer one ends', async () => {
      const [outer, inner] = mutexes();
      const within = await outer.acquire();
      const onAbort = sinon.spy();
      (await inner.acquire({ within })).signal.addEventListener('abort', onAbort);

      await within.release();

      expect(onAbort.callCount).to.equal(1);
    });
  });

  it('keep apart the gauges that they report to the same counters', async () => {
    const values: Record<string, number> = {};
    const counters = recordInto(values);

    await lockOf(theirs, { counters }).open();
    await lockOf(ours, { counters }).open();

    expect(values).to.include.keys('redlock.lock.held', 'redlock.lock_2.held');
  });

  it('give their instances different owner names', async () => {
    const owners: unknown[] = [];
    for (const lock of [lockOf(otherCopy()), lockOf(otherCopy())]) {
      await lock.mutex('key').withLock(async () => owners.push((await lock.inspect('key')).holders[0]?.owner));
    }

    expect(new Set(owners).size).to.equal(2);
  });

  describe('with the Redlock class', () => {
    function redlockOf(copy: Copy, options: object = {}): ours.Redlock {
      const client = new Redis(masters[0]?.port ?? 0, '127.0.0.1');
      const redlock = new copy.Redlock([client], { retryCount: 0, options: { ...GENEROUS_TIMEOUTS, ...options } });
      cleanups.push(() => redlock.quit());
      return redlock;
    }

    it("end each other's leases", async () => {
      const values: Record<string, number> = {};
      const redlock = redlockOf(theirs, { counters: recordInto(values) });

      await redlockOf(ours).release(await redlock.acquire(['key'], LONG));

      expect(values).to.include({ 'redlock.released': 1 });
    });

    it("recognize each other's errors with instanceof", async () => {
      const redlock = redlockOf(theirs);
      const reported: Error[] = [];
      redlock.on('error', (error) => reported.push(error));
      await redlock.acquire(['key'], LONG);

      const error = await redlock.acquire(['key'], LONG).catch((thrown: unknown) => thrown);

      expect(error).to.be.instanceOf(ours.ExecutionError).and.not.instanceOf(ours.ResourceLockedError);
      expect(reported[0]).to.be.instanceOf(ours.ResourceLockedError);
    });

    it('keep instanceof exact for a subclass of an error, and for other values', () => {
      class Subclass extends ours.ExecutionError {}

      expect(new Subclass('', [])).to.be.instanceOf(Subclass).and.instanceOf(theirs.ExecutionError);
      expect(new ours.ExecutionError('', [])).not.to.be.instanceOf(Subclass);
      for (const value of [null, 'text', new Error()]) expect(value).not.to.be.instanceOf(ours.ExecutionError);
    });
  });

  it('do not wait out a wrong password as if it were an outage', async () => {
    const connection = `redis://nobody:wrong@127.0.0.1:${masters[0]?.port}`;
    const error = await lockOf(theirs, {}, { connection })
      .open()
      .catch((thrown: unknown) => thrown);

    expect(ours.isLockError(error, 'NO_QUORUM')).to.equal(true);
    expect(isTransientOpenError(error)).to.equal(false);
  });

  describe('on memory://', () => {
    const mutexOf = (copy: Copy): ours.Locker => lockOf(copy, {}, { connection: 'memory://copies' }).mutex('key');

    function twoCopiesIn(environment: string): readonly [Copy, Copy] {
      sinon.stub(process, 'env').value({ ...process.env, NODE_ENV: environment });
      return [otherCopy(), otherCopy()];
    }

    it("exclude each other, and reset each other's locks", async () => {
      const [first, second] = twoCopiesIn('development');
      await mutexOf(first).acquire();

      expect(await mutexOf(second).tryAcquire()).to.equal(null);
      second.resetMemoryLocks();
      expect(await mutexOf(first).tryAcquire()).not.to.equal(null);
    });

    it('start empty in tests, which reload their modules for that purpose', async () => {
      const [first, second] = twoCopiesIn('test');
      await mutexOf(first).acquire();

      expect(await mutexOf(second).tryAcquire()).not.to.equal(null);
    });
  });
});
