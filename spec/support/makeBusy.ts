import { setImmediate as endOfTurn } from 'node:timers/promises';
import sinon from 'sinon';
import type { RedisLock } from '../../lib';
import { LONG } from './until';

/**
 * Makes the lock's next commands wait for the end of their turn. For that, its connections must expect many callers,
 * and eight batches in a row must have been short. The clock is frozen, so that none seems long on a busy machine.
 *
 * @param name the start of the ten keys that this leaves locked
 */
export async function makeBusy(lock: RedisLock, name = 'other'): Promise<void> {
  const nowMs = performance.now();
  const now = sinon.stub(performance, 'now').value(() => nowMs);
  const keys = Array.from({ length: 10 }, (_, index) => `${name} ${index}`);
  for (let batch = 0; batch <= 8; batch += 1) {
    const isRelease = batch % 2 === 1;
    await Promise.all(
      keys.map((key) => (isRelease ? lock.releaseLock(null, key) : lock.tryAcquireLock(null, key, LONG))),
    );
    await endOfTurn();
  }
  now.restore();
}
