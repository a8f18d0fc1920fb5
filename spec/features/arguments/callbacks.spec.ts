import { trace } from '@opentelemetry/api';
import type { ReadableSpan } from '@opentelemetry/sdk-trace-base';
import { expect } from 'chai';
import { Redis } from 'ioredis';
import { campaign, oncePer, type RedisLock, Redlock, singleFlight } from '../../../lib';
import { addressesOf, GENEROUS_TIMEOUTS, LONG, useLocks, useMasters } from '../../support/locks';
import { useSdk } from '../telemetry/sdk';

type Callback = () => Promise<never>;

describe('The callback of', () => {
  const locks = useLocks();
  const masters = useMasters(1);
  const warnings: string[] = [];
  const options = { ...GENEROUS_TIMEOUTS, logger: { warn: (text: string) => void warnings.push(text) } };
  let lock: RedisLock;
  let redlock: Redlock;
  beforeEach(async () => {
    warnings.length = 0;
    lock = await locks.opener(masters)(options);
    redlock = new Redlock(
      addressesOf(masters).map((address) => new Redis(address)),
      { options },
    );
  });
  afterEach(() => redlock.quit());

  /** Campaigns until the callback has returned once. A proxy keeps the kind of the function. */
  async function leadOnce(key: string, callback: Callback): Promise<void> {
    const stop = new AbortController();
    const lead = new Proxy(callback, {
      apply: () => {
        setImmediate(() => stop.abort());
        return callback();
      },
    });
    await campaign(lock.mutex(key), lead, stop.signal);
  }

  const entries: readonly [
    name: string,
    isReentrant: boolean,
    run: (key: string, work: Callback) => Promise<unknown>,
  ][] = [
    ['a mutex', true, (key, work) => lock.mutex(key).withLock(work)],
    ['a write lock', true, (key, work) => lock.readWriteLock(key).write.withLock(work)],
    ['a read lock', true, (key, work) => lock.readWriteLock(key).read.withLock(work)],
    ['a semaphore', false, (key, work) => lock.semaphore(key, 2).withLock(work)],
    ['RedisLock.withLock', false, (key, work) => lock.withLock(null, key, LONG, work)],
    ['oncePer', true, (key, work) => oncePer(lock.mutex(key), LONG, work)],
    ['campaign', true, leadOnce],
    ['a flight', false, (key, compute) => singleFlight(lock)(key, { get: () => null, compute })],
    ['the drop-in class', false, (key, work) => redlock.using([key], LONG, work)],
  ];

  /**
   * Like the query of an ORM, the result does nothing until its `then` is called. It settles through callbacks of its
   * own, so that no async stack trace leads from the query to the holder.
   */
  function lazily(query: () => unknown): Callback {
    const then = (resolve: () => void, reject: (error: unknown) => void): void =>
      process.nextTick(
        () =>
          void Promise.resolve(query()).then(
            () => resolve(),
            (error: unknown) => reject(error),
          ),
      );
    return () => ({ then }) as unknown as Promise<never>;
  }

  for (const [name, isReentrant, run] of entries) {
    for (const [kind, callback, count] of [
      ['a generator function', function* () {}, 1],
      ['an async generator function', async function* () {}, 1],
      ['an async function', async () => 1, 0],
    ] as const) {
      it(`${name} causes ${count === 0 ? 'no' : 'one'} warning if it is ${kind}`, async () => {
        for (const key of ['a', 'b']) await run(key, callback as unknown as Callback);
        expect(warnings.filter((text) => text.includes('generator'))).to.have.length(count);
      });
    }

    if (!isReentrant) continue;
    it(`${name} lets a lazy query that it returns re-enter the lock`, async () => {
      const { read } = lock.readWriteLock('key', { reentrant: true });
      let heldCount = 0;
      await run(
        'key',
        lazily(() => read.withLock(async () => (heldCount = (await lock.inspect('key')).holders.length))),
      );
      expect(heldCount).to.equal(1);
    });
  }

  describe('a traced call', () => {
    useSdk();
    for (const [name, , run] of entries) {
      it(`starts a lazy query under the span of the lock, for ${name}`, async () => {
        let spanName: string | undefined;
        await run(
          'key',
          lazily(() => (spanName = (trace.getActiveSpan() as ReadableSpan | undefined)?.name)),
        );
        expect(spanName).to.equal('redlock hold');
      });
    }
  });
});
