/** The ways in which the processes of a fleet ask for their locks. */

import { Redis } from 'ioredis';
import { oncePer, RedisLock, Redlock } from '../../lib';

const DEFAULT_TTL_MS = 30_000;
const JOB_PERIOD_MS = 60_000;

/** The key that many calls want. A single attempt may rightly be refused it. */
export const POPULAR_KEY = 'popular';

export interface Job {
  readonly keys: readonly [string, ...string[]];
  readonly holdMs: number;
  readonly ttlMs?: number;
  /** Makes the lock a semaphore. Only the callers that use `withLock` support this. */
  readonly permits?: number;
}

export interface Caller {
  /** Rejects if the job did not get its lock. */
  run(job: Job): Promise<unknown>;
  holdUntilLost(key: string): Promise<unknown>;
}

type Connections = { readonly host: string; readonly port: number }[];

export const CALLERS = {
  'the default wait': (connections) => withLockCaller(connections, {}),
  'a timeout of 5 s': (connections) => withLockCaller(connections, { timeout: 5_000 }),
  'a timeout of 60 s': (connections) => withLockCaller(connections, { timeout: 60_000 }),
  'single attempts': (connections) =>
    facadeCaller(connections, {}, async (lock, { keys: [key], holdMs, ttlMs = DEFAULT_TTL_MS }) => {
      if (await lock.tryAcquireLock(null, key, ttlMs)) await releaseAfter(holdMs, lock, key);
      else if (key !== POPULAR_KEY) throw new Error('a free key was refused');
    }),
  '50 retries': (connections) =>
    facadeCaller(connections, { retries: 50 }, async (lock, { keys: [key], holdMs, ttlMs = DEFAULT_TTL_MS }) => {
      await lock.acquireLock(null, key, ttlMs);
      await releaseAfter(holdMs, lock, key);
    }),
  'the drop-in class': (connections) => dropInCaller(connections, {}),
  'the drop-in class without retries': (connections) => dropInCaller(connections, { retryCount: 0 }),
  jobs: (connections) =>
    facadeCaller(connections, {}, async (lock, { keys, holdMs }) => {
      if ((await oncePer(lock.mutex(keys), JOB_PERIOD_MS, () => work(holdMs))) === null)
        throw new Error('it was skipped');
    }),
} as const satisfies Record<string, (connections: Connections) => Caller>;

export type CallerName = keyof typeof CALLERS;

function facadeCaller(
  connections: Connections,
  options: { readonly retries?: number },
  run: (lock: RedisLock, job: Job) => Promise<unknown>,
): Caller {
  const lock = new RedisLock();
  lock.configure({ connections, options: { ...options, connect_timeout: 10_000 } });
  const opened = lock.open(null);
  return {
    run: (job) => opened.then(() => run(lock, job)),
    holdUntilLost: (key) => lock.mutex(key).withLock(({ signal }) => aborted(signal)),
  };
}

function withLockCaller(connections: Connections, options: { readonly timeout?: number }): Caller {
  return facadeCaller(connections, {}, (lock, { keys, holdMs, permits, ttlMs = DEFAULT_TTL_MS }) => {
    const locker = permits === undefined ? lock.mutex(keys, options) : lock.semaphore(keys[0], permits, options);
    return locker.withLock(() => work(holdMs), { ttl: ttlMs });
  });
}

function dropInCaller(connections: Connections, retrySettings: { readonly retryCount?: number }): Caller {
  const settings = { enableReadyCheck: false, disableClientInfo: true };
  const clients = connections.map((each) => new Redis({ ...each, ...settings }).on('error', () => {}));
  const redlock = new Redlock(clients, retrySettings);
  return {
    run: async ({ keys, holdMs, ttlMs = DEFAULT_TTL_MS }) => {
      const lock = await redlock.acquire([...keys], ttlMs);
      await work(holdMs);
      await lock.release();
    },
    holdUntilLost: (key) => redlock.using([key], DEFAULT_TTL_MS, { automaticExtensionThreshold: 20_000 }, aborted),
  };
}

async function releaseAfter(holdMs: number, lock: RedisLock, key: string): Promise<void> {
  await work(holdMs);
  await lock.releaseLock(null, key);
}

async function work(ms: number): Promise<void> {
  if (ms > 0) await new Promise((resolve) => setTimeout(resolve, ms));
}

function aborted(signal: AbortSignal): Promise<unknown> {
  return new Promise((resolve) => signal.addEventListener('abort', resolve));
}
