import { expect } from 'chai';
import { ConfigException } from 'pip-services4-commons-node';
import { campaign, oncePer, type RedisLock } from '../../../lib';
import { until } from '../../support/until';
import { addressesOf, DEFAULT_TTL_MS, LONG, thrownBy, useLocks, useMasters } from '../../support/locks';

/** For values that only JavaScript callers can pass. */
const untyped = (value: unknown): never => value as never;

describe('The arguments of a call', () => {
  const locks = useLocks(DEFAULT_TTL_MS);
  const masters = useMasters(1);
  const open = locks.opener(masters);

  it('may omit the context of open and close', async () => {
    const lock = locks.create({ connections: addressesOf(masters) });
    await lock.open();
    await lock.close();
    await lock.open();
    const lease = await lock.mutex('key').acquire();
    const closed = lock.close({ drain: LONG });

    expect((await lease.extend(LONG)).isValid()).to.equal(true);
    await lease.release();
    await closed;
  });

  it('may include a synchronous callback', async () => {
    const lock = await open();
    const results: (number | null)[] = [
      await lock.withLock(null, 'key', LONG, () => 1),
      await lock.mutex('key').withLock(() => 2),
      await oncePer(lock.mutex('key'), LONG, () => 3),
    ];

    expect(results).to.eql([1, 2, 3]);
  });

  it('may have a signal or its controller in place of the options', async () => {
    await (await open()).mutex('key').acquire({ ttl: LONG });
    const lock = await open({ retries: -1 });
    const controller = new AbortController();
    const calls = [controller.signal, controller].flatMap((given) => [
      lock.mutex('key').acquire(untyped(given)),
      lock.mutex('key').withLock(() => {}, untyped(given)),
      lock.mutex('key', untyped(given)).acquire(),
      lock.acquireLease(null, 'key', LONG, untyped(given)),
      lock.withLock(null, 'key', LONG, untyped(given), () => {}),
    ]);
    const outcomes = Promise.all(calls.map((call) => call.catch((error: unknown) => error)));
    await until(() => lock.getStatus().waiters === calls.length, 'all calls wait');
    const reason = new RangeError('cancelled');
    controller.abort(reason);

    expect(new Set(await outcomes)).to.eql(new Set([reason]));
    const attempt = lock.mutex('free').tryAcquire(untyped(controller.signal));
    expect(await attempt.catch((error: unknown) => error)).to.equal(reason);
  });

  it('may have { signal } in place of the signal of a campaign, and nothing else', async () => {
    const mutex = (await open()).mutex('leader');
    const controller = new AbortController();
    await campaign(mutex, () => controller.abort(), untyped({ signal: controller.signal }));

    await thrownBy(
      campaign(mutex, () => {}, untyped(5000)),
      ConfigException,
      'BAD_OPTION',
    );
  });

  const { signal } = new AbortController();
  const work = (): void => {};
  const advised: readonly (readonly [advice: string, (lock: RedisLock) => unknown])[] = [
    ['period', (lock) => oncePer(lock.mutex('key'), untyped('5000'), work)],
    ['ttl, null, signal)', (lock) => lock.acquireLock(null, 'key', LONG, untyped(signal))],
    ['{ within: lease }', async (lock) => lock.mutex('a').withLock(work, untyped(await lock.mutex('b').acquire()))],
    ['controller.signal', (lock) => lock.mutex('key').acquire({ signal: untyped(new AbortController()) })],
    ['array', (lock) => lock.mutex('a', untyped('b'))],
  ];
  for (const [advice, call] of advised) {
    it(`are rejected with the advice "${advice}"`, async () => {
      const outcome = await open()
        .then(call)
        .catch((error: unknown) => error);

      expect(outcome).to.have.property('message').that.includes(advice);
    });
  }
});
