import { trace } from '@opentelemetry/api';
import type { ReadableSpan } from '@opentelemetry/sdk-trace';
import { expect } from 'chai';
import { Redis } from 'ioredis';
import { ConfigException } from 'pip-services4-commons-node';
import { spy } from 'sinon';
import { campaign, oncePer, type RedisLock, Redlock, singleFlight } from '../../../lib';
import { addressesOf, GENEROUS_TIMEOUTS, LONG, thrownBy, useLocks, useMasters } from '../../support/locks';
import { useSdk } from '../telemetry/sdk';

type Callback = () => Promise<never>;

const REENTRANT = { reentrant: true };

describe('The callback of', () => {
  const locks = useLocks();
  const masters = useMasters(1);
  const options = { ...GENEROUS_TIMEOUTS, logger: { warn(): void {} } };
  let lock: RedisLock;
  let redlock: Redlock;
  beforeEach(async () => {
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
    await campaign(lock.mutex(key, REENTRANT), lead, stop.signal);
  }

  const entries: readonly [
    name: string,
    isReentrant: boolean,
    run: (key: string, work: Callback) => Promise<unknown>,
  ][] = [
    ['a mutex', true, (key, work) => lock.mutex(key, REENTRANT).withLock(work)],
    ['a write lock', true, (key, work) => lock.readWriteLock(key, REENTRANT).write.withLock(work)],
    ['a read lock', true, (key, work) => lock.readWriteLock(key, REENTRANT).read.withLock(work)],
    ['a semaphore', false, (key, work) => lock.semaphore(key, 2).withLock(work)],
    ['RedisLock.withLock', false, (key, work) => lock.withLock(null, key, LONG, work)],
    ['oncePer', true, (key, work) => oncePer(lock.mutex(key, REENTRANT), LONG, work)],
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
    for (const [kind, callback] of Object.entries<unknown>({
      'a generator function': function* () {},
      'an async generator function': async function* () {},
      'a bound generator function': function* () {}.bind(null),
    })) {
      it(`${name} is refused if it is ${kind}, and a corrected call runs`, async () => {
        const { message } = await thrownBy(run('key', callback as Callback), ConfigException, 'BAD_OPTION');
        expect(message).to.include('generator');

        const corrected = spy(async () => 1);
        await run('key', corrected as unknown as Callback);
        expect(corrected.callCount).to.equal(1);
      });
    }

    for (const [kind, callback] of Object.entries<unknown>({
      'a generator': () => (function* () {})(),
      'a promise of an async generator': async () => (async function* () {})(),
    })) {
      it(`${name} is refused if it returns ${kind}, and its lock is released`, async () => {
        const { message } = await thrownBy(run('key', callback as Callback), ConfigException, 'BAD_OPTION');

        expect(message).to.include('generator');
        expect(await lock.list({ pattern: name === 'oncePer' ? 'key' : '*' })).to.eql([]);
      });
    }

    it(`${name} is refused if it returns an Observable, but not a Subject or a similar object`, async () => {
      const returning = (result: object): Callback => (() => result) as Callback;
      const [pipe, subscribe] = [spy(), spy()];
      const refused = run('key', returning({ pipe, subscribe }));

      expect((await thrownBy(refused, ConfigException, 'BAD_OPTION')).message).to.include('lastValueFrom');
      await run('stream', returning({ pipe }));
      await run('store', returning({ subscribe }));
      await run('subject', returning({ pipe, subscribe, next: spy() }));
      await run('client', returning(new Proxy({}, { get: (_, member) => (member === 'then' ? undefined : pipe) })));
      expect([pipe.callCount, subscribe.callCount]).to.eql([0, 0]);
    });

    if (!isReentrant) continue;
    it(`${name} lets a lazy query that it returns re-enter the lock`, async () => {
      const { read } = lock.readWriteLock('key', REENTRANT);
      let heldCount = 0;
      await run(
        'key',
        lazily(() => read.withLock(async () => (heldCount = (await lock.inspect('key')).holders.length))),
      );
      expect(heldCount).to.equal(1);
    });
  }

  it('oncePer with retry does not count as a success if it returns a generator', async () => {
    const run = (job: () => unknown): Promise<unknown> => oncePer(lock.mutex('key'), LONG, job, { retry: true });
    await thrownBy(
      run(() => (function* () {})()),
      ConfigException,
      'BAD_OPTION',
    );

    expect(await run(() => 'ran')).to.equal('ran');
  });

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
