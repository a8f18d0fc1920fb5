/** The uncontended calls whose garbage `garbage.slow.spec.ts` counts. Each takes a lock on its key and releases it at once. */
import assert from 'node:assert/strict';
import type { RedisLock, Redlock } from '../../../lib';

export interface Locks {
  readonly lock: RedisLock;
  readonly redlock: Redlock;
  /** A signal that never fires, like that of a server's shutdown. */
  readonly signal: AbortSignal;
}

export type ShortLock = (key: string, locks: Locks) => Promise<unknown>;

export const TTL_MS = 60_000;

const work = async (): Promise<void> => {};

export const SHORT_LOCKS: Readonly<Record<string, ShortLock>> = {
  'acquire and release': async (key, { lock }) => (await lock.mutex(key).acquire()).release(),

  'tryAcquireLock and releaseLock': async (key, { lock }) => {
    assert.ok(await lock.tryAcquireLock(null, key, TTL_MS));
    await lock.releaseLock(null, key);
  },

  withLock: (key, { lock }) => lock.mutex(key).withLock(work),

  'withLock that can be cancelled': (key, { lock, signal }) => lock.mutex(key).withLock(work, { signal }),

  'withLock with a fencing token': (key, { lock }) => lock.mutex(key).withLock(work, { fencing: true }),

  'withLock on two keys': (key, { lock }) => lock.mutex([key, `${key}/lines`]).withLock(work),

  'withLock of a semaphore': (key, { lock }) => lock.semaphore(key, 3).withLock(work),

  'withLock of a read lock': (key, { lock }) => lock.readWriteLock(key).read.withLock(work),

  'withLock of a write lock': (key, { lock }) => lock.readWriteLock(key).write.withLock(work),

  'withLock of a reentrant mutex': (key, { lock }) => lock.mutex(key, { reentrant: true }).withLock(work),

  'acquire and release of the drop-in class': async (key, { redlock }) =>
    (await redlock.acquire([key], TTL_MS)).release(),

  'withLock that reads the signal of its lease': (key, { lock }) =>
    lock.mutex(key).withLock(({ signal }) => signal.throwIfAborted()),

  'using of the drop-in class': (key, { redlock }) => redlock.using([key], TTL_MS, work),
};
