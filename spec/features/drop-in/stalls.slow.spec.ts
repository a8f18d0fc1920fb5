import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'chai';
import { Redis } from 'ioredis';
import Redlock, { ExecutionError, Lock } from '../../../lib/redlock';
import type { Master } from '../../support/Master';
import { startMasters } from '../../support/masters';
import { RedisServer } from '../../support/RedisServer';

/** Longer than any test, and within the default restart guard. */
const LONG = 60_000;
/** Longer than the time within which the votes of a round count. */
const STALL_MS = 2_500;
const ONCE = { retryCount: 0 };

describe('A Redlock whose only server stalls', () => {
  let server: Master;
  let client: Redis;
  let resumed: Promise<void> = Promise.resolve();

  async function stall(ms = STALL_MS): Promise<void> {
    await server.pause();
    resumed = sleep(ms).then(() => server.resume());
  }

  before(async () => {
    [server] = (await startMasters(1)) as [Master];
  });
  beforeEach(async () => {
    client = new Redis({ host: server.host, port: server.port });
    await client.flushall();
  });
  afterEach(async () => {
    await resumed;
    await server.resume();
    await new Redlock([client]).quit();
  });
  after(() => server.stop());

  it('acquires, extends and releases without a retry, an error event or a warning', async () => {
    const problems: unknown[] = [];
    const logger = { warn: (message: string) => void problems.push(message), error: () => {} };
    const redlock = new Redlock([client], { ...ONCE, options: { logger } });
    redlock.on('error', (error) => problems.push(error));
    const [extended, released] = [await redlock.acquire(['a'], LONG / 2), await redlock.acquire(['b'], LONG)];
    await stall();
    const [short, renewed] = await Promise.all([
      redlock.acquire(['c'], 1_000),
      extended.extend(LONG),
      released.release(),
    ]);

    expect(await client.mget('a', 'b', 'c')).to.eql([extended.value, null, short.value]);
    expect(await client.pttl('a')).to.be.above(LONG / 2);
    expect(short.attempts).to.have.lengthOf(1);
    expect(problems).to.eql([]);
    await renewed.release();
  });

  it('waits for the server in its first call', async () => {
    await stall();
    const lock = await new Redlock([client], ONCE).acquire(['a'], LONG);

    expect(await client.get('a')).to.equal(lock.value);
  });

  it('waits in its first call while the server loads its data', async () => {
    // Each key takes 1 ms to load, and the server answers LOADING meanwhile.
    const args = ['--key-load-delay', '1000', '--loading-process-events-interval-bytes', '1024'];
    const loading = await RedisServer.start({ args });
    const loadingClient = new Redis({ host: loading.host, port: loading.port, maxLoadingRetryTime: 20 }).on(
      'error',
      () => {},
    );
    const redlock = new Redlock([loadingClient], { ...ONCE, options: { connect_timeout: 300, logger: { warn() {} } } });
    try {
      await loading.command('EVAL', "for i = 1, 1500 do redis.call('set', i, i .. string.rep('x', 100)) end", 0);
      await loading.command('SAVE');
      await loading.kill();
      const started = loading.start();
      await new Promise((resolve) => loadingClient.once('connect', resolve));
      const [lock] = await Promise.all([redlock.acquire(['a'], LONG), started]);

      expect(await loadingClient.get('a')).to.equal(lock.value);
    } finally {
      await redlock.quit();
      await loading.stop();
    }
  });

  it('outlasts a stall that makes it drop its connection', async () => {
    const redlock = new Redlock([client], { ...ONCE, options: { logger: { warn: () => {} } } });
    const [extended, released] = [await redlock.acquire(['a'], LONG), await redlock.acquire(['b'], LONG)];
    await stall(6_000);
    const [lock, renewed] = await Promise.all([
      redlock.acquire(['c'], LONG),
      extended.extend(LONG),
      released.release(),
    ]);

    expect(await client.mget('a', 'b', 'c')).to.eql([extended.value, null, lock.value]);
    // A lock whose extension has failed once is polled until it expires, which would disturb the fake timers of later specs.
    await renewed.release();
  });

  for (const [stallMs, description] of [
    [STALL_MS, 'a stall'],
    [6_000, 'a stall that makes it drop its connection'],
  ] as const) {
    it(`releases a lock that was rebuilt from its value during ${description}`, async () => {
      const redlock = new Redlock([client], { ...ONCE, options: { logger: { warn: () => {} } } });
      const { value, expiration } = await redlock.acquire(['a'], LONG);
      await stall(stallMs);
      await new Lock(redlock, ['a'], value, [], expiration).release();

      expect(await client.get('a')).to.equal(null);
    });
  }

  it('reports locks that had expired before a stall interrupted their release', async () => {
    const redlock = new Redlock([client], { ...ONCE, options: { logger: { warn: () => {} } } });
    const [own, other] = [await redlock.acquire(['a'], 1_000), await redlock.acquire(['b'], 1_000)];
    const rebuilt = new Lock(redlock, ['b'], other.value, [], other.expiration);
    await sleep(1_100);
    await stall(6_000);
    const outcomes = await Promise.all([own, rebuilt].map((lock) => lock.release().catch((error: unknown) => error)));

    expect(outcomes.map((outcome) => outcome instanceof ExecutionError)).to.eql([true, true]);
  });

  it('keeps its retries for a lock that is still held after the stall', async () => {
    const redlock = new Redlock([client], { retryCount: 10, retryDelay: 100, retryJitter: 0 });
    const held = await redlock.acquire(['a'], LONG);
    const contended = new Promise((resolve) => redlock.once('error', resolve));
    await stall(1_500);
    const [lock] = await Promise.all([redlock.acquire(['a'], LONG), contended.then(() => held.release())]);

    expect(await client.get('a')).to.equal(lock.value);
  });

  it('gives up after options.node_timeout if that is set', async () => {
    const redlock = new Redlock([client], { ...ONCE, options: { node_timeout: 300, logger: { warn: () => {} } } });
    await redlock.acquire(['a'], LONG, { retryCount: -1 });
    await server.pause();

    expect(await redlock.acquire(['b'], LONG).catch((error: unknown) => error)).to.be.instanceOf(ExecutionError);
  });

  describe('while using releases its lock', () => {
    it('returns the result although the release is never confirmed', async () => {
      const redlock = new Redlock([client], { ...ONCE, options: { node_timeout: 300, logger: { warn: () => {} } } });
      const result = await redlock.using(['a'], LONG, { retryCount: -1 }, () => server.pause().then(() => 'paid'));

      expect(result).to.equal('paid');
    });

    it('returns the result although the lock expires before the release arrives', async () => {
      const result = await new Redlock([client], ONCE).using(['a'], 2_000, () => stall().then(() => 'paid'));

      expect(result).to.equal('paid');
    });

    it('throws if the lock had expired before the routine ended', async () => {
      const redlock = new Redlock([client], { ...ONCE, options: { logger: { warn: () => {} } } });
      const using = redlock.using(['a'], 1_000, async () => {
        // Blocking the event loop prevents the renewal.
        Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1_100);
        await stall(6_000);
        return 'paid';
      });

      expect(await using.catch((error: unknown) => error)).to.be.instanceOf(ExecutionError);
    });

    it('throws the error of the routine rather than that of the release', async () => {
      const failure = new Error('declined');
      const using = new Redlock([client], ONCE).using(['a'], 2_000, () => stall().then(() => Promise.reject(failure)));

      expect(await using.catch((error: unknown) => error)).to.equal(failure);
    });
  });
});
