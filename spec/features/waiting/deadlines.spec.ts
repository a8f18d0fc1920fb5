import { expect } from 'chai';
import { ConflictException, ConnectionException } from 'pip-services4-commons-node';
import { createSandbox } from 'sinon';
import type { RedisLock } from '../../../lib';
import { Rounds } from '../../../lib/quorum/Rounds';
import { until } from '../../support/until';
import { addressesOf, LONG, setForeignLock, thrownBy, useLocks, useMasters } from '../../support/locks';
import { acquireEverywhere, inBackground, channelsOn, NO_POLLING, untilWaiting } from '../../support/waiting';

describe('An acquire with a timeout', () => {
  const sandbox = createSandbox();
  const locks = useLocks();
  const masters = useMasters(3);

  const open = (options: object = NO_POLLING): Promise<RedisLock> =>
    locks.open({ connections: addressesOf(masters), options: { node_timeout: LONG, ...options } });
  const setForeignLocks = (): Promise<unknown> => Promise.all(masters.map((master) => setForeignLock(master, 'key')));
  const acquire = (lock: RedisLock, timeout?: number): Promise<void> => lock.acquireLock('123', 'key', LONG, timeout);
  const killTwo = async (lock: RedisLock): Promise<void> => {
    await Promise.all(masters.slice(1).map((master) => master.kill()));
    const areUnavailable = (): boolean =>
      lock
        .getStatus()
        .masters.slice(1)
        .every(({ state }) => state === 'unavailable');
    await until(areUnavailable, 'two masters are unavailable');
  };

  afterEach(() => sandbox.restore());

  for (const [how, options] of [
    ['gets no notification', NO_POLLING],
    ['polls', { retry_timeout: 7, retry_jitter: 3, notify: false }],
  ] as const) {
    it(`never ends before its timeout when it ${how}`, async () => {
      await setForeignLocks();
      const lock = await open(options);
      const timeouts = [1, 2, 5, 10, 17, 30, 50, 50, 73, 100];
      const tookMs = await Promise.all(
        timeouts.map(async (timeout) => {
          const startedMs = performance.now();
          await thrownBy(acquire(lock, timeout), ConflictException, 'LOCK_TIMEOUT');
          return performance.now() - startedMs;
        }),
      );

      expect(tookMs.filter((ms, index) => ms < (timeouts[index] ?? 0))).to.eql([]);
      expect(lock.getStatus().waiters).to.equal(0);
    });
  }

  it("reports the masters' last replies in LOCK_TIMEOUT, for every queued caller @real-masters", async () => {
    await setForeignLocks();
    const lock = await open();
    const spy = sandbox.spy(Rounds.prototype, 'acquire');
    void inBackground(acquire(lock, LONG));
    expect(await spy.firstCall.returnValue).to.include({ kind: 'taken' });
    const calls = [50, 50].map((timeout) =>
      inBackground(thrownBy(acquire(lock, timeout), ConflictException, 'LOCK_TIMEOUT')),
    );
    for (const { details } of await Promise.all(calls)) {
      expect(details.getAsString('key')).to.equal('key');
      // Two of the three masters are enough to decide the attempt.
      expect(details.getAsString('masters').match(/:\d+: [^\d(]+ \d+ ms/g)).to.have.length.at.least(2);
    }
    expect(lock.getStatus().waiters).to.equal(1);
  });

  it('throws LOCK_TIMEOUT without a request to the masters while its own instance holds the lock', async () => {
    const lock = await open();
    await acquire(lock);
    const spy = sandbox.spy(Rounds.prototype, 'acquire');
    for (const timeout of [0, 30]) {
      const { details } = await thrownBy(acquire(lock, timeout), ConflictException, 'LOCK_TIMEOUT');
      expect(details.getAsNullableString('masters')).to.be.oneOf([null, '']);
    }
    expect(spy.callCount).to.equal(0);
  });

  it('throws NO_QUORUM for every queued caller when the masters are down @real-masters', async () => {
    const lock = await open({ retry_timeout: 10 });
    await killTwo(lock);
    const calls = [60, 40, 40].map((timeout) =>
      inBackground(thrownBy(acquire(lock, timeout), ConnectionException, 'NO_QUORUM')),
    );
    for (const { details } of await Promise.all(calls)) {
      const reasons = details.getAsString('masters');
      for (const { port } of masters.slice(1)) expect(reasons).to.include(`127.0.0.1:${port}: unreachable`);
    }
  });

  it('does not count attempts after a notification as retries @real-masters', async () => {
    const [holder, waiter] = [await open(), await open({ ...NO_POLLING, retries: 1 })];
    await acquireEverywhere(holder, masters);
    const acquired = inBackground(waiter.acquireLock('123', 'key', LONG));
    await untilWaiting(masters, 'key');
    const spy = sandbox.spy(Rounds.prototype, 'acquire');
    const [first] = masters;
    for (let notifications = 1; notifications <= 5; notifications += 1) {
      // Simulate a notification for a lock that another waiter has already taken.
      await first?.command('PUBLISH', String(await channelsOn(first)), ':key');
      await until(() => spy.callCount === notifications, 'the waiter has tried again');
    }
    expect(waiter.getStatus()).to.include({ held: 0, waiters: 1 });
    await holder.releaseLock('123', 'key');
    await acquired;
  });
});
