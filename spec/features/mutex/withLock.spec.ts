import { expect } from 'chai';
import { ConflictException } from 'pip-services4-commons-node';
import { spy } from 'sinon';
import type { Lease, LeaseOptions } from '../../../lib';
import { Renewer } from '../../../lib/lease/Renewer';
import { until } from '../../support/until';
import { existsOnNone, LONG, thrownBy, useLocks, useMasters } from '../../support/locks';

describe('The callback of withLock', () => {
  const locks = useLocks();
  const masters = useMasters(3);
  const open = locks.opener(masters, { retry_timeout: 10, node_timeout: LONG });
  const isFree = (): Promise<boolean> => existsOnNone(masters, 'key');

  /** Returns the error with which the promise rejects. */
  const rejection = (promise: Promise<unknown>): Promise<unknown> =>
    promise.then(
      () => expect.fail('the promise resolved'),
      (error: unknown) => error,
    );
  const loss = (lease: Lease): Promise<void> =>
    new Promise((resolve) => lease.signal.addEventListener('abort', () => resolve(), { once: true }));

  it('runs while the lock is held, and withLock returns its result after the release', async () => {
    const lock = await open();
    const result = await lock.withLock('123', 'key', LONG, async (lease) => {
      expect(lease.isValid()).to.equal(true);
      expect(await lock.tryAcquireLock('123', 'key', LONG)).to.equal(false);
      return 42;
    });

    expect(result).to.equal(42);
    await until(isFree, 'the key is free');
    expect(lock.getStatus().held).to.equal(0);
  });

  it('can run with options and several keys', async () => {
    const lock = await open();
    const keys = await lock.withLock('123', ['b', 'a'], LONG, { autoRenew: true, timeout: 10 }, async (lease) => {
      expect(await lock.tryAcquireLock('123', 'a', LONG)).to.equal(false);
      return lease.keys;
    });

    expect(keys).to.eql(['b', 'a']);
  });

  for (const [how, fail] of [
    ['rejects with', async (error: Error) => Promise.reject(error)],
    [
      'throws',
      (error: Error): Promise<never> => {
        throw error;
      },
    ],
  ] as const) {
    it(`has the error that it ${how} passed on, and the lock is released`, async () => {
      const lock = await open();
      const error = new Error('application error');

      expect(await rejection(lock.withLock('123', 'key', LONG, () => fail(error)))).to.equal(error);
      await until(isFree, 'the key is free');
    });
  }

  /** Returns the TTL with which withLock schedules renewals, or null if it schedules none. */
  const renewedMs = async (ttlMs: number, ...options: [LeaseOptions | undefined] | []): Promise<number | null> => {
    const lock = await open();
    // No renewal is due during the test, so spy on the scheduling instead.
    const add = spy(Renewer.prototype, 'add');
    try {
      const callback = async (): Promise<void> => {};
      await (options.length === 0
        ? lock.withLock('123', 'key', ttlMs, callback)
        : lock.withLock('123', 'key', ttlMs, options[0] as LeaseOptions, callback));
      return add.firstCall?.args[1] ?? null;
    } finally {
      add.restore();
    }
  };

  it('runs under a lock that is renewed by default', async () => {
    expect(await renewedMs(LONG)).to.equal(LONG);
    expect(await renewedMs(LONG, { timeout: 10, autoRenew: null })).to.equal(LONG);
    // JavaScript callers often forward an options argument that is undefined.
    expect(await renewedMs(LONG, undefined)).to.equal(LONG);
  });

  it('leaves no renewal scheduled, however the lease ends', async () => {
    const lock = await open();
    const remove = spy(Renewer.prototype, 'remove');
    try {
      for (const end of [
        async () => {},
        async (lease: Lease) => void lease.handOver(),
        async (lease: Lease) => void (await lease.release({ keepFor: 10 })),
      ]) {
        const key = `key ${remove.callCount}`;
        const ended = await lock.withLock('123', key, LONG, async (lease) => end(lease).then(() => lease));
        expect(remove.lastCall.args[0]).to.equal(ended);
      }
      expect(remove.callCount).to.equal(3);
    } finally {
      remove.restore();
    }
  });

  it('holds the lock for at most maxHold', async () => {
    const lock = await open();
    await lock.withLock('123', 'key', LONG, { maxHold: LONG / 2 }, async (lease) => {
      expect(lease.remaining()).to.be.at.most(LONG / 2);
      await lease.extend(LONG);
      expect(lease.remaining()).to.be.at.most(LONG / 2);
    });
  });

  for (const [what, end] of [
    ['result', async () => 42],
    ['error', async () => Promise.reject(new Error('application error'))],
  ] as const) {
    it(`has its ${what} passed on even if the release fails @real-masters`, async () => {
      const lock = await open();
      const call = lock.withLock('123', 'key', LONG, async () => {
        await Promise.all(masters.map((master) => master.kill()));
        return end();
      });
      const settled = await call.then(
        (result) => ({ result }),
        (error: Error) => ({ error: error.message }),
      );

      expect(settled).to.eql(what === 'result' ? { result: 42 } : { error: 'application error' });
    });
  }

  describe('that loses its lock', () => {
    it('sees the signal abort, and withLock throws LOCK_LOST with the result', async () => {
      const lock = await open();
      const call = lock.withLock('123', 'key', 60, { timeout: LONG, autoRenew: false }, async (lease) => {
        await loss(lease);
        return { rows: 7 };
      });
      const thrown = await thrownBy(call, ConflictException, 'LOCK_LOST');

      expect(thrown).to.have.property('result').that.eqls({ rows: 7 });
    });

    it('makes withLock throw LOCK_LOST even if it never read the signal', async () => {
      const lock = await open();
      const call = lock.withLock('123', 'key', 60, { timeout: LONG, autoRenew: false }, async (lease) => {
        await until(() => !lease.isValid(), 'the lease has expired');
        return 42;
      });

      expect(await thrownBy(call, ConflictException, 'LOCK_LOST')).to.have.property('result', 42);
    });

    it('has its own error passed on instead of LOCK_LOST', async () => {
      const lock = await open();
      const error = new Error('application error');
      const call = lock.withLock('123', 'key', 60, { timeout: LONG, autoRenew: false }, async (lease) => {
        await loss(lease);
        throw error;
      });

      expect(await rejection(call)).to.equal(error);
    });
  });

  it('can release the lock itself', async () => {
    const lock = await open();
    const result = await lock.withLock('123', 'key', LONG, async (lease) => {
      await lease.release();
      return 42;
    });

    expect(result).to.equal(42);
  });
});
