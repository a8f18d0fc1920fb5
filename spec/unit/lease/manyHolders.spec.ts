import { expect } from 'chai';
import { spy } from 'sinon';
import { type Lease, RedisLock } from '../../../lib';

describe('A lock with many holders', () => {
  let lock: RedisLock;
  beforeEach(() => (lock = new RedisLock('memory://limits', { ttl: 60_000, logger: { warn: () => {} } })));
  afterEach(() => lock.close());

  it('asks the outermost lease no more often from a deeply nested lease than from the first', async () => {
    const mutex = lock.mutex('nested');
    const outermost = await mutex.acquire();
    const first = await mutex.acquire({ within: outermost });
    let deepest = first;
    for (let level = 0; level < 10; level += 1) deepest = await mutex.acquire({ within: deepest });
    const remaining = spy(outermost, 'remaining');
    const countQuestions = async (lease: Lease): Promise<number> => {
      remaining.resetHistory();
      await lease.extend(1_000);
      lease.isValid();
      return remaining.callCount;
    };

    expect(await countQuestions(deepest)).to.equal(await countQuestions(first));
  });

  it('ends thousands of levels of nested leases without overflowing the stack', async () => {
    const mutex = lock.mutex('deep');
    const outermost = await mutex.acquire();
    let deepest = outermost;
    const readings: boolean[] = [];
    for (let level = 0; level < 5_000; level += 1) {
      deepest = await mutex.acquire({ within: deepest });
      if (level === 0) deepest.signal.addEventListener('abort', () => readings.push(deepest.signal.aborted));
    }
    await outermost.release();

    expect(readings).to.eql([true]);
    expect(deepest.error).to.have.property('code', 'LOCK_LOST');
  });

  for (const position of [0, 20, 39]) {
    it(`gives a waiter the permit of holder ${position} of 40 when its lease expires`, async () => {
      const semaphore = lock.semaphore(`permits ${position}`, 40, { autoRenew: false });
      const leases: Lease[] = [];
      while (leases.length < 40) leases.push(await semaphore.acquire({ timeout: 10_000 }));
      // On a busy machine, the lease may expire before the extension has returned, which serves the test as well.
      await leases[position]?.extend(50).catch((error: unknown) => expect(error).to.include({ code: 'LOCK_LOST' }));

      expect((await semaphore.acquire({ timeout: 10_000 })).isValid()).to.equal(true);
    });
  }
});
