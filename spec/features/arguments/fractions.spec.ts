import { expect } from 'chai';
import { BadRequestException, ConflictException } from 'pip-services4-commons-node';
import { singleFlight } from '../../../lib';
import { LONG, thrownBy, useLocks, useMasters } from '../../support/locks';
import { sleep } from '../../support/sleep';
import { until } from '../../support/until';

describe('A time to wait with a fraction', () => {
  const open = useLocks().opener(useMasters(1));
  const timeout = LONG - 0.5;

  it('is accepted as a timeout by every kind of call', async () => {
    const lock = await open();
    const results = await Promise.all([
      lock.mutex('a').withLock(() => 'done', { timeout }),
      lock.semaphore('b', 2, { timeout }).withLock(() => 'done'),
      lock.acquireLock(null, 'c', LONG, timeout).then(() => 'done'),
      singleFlight(lock)('d', { get: () => null, compute: () => 'done', timeout }),
    ]);

    expect(results).to.deep.equal(['done', 'done', 'done', 'done']);
  });

  it('is rounded up, so that a positive one never means a single attempt', async () => {
    const mutex = (await open()).mutex('key');
    await mutex.acquire();
    const { message } = await thrownBy(mutex.acquire({ timeout: 0.2 }), ConflictException, 'LOCK_TIMEOUT');

    expect(message).to.include('The timeout was 1 ms');
  });

  it('is still refused if it is negative, or not a number', async () => {
    const mutex = (await open()).mutex('key');
    for (const wrong of [-0.5, NaN, '1.5' as unknown as number])
      await thrownBy(mutex.acquire({ timeout: wrong }), BadRequestException, 'BAD_TIMEOUT');
  });

  it('lets running work finish as a drain', async () => {
    const lock = await open();
    const work = lock.mutex('key').withLock(async ({ signal }) => sleep(100).then(() => signal.aborted));
    await until(() => lock.getStatus().held === 1, 'the work has started');
    await lock.close({ drain: timeout });

    expect(await work).to.equal(false);
  });
});
