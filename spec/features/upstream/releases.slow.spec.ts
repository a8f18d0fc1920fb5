import { expect } from 'chai';
import { Redis } from 'ioredis';
import Redlock, { ExecutionError, type RedlockAbortSignal } from 'redlock';
import { restore, spy, type SinonSpy } from 'sinon';
import { RedisLock } from '../../../lib';
import type { Master } from '../../support/Master';
import { startMasters } from '../../support/masters';
import { until } from '../../support/until';
import { GENEROUS_TIMEOUTS } from '../../support/locks';

const TTL_MS = 10_000;
/** Long enough to acquire the lock on a busy machine. */
const SHORT_TTL_MS = 2000;
const RETRIES = 2;
const RETRY_DELAY_MS = 150;
/** A timer may fire a millisecond early. */
const RETRIED_MS = RETRIES * (RETRY_DELAY_MS - 1);
/** Longer than any test. */
const LONG_RETRY_DELAY_MS = 600_000;

describe('A release, in redlock and in this library', () => {
  let masters: readonly Master[];
  let clients: Redis[];
  let lock: RedisLock;

  const everywhere = (...command: readonly (string | number)[]): Promise<unknown[]> =>
    Promise.all(masters.map((master) => master.command(...command)));
  const isGone = async (): Promise<boolean> => (await everywhere('EXISTS', 'key')).every((count) => count === 0);
  const thrownBy = (call: Promise<unknown>): Promise<unknown> =>
    call.then(
      () => expect.fail('it did not reject'),
      (error: unknown) => error,
    );

  /** Counts the scripts that each master runs for the callback and the `close` that follows it. */
  async function scriptsOf(callback: () => Promise<unknown>): Promise<readonly number[]> {
    const counts = async (): Promise<readonly number[]> => {
      const stats = await everywhere('INFO', 'commandstats');
      return stats.map((text) => Number(/cmdstat_evalsha:calls=(\d+)/.exec(String(text))?.[1] ?? 0));
    };
    const before = await counts();
    await callback();
    await lock.close(null);
    return (await counts()).map((count, index) => count - (before[index] ?? 0));
  }

  before(async () => {
    masters = await startMasters(3);
  });
  beforeEach(async () => {
    await everywhere('FLUSHALL');
    clients = masters.map(({ host, port }) => new Redis({ host, port }));
    await Promise.all(clients.map((client) => client.ping()));
    lock = new RedisLock();
    lock.configure({
      connections: masters.map(({ host, port }) => ({ host, port })),
      options: { ...GENEROUS_TIMEOUTS, retries: RETRIES, retry_timeout: LONG_RETRY_DELAY_MS, retry_jitter: 0 },
    });
    await lock.open(null);
  });
  afterEach(async () => {
    restore();
    await lock.close(null);
    // Disconnecting a client that has already ended would leave a timer behind.
    for (const client of clients) if (client.status !== 'end') client.disconnect();
  });
  after(async () => {
    await Promise.all(masters.map((master) => master.stop()));
  });

  describe('when the lock has expired before it is released', () => {
    it('redlock retries the release, and rejects after the last retry', async () => {
      const redlock = new Redlock(clients, { retryCount: RETRIES, retryDelay: RETRY_DELAY_MS, retryJitter: 0 });
      const held = await redlock.acquire(['key'], 60);
      await until(isGone, 'the lock has expired');
      const startedMs = performance.now();
      const error = await thrownBy(held.release());

      expect(error).to.be.instanceOf(ExecutionError);
      expect((error as ExecutionError).attempts).to.have.length(1 + RETRIES);
      expect(performance.now() - startedMs).to.be.at.least(RETRIED_MS);
    });

    it('redlock retries ten times by default, for two seconds', () => {
      expect(new Redlock(clients).settings).to.include({ retryCount: 10, retryDelay: 200 });
    });

    it('this library makes one attempt, and does not throw', async () => {
      await lock.acquireLock(null, 'key', SHORT_TTL_MS);
      await until(isGone, 'the lock has expired');

      expect(await scriptsOf(() => lock.releaseLock(null, 'key'))).to.eql([1, 1, 1]);
    });

    it('this library makes one attempt for a lock that was lost early, too', async () => {
      await lock.acquireLock(null, 'key', TTL_MS);
      await everywhere('DEL', 'key');

      expect(await scriptsOf(() => lock.releaseLock(null, 'key'))).to.eql([1, 1, 1]);
    });
  });

  describe('when the lock was lost during the callback', () => {
    const using = (callback: (signal: RedlockAbortSignal) => Promise<unknown>, ttlMs = TTL_MS): Promise<unknown> => {
      const redlock = new Redlock(clients, { retryCount: 0, automaticExtensionThreshold: 100 });
      return redlock.using(['key'], ttlMs, callback);
    };

    it("redlock replaces the callback's result with the release error", async () => {
      const error = await thrownBy(using(() => everywhere('DEL', 'key').then(() => 'the result')));

      expect(error).to.be.instanceOf(ExecutionError);
    });

    it("redlock replaces the callback's error with the release error", async () => {
      const failing = async (): Promise<never> => {
        await everywhere('DEL', 'key');
        throw new Error('the work failed');
      };

      expect(await thrownBy(using(failing))).to.be.instanceOf(ExecutionError);
    });

    it('redlock does not set signal.reason to its error', async () => {
      let signal: RedlockAbortSignal | undefined;
      const watching = async (callbackSignal: RedlockAbortSignal): Promise<void> => {
        signal = callbackSignal;
        await everywhere('DEL', 'key');
        await until(() => callbackSignal.aborted, 'the signal is aborted');
      };
      await thrownBy(using(watching, 300));

      expect(signal?.error).to.be.instanceOf(ExecutionError);
      expect(signal?.reason).to.be.instanceOf(DOMException).and.not.to.equal(signal?.error);
    });

    it("this library preserves the callback's result and its error", async () => {
      const held = async (callback: () => Promise<string>): Promise<string> => {
        await lock.acquireLock(null, 'key', TTL_MS);
        try {
          return await callback();
        } finally {
          await lock.releaseLock(null, 'key');
        }
      };
      const lose = (): Promise<unknown> => everywhere('DEL', 'key');

      expect(await held(() => lose().then(() => 'the result'))).to.equal('the result');
      const failed = await thrownBy(held(() => lose().then(() => Promise.reject(new Error('the work failed')))));
      expect((failed as Error).message).to.equal('the work failed');
    });
  });

  describe('when the lock is closed', () => {
    it('redlock closes the clients of the caller', async () => {
      await new Redlock(clients).quit();
      await until(() => clients.every(({ status }) => status === 'end'), 'every client has ended');
    });

    it('this library runs its rounds in redlock, and calls neither quit() nor using()', async () => {
      const quit: SinonSpy = spy(Redlock.prototype, 'quit');
      const using: SinonSpy = spy(Redlock.prototype, 'using');
      const rounds: SinonSpy = spy(Redlock.prototype, '_attemptOperation' as never);
      await lock.acquireLock(null, 'key', TTL_MS);
      await lock.releaseLock(null, 'key');
      await lock.acquireLock(null, 'released during close', TTL_MS);
      await Promise.all([lock.close(null), lock.releaseLock(null, 'released during close')]);

      expect(await everywhere('EXISTS', 'released during close')).to.eql([0, 0, 0]);
      expect([rounds.callCount, quit.callCount, using.callCount]).to.eql([4, 0, 0]);
    });
  });
});
