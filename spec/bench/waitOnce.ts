/**
 * Puts an instance into the state of a service that has been running for a while. After its first wait, an instance sends
 * its waiter id with every call that is willing to wait, which costs the masters more.
 */
import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { Redis } from 'ioredis';
import type { RedisLock } from '../../lib';
import { QUEUE_PREFIX } from '../../lib/protocol/constants';
import { connectionOf, type Endpoint } from './Endpoint';

const TTL_MS = 10_000;
const POLL_MS = 10;

export async function waitOnce(lock: RedisLock, masters: readonly Endpoint[]): Promise<void> {
  const key = `bench:waited:${randomUUID()}`;
  const clients = masters.map((master) => new Redis(connectionOf(master)));
  const isQueued = async (): Promise<boolean> =>
    (await Promise.all(clients.map((client) => client.exists(QUEUE_PREFIX + key)))).includes(1);
  const freeWhenQueued = async (): Promise<void> => {
    while (!(await isQueued())) await sleep(POLL_MS);
    await Promise.all(clients.map((client) => client.del(key)));
  };
  try {
    // The key outlasts the timeout, so the call fails if it never joins the queue.
    await Promise.all(clients.map((client) => client.set(key, 'busy', 'PX', 2 * TTL_MS)));
    await Promise.all([lock.acquireLock('bench', key, TTL_MS, TTL_MS), freeWhenQueued()]);
    await lock.releaseLock('bench', key);
  } finally {
    for (const client of clients) client.disconnect();
  }
}
