import { Socket } from 'node:net';
import { setImmediate as endOfTurn, setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'chai';
import sinon from 'sinon';
import type { RedisLock } from '../../../lib';
import { blockEventLoop } from '../../support/block';
import { TIMERS, useFakeTimerScope } from '../../support/fakeTimers';
import { existsOnAll, existsOnNone, LONG, useLocks, useMasters, useProxies } from '../../support/locks';
import { makeBusy } from '../../support/makeBusy';
import { untilReady } from '../../support/readiness';
import { until } from '../../support/until';

/** Runs each function in a callback, and so in a tick, of its own. All of them run in one turn of the event loop. */
function inOneTurn<T>(calls: readonly (() => T | Promise<T>)[]): Promise<T[]> {
  return Promise.all(calls.map((call) => new Promise<T>((resolve) => setImmediate(() => resolve(call())))));
}

/** Returns a function that counts the socket writes from now on that contain the text. */
function countWrites(text: string): () => number {
  const write = sinon.spy(Socket.prototype, 'write');
  // A proxy in this process forwards the same text, but as a buffer.
  return () => write.args.filter(([data]) => typeof data === 'string' && data.includes(text)).length;
}

for (const size of [1, 3]) {
  describe(`The commands of a lock with ${size} master(s)`, () => {
    const withFakeTimers = useFakeTimerScope();
    const locks = useLocks();
    const masters = useMasters(size);
    const open = locks.opener(masters, { restart_guard: 0 });
    afterEach(() => sinon.restore());

    async function openBusy(options?: object): Promise<RedisLock> {
      const lock = await open(options);
      await untilReady(lock);
      await makeBusy(lock);
      return lock;
    }

    it('share a write if their callbacks run in the same turn of the event loop', async () => {
      const lock = await openBusy();
      const writes = countWrites('request');
      const calls = [1, 2, 3, 4, 5].map((index) => () => lock.tryAcquireLock(null, `request ${index}`, LONG));

      expect(await inOneTurn(calls)).to.eql([true, true, true, true, true]);
      expect(writes()).to.equal(size);
    });

    it('are written before the next callback once only one caller is left', async () => {
      const lock = await openBusy();
      await lock.tryAcquireLock(null, 'first', LONG);
      await until(() => existsOnAll(masters, 'first'), 'all masters have replied');
      const writes = countWrites('lone');

      expect(await inOneTurn<unknown>([() => lock.tryAcquireLock(null, 'lone', LONG), writes])).to.eql([true, size]);
    });

    it('count the wait for a blocking callback against their validity, but not against their timeout', async () => {
      const timeoutMs = 1000;
      const blockedMs = 1100;
      const lock = await openBusy({ node_timeout: timeoutMs });
      const writes = countWrites('delayed');
      const acquiring = endOfTurn().then(() => lock.mutex('delayed', { ttl: LONG }).tryAcquire());
      await endOfTurn();
      expect(writes()).to.equal(0);
      blockEventLoop(blockedMs);
      const lease = await acquiring;

      expect(lease?.remaining()).to.be.within(1, LONG * 0.99 - blockedMs);
      expect(lock.getStatus().masters.map(({ lastError }) => lastError)).to.eql(masters.map(() => null));
    });

    it('are not lost if the lock is closed in the same turn', async () => {
      const lock = await openBusy();
      await lock.acquireLock(null, 'key', LONG);
      await makeBusy(lock, 'further');
      await inOneTurn([() => lock.releaseLock(null, 'key'), () => lock.close(null)]);

      expect(await existsOnNone(masters, 'key')).to.equal(true);
    });

    it('do not wait for the end of the turn if one of them is an extension', async () => {
      const lock = await openBusy();
      const lease = await lock.mutex('held', { ttl: LONG }).acquire();
      await makeBusy(lock, 'further');
      const writes = countWrites('held');
      const [, writtenBefore] = await inOneTurn<unknown>([() => lease.extend(LONG), writes]);

      expect(writtenBefore).to.equal(size);
    });

    it('do not wait for the end of the turn if they are releases in answer to close', async () => {
      const lock = await openBusy();
      const lease = await lock.mutex('held', { ttl: LONG }).acquire();
      lease.signal.addEventListener('abort', () => void lease.release());
      await makeBusy(lock, 'further');
      const writes = countWrites('held');
      const [, writtenBefore] = await inOneTurn<unknown>([() => lock.close(null), writes]);

      expect(writtenBefore).to.equal(size);
    });

    it('do not wait for a fake setImmediate', async () => {
      const lock = await openBusy();
      const isGranted = await withFakeTimers({ toFake: TIMERS }, () => lock.tryAcquireLock(null, 'key', LONG));

      expect(isGranted).to.equal(true);
    });
  });
}

describe('A single caller with one master that lags behind', () => {
  const locks = useLocks();
  const masters = useMasters(3);
  const proxies = useProxies(masters);
  afterEach(() => sinon.restore());

  for (const lagging of [0, 2]) {
    it(`has sent its release to master ${lagging} too when it resolves, so that the process may exit`, async () => {
      const lock = await locks.opener(masters.with(lagging, proxies[lagging] as never), { restart_guard: 0 })();
      await untilReady(lock);
      proxies[lagging]?.hold('down');
      for (const key of ['first', 'second', 'last']) await lock.acquireLock(null, key, LONG);
      const writes = countWrites('last');
      // After a timer, the sockets are read before the turn ends. The pause lets the replies arrive by then.
      await sleep(1);
      process.nextTick(blockEventLoop, 200);
      await lock.releaseLock(null, 'last');
      const writesAtExit = writes();
      proxies[lagging]?.pass();

      expect(writesAtExit).to.equal(3);
    });
  }
});
