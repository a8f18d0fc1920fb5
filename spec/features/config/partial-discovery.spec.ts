import { expect } from 'chai';
import { Descriptor, type RedisLock, References } from '../../../lib';
import { addressesOf, GENEROUS_TIMEOUTS, LONG, useLocks, useMasters } from '../../support/locks';
import { until } from '../../support/until';
import { rejectionOf } from '../../support/waiting';

const SHORT_GUARD = { restart_guard: 2_000, ttl: 2_000 };

describe('A process whose discovery returns only some of the masters', () => {
  const locks = useLocks();
  const masters = useMasters(5);
  const logger = { warn: (): void => {} };

  function discovering(count: number, options: object = {}): RedisLock {
    const resolveAll = async (): Promise<readonly object[]> => addressesOf(masters.slice(0, count));
    return locks.create(
      { connection: { discovery_key: 'masters' }, options: { ...GENEROUS_TIMEOUTS, logger, ...options } },
      References.fromTuples(Descriptor.fromString('app:discovery:x:y:1.0'), { resolveAll }),
    );
  }

  async function runWith(count: number, options: object = {}): Promise<RedisLock> {
    const lock = discovering(count, options);
    await lock.mutex('warm-up', { timeout: LONG }).withLock(() => {});
    await until(() => lock.getStatus().masters.every(({ state }) => state === 'ready'), 'every master votes');
    return lock;
  }

  it('does not open with one of three, and locks once it has all of them', async () => {
    await runWith(3);

    expect(String(await rejectionOf(discovering(1).open()))).to.match(/incomplete.*one of 3/);
    expect(
      await discovering(3)
        .mutex('key')
        .withLock(() => 'granted'),
    ).to.equal('granted');
  });

  it('locks with one of three if its quorum says that this is intended', async () => {
    await runWith(3);

    expect(await discovering(1, { quorum: 1 }).mutex('key').tryAcquire()).not.to.equal(null);
  });

  it('locks with one of two, because the others need that master too', async () => {
    await runWith(2);

    expect(await discovering(1).mutex('key').tryAcquire()).not.to.equal(null);
  });

  it('locks with one of three once the others have stopped, and their entry has expired', async () => {
    await (await runWith(3, SHORT_GUARD)).close();
    const lock = discovering(1, SHORT_GUARD);
    await until(
      () =>
        lock.open().then(
          () => true,
          () => false,
        ),
      'the lock opens',
    );

    expect(await lock.mutex('key').tryAcquire()).not.to.equal(null);
  });

  it('does not open with two of five, because the others have a majority without its masters', async () => {
    await runWith(5);

    expect(String(await rejectionOf(discovering(2).open()))).to.match(/incomplete.*one of 5/);
  });
});
