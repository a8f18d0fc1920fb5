/** The rules of `KeyLine` for lists of keys. `compat/crowds.slow.spec.ts` has those for the drop-in class. */
import { expect } from 'chai';
import sinon from 'sinon';
import type { RedisLock } from '../../../../lib';
import { LocalWaiter } from '../../../../lib/acquire/queues/LocalQueue';
import { LIFECYCLE } from '../../../../lib/api/internalMembers';
import { RoundTrips } from '../../../../lib/master/connection/RoundTrips';
import { Rounds } from '../../../../lib/quorum/Rounds';
import { sleep } from '../../../support/sleep';
import { GUARD_MS, useVirtualMasters } from '../../../support/virtualMasters';

interface Ending {
  /** `served`, or the code of the error. */
  readonly result: string;
  readonly tookMs: number;
}

const PATIENT = { timeout: GUARD_MS };
const DEFAULT_WAIT = {};

const times = <T>(count: number, make: (index: number) => T): T[] => Array.from({ length: count }, (_, at) => make(at));

describe('Calls for overlapping lists of keys', () => {
  const sandbox = sinon.createSandbox();
  afterEach(() => sandbox.restore());
  const masters = useVirtualMasters();
  let lock: RedisLock;
  let other: RedisLock;
  let attempts: sinon.SinonSpy;
  let customerCount: number;
  beforeEach(async () => {
    [lock, other] = [await masters.open({}, 1), await masters.open({}, 1)];
    attempts = sandbox.spy(Rounds.prototype, 'acquire');
    customerCount = 0;
  });

  async function endingOf(work: Promise<unknown>): Promise<Ending> {
    const startedMs = performance.now();
    const result = await work.then(
      () => 'served',
      ({ code }: { code: string }) => code,
    );
    return { result, tookMs: performance.now() - startedMs };
  }
  const call = (keys: string[], holdMs = 2, options: object = PATIENT, host = lock): Promise<Ending> =>
    endingOf(host.mutex(keys, options).withLock(() => sleep(holdMs)));
  const payment = (...shared: string[]): string[] => [...shared, `users/${customerCount++}`];
  const pay = (count: number, holdMs = 2, options: object = PATIENT): Promise<Ending>[] =>
    times(count, () => call(payment('shop'), holdMs, options));
  const holdElsewhere = (key: string) => masters.run(other.mutex(key, { ttl: GUARD_MS }).acquire());

  /** Keeps this many calls going until one of them fails, as it does when the lock is closed. */
  function keepBusy(count: number, next: () => Promise<Ending>): void {
    void times(count, async () => {
      while ((await next()).result === 'served');
    });
  }

  async function expectAll(calls: Promise<Ending>[], result: string, maxMs: number, minMs = 0): Promise<void> {
    const endings = await masters.run(Promise.all(calls), 3 * GUARD_MS);
    expect([...new Set(endings.map((each) => each.result))]).to.deep.equal([result]);
    for (const { tookMs } of endings) expect(tookMs).to.be.within(minMs, maxMs);
  }

  it('need one attempt each, apart from the first few, and leave no line behind', async () => {
    await expectAll(pay(100, 30), 'served', 5_000);

    expect(attempts.callCount).to.be.below(120);
    expect(lock[LIFECYCLE].session?.localQueues.keyLines.size).to.equal(0);
  });

  it('all ask at once if there are only four', async () => {
    void pay(4);
    await masters.advance(0);

    expect(attempts.callCount).to.equal(4);
  });

  it('keep their timeout', async () => {
    await holdElsewhere('shop');

    await expectAll(pay(30, 2, { timeout: 2_000 }), 'LOCK_TIMEOUT', 2_100, 2_000);
  });

  it('wait for their whole timeout despite a configured number of retries', async () => {
    lock = await masters.open({ retries: 5 }, 1);
    void pay(40, 80);

    await expectAll(pay(1), 'served', 5_000, 3_000);
  });

  it('leave the line when they are cancelled', async () => {
    const held = await holdElsewhere('shop');
    const controller = new AbortController();
    const [cancelled, later] = [pay(10, 2, { ...PATIENT, signal: controller.signal }), pay(10)];
    await masters.advance(100);
    controller.abort({ code: 'cancelled' });
    await expectAll(cancelled, 'cancelled', 150);
    await masters.run(held.release());

    await expectAll(later, 'served', 400);
  });

  describe('with the default wait', () => {
    it('wait while the shared key changes hands, and ask out of turn only once', async () => {
      const calls = times(30, (index) => sleep(5 * index).then(() => call(payment('shop'), 80, DEFAULT_WAIT)));
      await expectAll(calls, 'served', 3_500);

      expect(attempts.callCount).to.be.below(80);
    });

    it('neither ask out of turn all at once, nor join the wait queue when they do', async () => {
      await holdElsewhere('shop');
      void pay(4);
      void pay(100, 2, DEFAULT_WAIT);
      await masters.advance(100);
      attempts.resetHistory();
      await masters.advance(300);

      expect(attempts.args.filter(([, , queueEntry]) => queueEntry === null)).to.have.lengthOf(1);
    });

    it('do not ask out of turn if a crowd wants each of their keys', async () => {
      const keys = ['a', 'b', 'c', 'd', 'e', 'f'];
      await holdElsewhere('shop');
      void keys.map((key, at) => keys.slice(0, at).map((earlier) => call(['shop', key, earlier], 2, DEFAULT_WAIT)));
      await masters.advance(100);
      attempts.resetHistory();
      await masters.advance(300);

      expect(attempts.args.filter(([, , queueEntry]) => queueEntry === null)).to.have.lengthOf(0);
    });

    it('wait behind an equal list that is in line', async () => {
      await expectAll(
        times(60, (index) => call(['shop', `users/${index % 30}`], 60, DEFAULT_WAIT)),
        'served',
        6_000,
      );
    });

    it('count a round trip as a part of each retry', async () => {
      sandbox.stub(RoundTrips.prototype, 'record').callsFake(function (this: RoundTrips) {
        this.minMs = 8;
      });
      lock = await masters.open({ retries: 20, retry_timeout: 1, retry_jitter: 0 }, 1);

      await expectAll(pay(20, 60, DEFAULT_WAIT), 'served', 2_000);
    });

    for (const lockedAfterMs of [0, 1_000]) {
      it(`keep the shop in use if some of their customers are locked after ${lockedAfterMs} ms`, async () => {
        const calls = times(60, (index) => sleep(5 * index).then(() => call(payment('shop'), 60, DEFAULT_WAIT)));
        const isLocked = (index: number): boolean => index > 20 && index % 3 === 0;
        await masters.advance(lockedAfterMs);
        void times(60, (index) => isLocked(index) && call([`users/${index}`], GUARD_MS, PATIENT, other));

        await expectAll(
          calls.filter((_, index) => !isLocked(index)),
          'served',
          4_000,
        );
      });
    }

    for (const crowd of [0, 100]) {
      it(`give up together behind an equal list whose own key stays held, beside ${crowd} other payments`, async () => {
        await holdElsewhere('vault');
        void pay(crowd, 60);

        await expectAll(
          times(30, () => call(['shop', 'vault'], 2, DEFAULT_WAIT)),
          'LOCK_TIMEOUT',
          2_000,
        );
      });
    }

    it('do not pile up for a stuck key that sorts after a busy one', async () => {
      await holdElsewhere('vault');
      keepBusy(8, () => call(payment('shop'), 100));
      const calls = times(60, (index) =>
        sleep(100 * index).then(() => call(['shop', 'vault', `z${index}`], 2, DEFAULT_WAIT)),
      );

      await expectAll(calls, 'LOCK_TIMEOUT', 2_000);
    });

    describe('for a popular product of a busy shop', () => {
      const order = (product: string, holdMs: number): Promise<Ending> =>
        call(['shop', product, `orders/${customerCount++}`], holdMs, DEFAULT_WAIT);
      const keepShopBusy = (holdMs: number): void => keepBusy(22, () => order(`products/${customerCount}`, holdMs));
      const orderSteadily = (count: number, product: string, holdMs: number): Promise<Ending>[] =>
        times(count, (index) => sleep(80 * index).then(() => order(product, holdMs)));

      // These hold only until the shop's line has a rival. From then on, its next call is queued on the masters at each
      // release, and gets the shop ahead of an order that has left the line.
      for (const [index, name] of ['first', 'second', 'third'].entries()) {
        it(`get the next turn of a line without a rival if the ${name} master has a leftover of their product`, async () => {
          const product = 'wares/tea';
          [lock, other] = [await masters.open(), await masters.open()];
          await masters.run(other.acquireLock(null, product, GUARD_MS, 0));
          await masters.advance(50);
          for (const offset of [1, 2]) masters.at((index + offset) % 3).keyspace.delete(product);
          void pay(60, 80);
          await masters.advance(200);
          // Two refusals end a round, so the attempt out of turn could otherwise miss the leftover, and stay in line.
          masters.delayReplies(masters.at((index + 1) % 3), 400);

          await expectAll([order(product, 2)], 'served', 1_000);
        });
      }

      it('do not keep their product from other hosts while they wait for a shop whose line has no rival', async () => {
        const edit = (holdMs: number): Promise<Ending> => call(['products/tea'], holdMs, PATIENT, other);
        void pay(60, 80);
        await masters.advance(200);
        // The order finds its product held when it asks out of turn, and therefore leaves the line.
        const [firstEdit, ordered] = [edit(450), order('products/tea', 2)];
        await masters.run(firstEdit);

        for (let count = 0; count < 10; count += 1) {
          await masters.advance(100);
          await expectAll([edit(2)], 'served', 600);
        }
        await expectAll([ordered], 'served', 1_500);
      });

      for (const product of ['products/tea', 'wares/tea']) {
        it(`are served again once "${product}" has been released`, async () => {
          void call([product], 4_000, PATIENT, other);
          await masters.advance(50);
          keepShopBusy(30);

          await expectAll(orderSteadily(100, product, 30).slice(65), 'served', 5_000);
        });

        it(`do not pile up while "${product}" is held on only two of three masters`, async () => {
          [lock, other] = [await masters.open(), await masters.open()];
          await masters.run(other.acquireLock(null, product, GUARD_MS, 0));
          await masters.advance(50);
          masters.at(0).keyspace.delete(product);
          keepShopBusy(30);

          await expectAll(orderSteadily(100, product, 30).slice(50, 85), 'LOCK_TIMEOUT', 1_500);
        });

        for (const [readerCount, ttl] of [
          [2, GUARD_MS],
          [3, 600],
          [40, GUARD_MS],
        ] as const) {
          it(`do not pile up while ${readerCount} readers with a TTL of ${ttl} ms hold "${product}"`, async () => {
            const read = (): Promise<void> =>
              other.readWriteLock(product, { ttl }).read.withLock(() => sleep(2 * GUARD_MS));
            for (let count = 0; count < readerCount; count += 1) {
              void endingOf(read());
              await masters.advance(70);
            }
            keepShopBusy(60);

            await expectAll(orderSteadily(100, product, 60).slice(50, 85), 'LOCK_TIMEOUT', 1_500);
          });
        }
      }
    });

    it('wait on in a moving line if their own key was refused to another call, but is free by now', async () => {
      void call(['regular'], 500, PATIENT, other);
      await masters.advance(20);
      void call(['archive', 'regular'], 2, { timeout: 300 });
      await masters.advance(250);
      void pay(40, 50);

      await expectAll([call(['shop', 'regular'], 2, DEFAULT_WAIT)], 'served', 3_000);
    });

    it('wait on in a moving line after an impatient equal call has given up', async () => {
      void pay(20, 80);
      void call(['shop', 'regular'], 2, { timeout: 200 });

      await expectAll(
        times(10, () => call(['shop', 'regular'], 2, DEFAULT_WAIT)),
        'served',
        3_000,
      );
    });

    it('give up together behind an equal list in an outage', async () => {
      masters.at(0).crash();

      await expectAll(
        times(30, () => call(['a', 'b'], 2, DEFAULT_WAIT)),
        'NO_QUORUM',
        1_300,
      );
    });

    it('give up if the shared key stays held', async () => {
      await holdElsewhere('shop');

      // A call waits in line for about 800 ms, and still has its retries if its turn comes at the end of that.
      await expectAll(pay(30, 2, DEFAULT_WAIT), 'LOCK_TIMEOUT', 1_300, 300);
    });

    for (const stuck of ['archive', 'vault']) {
      for (const [name, options] of Object.entries({ 'a timeout': PATIENT, 'the default wait': DEFAULT_WAIT })) {
        it(`give up if their own key "${stuck}" stays held, behind a crowd with ${name}`, async () => {
          await holdElsewhere(stuck);
          void pay(60, 80, options);
          await masters.advance(50);

          await expectAll([call([stuck, 'shop'], 2, DEFAULT_WAIT)], 'LOCK_TIMEOUT', 1_200, 300);
        });
      }
    }
  });

  for (const stuck of ['archive', 'vault']) {
    it(`leave a free key to others while they wait for "${stuck}"`, async () => {
      await holdElsewhere(stuck);
      void times(20, () => call(payment(stuck, 'shop')));
      await masters.advance(150);

      await expectAll(pay(10), 'served', 300);
    });
  }

  it('do not find out one at a time that their own keys are held', async () => {
    for (let index = 0; index < 60; index += 1) await holdElsewhere(`users/${index}`);
    void times(300, (index) => call(['shop', `users/${index % 60}`, `vouchers/${index}`]));

    await expectAll([call(['shop', 'users/free'])], 'served', 150);
  });

  it('keep the shop in use behind long holders, although some of their customers are locked', async () => {
    for (let index = 0; index < 30; index += 3) await holdElsewhere(`users/${index}`);

    await expectAll(
      pay(30, 150).filter((_, index) => index % 3 > 0),
      'served',
      4_500,
    );
  });

  it('keep a reservation against a holder that they have met before, if there is no crowd', async () => {
    const held = await holdElsewhere('a');
    await holdElsewhere('b');
    void call(['a', 'b']);
    await masters.advance(400);
    await masters.run(held.release());
    await masters.advance(100);

    expect(await masters.run(other.tryAcquireLock(null, 'a', GUARD_MS))).to.equal(false);
  });

  it('keep the shop in use while the votes on one customer stay split', async () => {
    lock = await masters.open({ restart_guard: 0 });
    masters.at(2).crash();
    masters.at(0).keyspace.set('users/5', 'an orphaned lock');

    await expectAll(pay(30).slice(6), 'served', 3_000);
  });

  it('do not starve a transfer between two busy accounts', async () => {
    for (const shop of ['a', 'b']) keepBusy(6, () => call(payment(shop), 100 + 100 * Math.random()));
    await masters.advance(1_000);

    for (let count = 0; count < 5; count += 1) await expectAll([call(['a', 'b'])], 'served', 1_800);
  });

  for (const [holder, laterCount] of [
    ['remote', 5],
    ['local', 1],
  ] as const) {
    it(`stay ahead of ${laterCount} later calls of their burst that wait for a ${holder} holder`, async () => {
      void call(payment('a'), 800, PATIENT, holder === 'local' ? lock : other);
      await masters.advance(20);
      void pay(10, 20);
      const earlier = call(['shop', 'a']);
      await masters.advance(10);
      void times(laterCount, () => call(payment('a'), 2_000));

      await expectAll([earlier], 'served', 1_000);
    });
  }

  it('keep their order of arrival when they come from a local queue', async () => {
    void pay(10, 20);
    const equal = times(10, () => (void pay(3, 20), call(['shop', 'regular'], 20)));
    keepBusy(30, () => call(payment('shop'), 20));

    await expectAll(equal, 'served', 2_000);
  });

  it('do not keep the place of an equal call that has given up in the wait queue', async () => {
    const held = await holdElsewhere('shop');
    void call(['shop', 'regular'], 2, { timeout: 100 });
    await masters.advance(30);
    const calls = [...pay(6), call(['shop', 'regular'])];
    await masters.advance(120);
    await masters.run(held.release());

    await expectAll(calls, 'served', 330);
  });

  it('keep their share beside a rival that holds the key for long', async () => {
    keepBusy(2, () => call(['shop'], 80, PATIENT, other));
    await masters.advance(300);

    await expectAll(pay(40), 'served', 1_500);
  });

  for (const pauseMs of [0, 2_000]) {
    it(`notice a silent release ${pauseMs} ms after a line has formed, although they had backed off`, async () => {
      await holdElsewhere('shop');
      void pay(4);
      await masters.advance(4_000);
      const late = pay(1);
      await masters.advance(pauseMs);
      masters.at(0).keyspace.delete('shop');

      await expectAll(late, 'served', pauseMs + 300);
    });
  }

  for (const [nested, holder] of [
    ['audit', 'local'],
    ['trail', 'remote'],
  ] as const) {
    it(`leave "${nested}" to a ${holder} holder of the shop that needs it in a nested call`, async () => {
      const host = holder === 'local' ? lock : other;
      const record = (): Promise<void> => host.mutex(nested, PATIENT).withLock(() => sleep(2));
      const order = (): Promise<Ending> =>
        endingOf(host.mutex(payment('shop'), PATIENT).withLock(() => sleep(150).then(record)));

      await expectAll(times(12, () => [order(), call(payment(nested, 'shop'), 150)]).flat(), 'served', 7_000);
    });
  }

  it('do not wake all earlier calls for each new one without notifications', async () => {
    lock = await masters.open({ notify: false }, 1);
    await holdElsewhere('shop');
    const wake = sandbox.spy(LocalWaiter.prototype, 'wake');
    void pay(200);
    await masters.advance(0);

    expect(wake.callCount).to.be.within(200, 3 * 200);
  });

  for (const retryMs of [1, 100]) {
    it(`keep their timeout without notifications, with a retry_timeout of ${retryMs}`, async () => {
      lock = await masters.open({ notify: false, retry_timeout: retryMs, retry_jitter: 0 }, 1);
      await holdElsewhere('shop');

      await expectAll(pay(40, 2, { timeout: 500 }), 'LOCK_TIMEOUT', 550, 500);
    });
  }
});
