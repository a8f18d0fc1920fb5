import { expect } from 'chai';
import { Redis } from 'ioredis';
import { oncePer, type RedisLock, Redlock, singleFlight } from '../../../lib';
import { GENEROUS_TIMEOUTS, LONG, useLocks, useMasters } from '../../support/locks';
import { rejectionOf } from '../../support/waiting';

type Work = () => Promise<unknown>;

describe('The HTTP status of LOCK_TIMEOUT', () => {
  const masters = useMasters(1);
  const open = useLocks().opener(masters);
  let lock: RedisLock;
  const lockBusyKey: Work = () => lock.mutex('busy').withLock(() => {}, { timeout: 0 });
  beforeEach(async () => {
    lock = await open();
    await (await open()).mutex('busy').acquire();
  });

  async function using(work: Work): Promise<unknown> {
    const redlock = new Redlock([new Redis(masters[0]?.port ?? 0, '127.0.0.1')], { options: GENEROUS_TIMEOUTS });
    return redlock.using(['key'], LONG, work).finally(() => redlock.quit());
  }

  for (const [name, hold] of Object.entries<(work: Work) => Promise<unknown>>({
    'the withLock of a mutex': (work) => lock.mutex('key').withLock(work),
    'the withLock that takes a context': (work) => lock.withLock(null, 'key', LONG, work),
    oncePer: (work) => oncePer(lock.mutex('key'), LONG, work),
    singleFlight: (work) => singleFlight(lock)('key', { get: () => null, compute: work }),
    'Redlock.using': using,
  })) {
    it(`is 500 once it has left the callback of ${name}`, async () => {
      expect(await rejectionOf(hold(lockBusyKey))).to.include({ code: 'LOCK_TIMEOUT', status: 500 });
    });
  }

  it('is 409 for the call that has timed out, also inside a callback', async () => {
    expect(await rejectionOf(lockBusyKey())).to.include({ status: 409 });
    expect(await lock.mutex('key').withLock(() => rejectionOf(lockBusyKey()))).to.include({ status: 409 });
  });

  it('is 409 for a nested callback that has not had its turn', async () => {
    const mutex = lock.mutex('key');
    const error = await mutex.withLock(async (within) => {
      const { promise: isOver, resolve: finish } = Promise.withResolvers<void>();
      const first = mutex.withLock(() => isOver, { within });
      const second = await rejectionOf(mutex.withLock(() => {}, { within, timeout: 0 }));
      finish();
      await first;
      return second;
    });

    expect(error).to.include({ code: 'LOCK_TIMEOUT', status: 409 });
  });

  it("does not replace the status of the application's own error", async () => {
    const conflict = Object.assign(new Error('The order exists'), { status: 409 });

    expect(await rejectionOf(lock.mutex('key').withLock(() => Promise.reject(conflict)))).to.include({ status: 409 });
  });
});
