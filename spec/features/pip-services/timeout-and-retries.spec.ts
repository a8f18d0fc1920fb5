import { expect } from 'chai';
import { ConflictException } from 'pip-services4-commons-node';
import type { RedisLock } from '../../../lib';
import { LONG, thrownBy, useLocks, useMasters } from '../../support/locks';
import { sleep } from '../../support/sleep';
import { inBackground, promptly } from '../../support/waiting';

const RETRY_TIMEOUT_MS = 10;
/** Ten times as long as three retries take. */
const WAIT_MS = 30 * RETRY_TIMEOUT_MS;

const CALLS: Readonly<Record<string, (lock: RedisLock, timeout?: number) => Promise<unknown>>> = {
  acquireLock: (lock, timeout) => lock.acquireLock('waiter', 'key', LONG, timeout),
  acquire: (lock, timeout) => lock.acquire('waiter', 'key', LONG, timeout),
  withLock: (lock, timeout) => lock.mutex('key', { timeout }).withLock(() => {}),
};

describe('A configured number of retries', () => {
  const locks = useLocks();
  const masters = useMasters(3);
  const open = locks.opener(masters, { retry_timeout: RETRY_TIMEOUT_MS });

  async function holdElsewhere(): Promise<RedisLock> {
    const holder = await open();
    await holder.acquireLock('holder', 'key', LONG);
    return holder;
  }

  for (const [name, call] of Object.entries(CALLS)) {
    it(`lets ${name} wait for a lock that is released after the retries, but within its timeout`, async () => {
      const holder = await holdElsewhere();
      const waiting = inBackground(call(await open({ retries: 3 }), LONG));
      await sleep(WAIT_MS);
      await holder.releaseLock('holder', 'key');

      await promptly(waiting, 'the call has got the lock');
    });

    it(`ends the wait of ${name} without a timeout`, async () => {
      await holdElsewhere();
      const waiting = promptly(call(await open({ retries: 3 })), 'the call has given up');
      const { message } = await thrownBy(waiting, ConflictException, 'LOCK_TIMEOUT');

      expect(message).to.include('options.retries (3)');
    });
  }

  for (const retries of [0, 3]) {
    for (const notify of [false, true]) {
      it(`of ${retries} does not cut a timeout short, ${notify ? 'with' : 'without'} notifications`, async () => {
        await holdElsewhere();
        const lock = await open({ retries, notify });
        const startedMs = performance.now();
        const waiting = lock.acquireLock('waiter', 'key', LONG, WAIT_MS);
        const { message } = await thrownBy(waiting, ConflictException, 'LOCK_TIMEOUT');

        expect(performance.now() - startedMs).to.be.at.least(WAIT_MS - 1);
        expect(message).to.include(`${WAIT_MS} ms`).and.not.include('options.retries');
      });
    }
  }
});
