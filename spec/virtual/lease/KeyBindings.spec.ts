import { expect } from 'chai';
import { Context, type ContextLike, type RedisLock } from '../../../lib';
import { sleep } from '../../support/sleep';
import { useVirtualMasters } from '../../support/virtualMasters';

const SHORT_TTL_MS = 2_000;
const TTL_MS = 6_000;
const WORK_MS = 200;
const TIMEOUT_MS = 60_000;

describe('releaseLock after a holder has overrun its TTL', () => {
  const masters = useVirtualMasters();
  let lock: RedisLock;
  let warnings: string[];
  beforeEach(async () => {
    warnings = [];
    lock = await masters.open({ ttl: TTL_MS, logger: { warn: (text: string) => warnings.push(text) } }, 1);
  });

  const leftOut = (): string[] => warnings.filter((text) => text.includes('may come from an earlier holder'));
  const abandon = (context: ContextLike): Promise<void> => lock.acquireLock(context, 'key', SHORT_TTL_MS, TIMEOUT_MS);

  /** Holds the key beyond its TTL, and releases it while the next holder is working. */
  async function overrun(context: ContextLike, ttlCount = 1): Promise<void> {
    await abandon(context);
    await sleep(ttlCount * SHORT_TTL_MS + WORK_MS / 2);
    await lock.releaseLock(context, 'key');
  }

  /** Queues requests that keep to their TTL, and returns how many started beside another, and the time for all. */
  async function serve(
    contexts: readonly ContextLike[],
    ttl: number | null = TTL_MS,
  ): Promise<{ overlaps: number; tookMs: number }> {
    const startedMs = performance.now();
    let [working, overlaps] = [0, 0];
    const requests = contexts.map(async (context) => {
      await lock.acquire(context, 'key', ttl, TIMEOUT_MS);
      if (working > 0) overlaps += 1;
      working += 1;
      await sleep(WORK_MS);
      working -= 1;
      await lock.releaseLock(context, 'key');
    });
    await masters.run(Promise.all(requests), TIMEOUT_MS);
    return { overlaps, tookMs: performance.now() - startedMs };
  }

  const shared = new Context();
  for (const [name, context] of Object.entries({ null: null, 'one text': 'timer', 'one object': shared })) {
    it(`does not unlock the queue if all requests pass ${name}`, async () => {
      void overrun(context);
      const { overlaps, tookMs } = await serve(new Array(8).fill(context));

      expect(overlaps).to.equal(0);
      expect(tookMs, 'no request waits for a TTL').to.be.below(TTL_MS);
      expect(leftOut()).to.have.lengthOf(1);
    });
  }

  it('leaves out one release for each overrun', async () => {
    void Promise.all([overrun(null, 2), overrun(null)]);

    expect(await serve([null, null, null, null])).to.include({ overlaps: 0 });
  });

  for (const ttl of [TTL_MS, null]) {
    it(`costs one TTL, and only one, behind a lock that is never released (TTL of the others: ${ttl})`, async () => {
      void abandon(null);
      const { overlaps, tookMs } = await serve([null, null, null, null], ttl);

      expect(overlaps).to.equal(0);
      expect(tookMs).to.be.within(SHORT_TTL_MS + TTL_MS, 2 * TTL_MS);
    });
  }

  it('costs nothing behind such a lock if the requests pass their contexts', async () => {
    for (const contexts of [['a', 'b', 'c'], [1, 2, 3].map(() => Context.fromTraceId('timer'))]) {
      void abandon(Context.fromTraceId('timer'));

      expect((await serve(contexts)).tookMs).to.be.below(TTL_MS);
    }
    expect(leftOut()).to.deep.equal([]);
  });

  it('frees the lock behind such a lock if nobody is waiting', async () => {
    void abandon(null);
    await serve([null]);

    expect(lock.getStatus().held).to.equal(0);
  });

  it('does not count a lock that has expired more than a TTL before the next call', async () => {
    await masters.run(abandon(null));
    await masters.run(lock.acquireLock(null, 'key', TTL_MS, 100).catch(() => {}));
    await masters.advance(SHORT_TTL_MS);
    await masters.run(abandon(null));
    await masters.advance(2 * SHORT_TTL_MS);

    expect((await serve([null, null, null])).tookMs).to.be.below(SHORT_TTL_MS);
  });

  it('forgets an overrun once no call holds or wants the key', async () => {
    void Promise.all([abandon(null), abandon(null)]);
    await serve([null]);

    expect((await serve([null, null, null])).tookMs).to.be.below(SHORT_TTL_MS);
  });

  it("does not count a named request's overrun again for a later one without a name", async () => {
    void Promise.all([abandon('named'), overrun(null)]);

    expect((await serve([null, null, null])).tookMs).to.be.below(TTL_MS);
  });

  describe('while nobody was waiting', () => {
    /** A lock is noticed to have expired at once only if a call has waited for it, and otherwise by the next holder. */
    async function leaveToExpire(hadWaiter: boolean): Promise<void> {
      await masters.run(lock.acquireLock(null, 'key', SHORT_TTL_MS));
      if (hadWaiter) await masters.run(lock.acquireLock(null, 'key', TTL_MS, 100).catch(() => {}));
      await masters.advance(SHORT_TTL_MS + WORK_MS);
    }

    async function expectNothingLeftOut(): Promise<void> {
      expect((await serve([null, null, null])).tookMs).to.be.below(SHORT_TTL_MS);
      expect(leftOut()).to.deep.equal([]);
    }

    async function expectQueueToStayLocked(): Promise<void> {
      void sleep(WORK_MS / 2).then(() => lock.releaseLock(null, 'key'));
      const { overlaps, tookMs } = await serve(new Array(8).fill(null));

      expect(overlaps).to.equal(0);
      expect(tookMs, 'no request waits for a TTL').to.be.below(TTL_MS);
    }

    for (const hadWaiter of [true, false]) {
      describe(hadWaiter ? 'any more' : 'at any time', () => {
        it('keeps a burst locked that arrives within a TTL', async () => {
          await leaveToExpire(hadWaiter);
          await masters.advance(SHORT_TTL_MS / 2);
          await expectQueueToStayLocked();
        });

        it('costs a later burst nothing', async () => {
          await leaveToExpire(hadWaiter);
          await masters.advance(SHORT_TTL_MS);
          await expectNothingLeftOut();
        });

        it('costs nothing once the late release has come', async () => {
          await leaveToExpire(hadWaiter);
          await masters.run(lock.releaseLock(null, 'key'));
          await expectNothingLeftOut();
        });

        it('costs one TTL behind a throttle, however many periods that has had', async () => {
          for (let period = 0; period < 5; period += 1) await leaveToExpire(hadWaiter);

          expect((await serve([null, null, null])).tookMs).to.be.within(TTL_MS - WORK_MS, 1.5 * TTL_MS);
        });

        it('costs nothing if the requests pass their contexts', async () => {
          await leaveToExpire(hadWaiter);

          expect((await serve(['a', 'b', 'c'])).tookMs).to.be.below(SHORT_TTL_MS);
        });
      });
    }

    it('leaves out a second release if the first holder of the burst overruns too', async () => {
      await leaveToExpire(false);
      void overrun(null).then(() => lock.releaseLock(null, 'key'));

      expect(await serve([null, null, null, null])).to.include({ overlaps: 0 });
    });

    it('does not count a lock whose own release was left out', async () => {
      await leaveToExpire(false);
      const holder = serve([null]);
      await masters.run(lock.acquireLock(null, 'key', TTL_MS, 2 * WORK_MS).catch(() => {}));
      await holder;
      expect(leftOut()).to.have.lengthOf(1);
      await masters.advance(TTL_MS);

      expect((await serve([null, null, null])).tookMs).to.be.below(SHORT_TTL_MS);
    });

    it('counts from the end of the last renewal, if a blocked process has lost a renewed lock', async () => {
      await masters.run(lock.acquire(null, 'key'));
      await masters.advance(5 * TTL_MS);
      masters.blockProcess(TTL_MS);
      await masters.advance(WORK_MS);
      await expectQueueToStayLocked();
    });

    for (const heldTtls of [0.1, 1.1]) {
      it(`does not count a renewed lock that an operator has freed after ${heldTtls} TTLs`, async () => {
        const operator = await masters.open({}, 1);
        await masters.run(lock.acquire(null, 'key'));
        await masters.advance(heldTtls * TTL_MS);
        await masters.run(operator.forceRelease('key'));
        await masters.advanceUntil(() => lock.getStatus().held === 0, TTL_MS);
        await expectNothingLeftOut();
      });
    }
  });
});
