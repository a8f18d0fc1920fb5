import { Socket } from 'node:net';
import { expect } from 'chai';
import { ConflictException } from 'pip-services4-commons-node';
import { createSandbox } from 'sinon';
import type { RedisLock } from '../../../lib';
import { Rounds } from '../../../lib/quorum/Rounds';
import { until } from '../../support/until';
import { addressesOf, existsOnNone, LONG, thrownBy, useLocks, useMasters } from '../../support/locks';
import { inBackground, NO_POLLING, promptly } from '../../support/waiting';

const COUNT = 50;
const indices = Array.from({ length: COUNT }, (_, index) => index);

for (const size of [1, 3, 5]) {
  describe(`Callers of one instance that wait for a lock, on ${size} masters`, () => {
    const sandbox = createSandbox();
    const locks = useLocks();
    const masters = useMasters(size);
    let lock: RedisLock;

    beforeEach(async () => {
      lock = await locks.open({ connections: addressesOf(masters), options: NO_POLLING });
    });
    afterEach(() => sandbox.restore());

    it('acquire it in the order of their calls, with one attempt each', async () => {
      const spy = sandbox.spy(Rounds.prototype, 'acquire');
      const served: number[] = [];
      const holders = new Set<number>();
      const visit = async (index: number): Promise<void> => {
        await lock.acquireLock('123', 'key', LONG, LONG);
        holders.add(index);
        expect([...holders]).to.eql([index]);
        served.push(index);
        await new Promise((resolve) => setImmediate(resolve));
        holders.delete(index);
        await lock.releaseLock('123', 'key');
      };
      const visits = indices.map((index) => inBackground(visit(index)));
      expect(lock.getStatus().waiters).to.equal(COUNT);
      await promptly(Promise.all(visits), 'all callers are served');

      expect(served).to.eql(indices);
      expect(spy.callCount).to.equal(COUNT);
      expect(lock.getStatus()).to.include({ held: 0, waiters: 0 });
    });

    it('send no request while another caller holds the lock', async () => {
      await lock.acquireLock('123', 'key', LONG);
      const spy = sandbox.spy(Rounds.prototype, 'acquire');
      for (let count = 0; count < COUNT; count += 1) void inBackground(lock.acquireLock('123', 'key', LONG, LONG));
      await lock.acquireLock('123', 'another key', LONG);

      expect(spy.callCount).to.equal(1);
      expect(lock.getStatus()).to.include({ held: 2, waiters: COUNT });
    });

    for (const [where, callFrom] of [
      ['a promise', (call: () => Promise<void>) => Promise.resolve().then(call)],
      ['a timer', (call: () => Promise<void>) => new Promise<void>((resolve) => setTimeout(() => resolve(call())))],
    ] as const) {
      it(`send their acquire in the same write as a release that is called from ${where} @real-masters`, async () => {
        await lock.acquireLock('123', 'key', LONG);
        const next = inBackground(lock.acquireLock('123', 'key', LONG, LONG));
        const writes = (['_write', '_writev'] as const).map((name) => sandbox.spy(Socket.prototype, name));
        const released = callFrom(() => lock.releaseLock('123', 'key'));
        await promptly(next, 'the next caller has the lock');
        await released;

        // The masters of REDIS_MASTERS are behind proxies in this process, whose own writes must not count.
        const ports = writes.flatMap(({ thisValues }) => (thisValues as Socket[]).map(({ remotePort }) => remotePort));
        expect(ports.filter((port) => masters.some((master) => master.port === port))).to.have.length(size);
      });
    }

    it('send their acquire right after the release, without waiting for its reply', async () => {
      await lock.acquireLock('123', 'key', LONG);
      const next = inBackground(lock.acquireLock('123', 'key', LONG, LONG));
      const spy = sandbox.spy(Rounds.prototype, 'acquire');
      const released = lock.releaseLock('123', 'key');
      for (let microtask = 0; microtask < 20; microtask += 1) await Promise.resolve();

      expect(spy.callCount).to.equal(1);
      await Promise.all([released, promptly(next, 'the next caller has the lock')]);
    });

    it('acquire it in order when callers ahead of and behind them give up', async () => {
      await lock.acquireLock('123', 'key', LONG);
      const served: number[] = [];
      const calls = [30, LONG, 30, 30, LONG, LONG, 30].map((timeout, index) =>
        inBackground(
          lock.acquireLock('123', 'key', LONG, timeout).then(async () => {
            served.push(index);
            await lock.releaseLock('123', 'key');
          }),
        ),
      );
      const impatient = calls.filter((_, index) => ![1, 4, 5].includes(index));
      await Promise.all(impatient.map((call) => thrownBy(call, ConflictException, 'LOCK_TIMEOUT')));
      expect(lock.getStatus().waiters).to.equal(3);
      await lock.releaseLock('123', 'key');
      await promptly(
        Promise.all(calls.filter((_, index) => [1, 4, 5].includes(index))),
        'the remaining callers are served',
      );

      expect(served).to.eql([1, 4, 5]);
    });

    it('acquire it when the holder shortens its lease', async () => {
      const lease = await lock.acquireLease('123', 'key', LONG);
      const next = inBackground(lock.acquireLock('123', 'key', LONG, LONG));
      // The lease expires soon, whether this extension succeeds or not.
      await lease.extend(50).catch(() => {});
      await promptly(next, 'the next caller has the lock');
    });

    it('acquire it when the holder lets its lock expire', async () => {
      // The TTL must outlast a slow round. A grant that arrives after it is discarded, and polling is effectively off.
      const ttl = 1000;
      await lock.acquireLock('123', 'key', ttl, LONG);
      const waiting = [0, 1].map(() => inBackground(lock.acquireLock('123', 'key', ttl, LONG)));
      await promptly(Promise.all(waiting), 'each caller has had the lock');

      expect(lock.getStatus()).to.include({ waiters: 0 });
      await until(() => existsOnNone(masters, 'key'), 'no master has the lock');
    });
  });
}
