/** Fixtures for specs about callers that wait for a lock, including checks of the wait queues on the masters. */

import { expect } from 'chai';
import type { RedisLock } from '../../lib';
import { INSTANCE_ID_LENGTH } from '../../lib/protocol/constants';
import { channelName } from '../../lib/protocol/waitQueue';
import type { Master } from './Master';
import { until } from './until';
import { existsOnAll, existsOnNone, GENEROUS_TIMEOUTS, LONG } from './locks';

/** Options with such a long retry delay that only a notification or an expiry can wake a waiter in time. */
export const NO_POLLING = { retry_timeout: LONG, retry_jitter: 0, ...GENEROUS_TIMEOUTS } as const;

/** Marks a promise as handled, so that it causes no unhandled rejection if the test fails before awaiting it. */
export function inBackground<T>(promise: Promise<T>): Promise<T> {
  promise.catch(() => {});
  return promise;
}

/** Awaits a promise, and fails if it takes so long that it was probably woken by polling or by an expiry. */
export async function promptly<T>(promise: Promise<T>, description: string): Promise<T> {
  let isSettled = false;
  const settle = (): void => void (isSettled = true);
  promise.then(settle, settle);
  await until(() => isSettled, description);
  return promise;
}

/** Returns the error with which the promise rejects, and fails if it resolves. */
export function rejectionOf(promise: Promise<unknown>): Promise<unknown> {
  return promise.then(
    () => expect.fail('the promise resolved'),
    (error: unknown) => error,
  );
}

/** Returns the IDs of the subscribed waiters in a key's wait queue on one master, in queue order. */
export async function waitersOn(master: Master, key: string): Promise<readonly string[]> {
  const [ids, channels] = await Promise.all([
    master.command('ZRANGE', `redlock:waiting:${key}`, 0, -1) as Promise<readonly string[]>,
    channelsOn(master),
  ]);
  return ids.filter((id) => channels.includes(channelName(id.slice(0, INSTANCE_ID_LENGTH))));
}

/** Returns the notification channels that have a subscriber on one master. */
export async function channelsOn(master: Master): Promise<readonly string[]> {
  return (await master.command('PUBSUB', 'CHANNELS', 'redlock:free:*')) as readonly string[];
}

/** Resolves when the wait queue on each master has `count` subscribed waiters, so that a release can notify them. */
export async function untilWaiting(masters: readonly Master[], key: string, count = 1): Promise<void> {
  const areQueued = async (): Promise<boolean> => {
    const queues = await Promise.all(masters.map((master) => waitersOn(master, key)));
    return queues.every(({ length }) => length === count);
  };
  await until(areQueued, `each master has ${count} waiters queued for ${key}`);
}

/** Returns the keys that match a pattern, from all masters. */
export async function keysOn(masters: readonly Master[], pattern: string): Promise<readonly string[]> {
  const keys = await Promise.all(masters.map((master) => master.command('KEYS', pattern)));
  return (keys as readonly (readonly string[])[]).flat();
}

/**
 * Acquires a lock, and waits until every master has it. An acquire resolves with a quorum. If the test went on at that
 * point, the remaining masters could grant the key to the next caller instead of queueing it.
 */
export async function acquireEverywhere(lock: RedisLock, masters: readonly Master[], key = 'key'): Promise<void> {
  // A master that has not yet run the previous release would vote against this attempt, and never get the lock.
  await until(() => existsOnNone(masters, key), `${key} is free on each master`);
  await lock.acquireLock('123', key, LONG);
  await until(() => existsOnAll(masters, key), `${key} is held on each master`);
}
