/** The libraries that a network run compares, behind one interface. Each has its own connections and database. */
import { setTimeout as sleep } from 'node:timers/promises';
import { Redis } from 'ioredis';
import { Mutex, RedlockMutex } from 'redis-semaphore';
import Redlock from 'redlock';
import { RedisLock } from '../../../lib';
import { nowMs } from '../clock';
import { LIBRARIES, THIS_LIBRARY, type LibraryName } from './history';

/** What a library tells a holder about its lock. */
export interface Grant {
  readonly token: number | null;
  isLost(): boolean;
  /** For how long the library promises that the lock is held. The peers promise nothing, and return 0. */
  remainingMs(): number;
}

/** Waits up to `timeoutMs` for a key, and renews it while `work` runs. Rejects if the key is not acquired. */
export type WithLock = (key: string, timeoutMs: number, work: (grant: Grant) => Promise<void>) => Promise<void>;

const TTL_MS = 10_000;
const RETRY_MS = 100;

/**
 * With its default settings, ioredis waits for a silent master for as long as TCP does. That suits packet loss, but not
 * a partition. These settings make it give up and reconnect about as quickly as this library does.
 */
const TIMEOUTS = {
  commandTimeout: 500,
  connectTimeout: 1500,
  socketTimeout: 2000,
  maxRetriesPerRequest: 0,
  autoResendUnfulfilledCommands: false,
  enableOfflineQueue: false,
  retryStrategy: () => 200,
};

/** @param say receives the log lines of this library */
export function connect(name: LibraryName, masters: readonly string[], say: (line: string) => void): WithLock {
  const db = LIBRARIES.indexOf(name);
  const clients = (options: Partial<typeof TIMEOUTS>): Redis[] =>
    masters.map((host) => new Redis({ host, db, ...options }).on('error', () => {}));
  switch (name) {
    case THIS_LIBRARY:
      return thisLibrary(masters.map((host) => `redis://${host}/${db}`).join(), say);
    case 'redlock':
      return redlock(clients({}));
    case 'redlock, timeouts':
      return redlock(clients(TIMEOUTS));
    case 'redis-semaphore, timeouts':
      return redisSemaphore(clients(TIMEOUTS));
  }
}

/** This library with its default settings. It also issues fencing tokens, which the peers do not have to do. */
function thisLibrary(uris: string, say: (line: string) => void): WithLock {
  const lock = new RedisLock(uris, { ttl: TTL_MS, logger: { info: say, warn: say, error: say } });
  return (key, timeout, work) =>
    lock
      .mutex(key, { timeout, fencing: true })
      .withLock((lease) =>
        work({ token: lease.fencingToken, isLost: () => lease.signal.aborted, remainingMs: () => lease.remaining() }),
      );
}

function redlock(clients: readonly Redis[]): WithLock {
  const lock = new Redlock(clients, {
    retryCount: 3,
    retryDelay: RETRY_MS,
    retryJitter: RETRY_MS / 2,
    // All libraries renew after a third of the TTL.
    automaticExtensionThreshold: (2 * TTL_MS) / 3,
  });
  // redlock limits a wait by a number of attempts, so a limit in time needs a loop.
  return async (key, timeoutMs, work) => {
    const deadlineMs = nowMs() + timeoutMs;
    for (;;) {
      let wasGranted = false;
      try {
        return await lock.using([key], TTL_MS, { retryCount: 0 }, (signal) => {
          wasGranted = true;
          return work({ token: null, isLost: () => signal.aborted, remainingMs: () => 0 });
        });
      } catch (error) {
        if (wasGranted || nowMs() >= deadlineMs) throw error;
      }
      await sleep(RETRY_MS * (0.5 + Math.random()));
    }
  };
}

function redisSemaphore(clients: Redis[]): WithLock {
  const [only] = clients.length === 1 ? clients : [];
  return async (key, timeoutMs, work) => {
    let isLost = false;
    const options = {
      lockTimeout: TTL_MS,
      refreshInterval: TTL_MS / 3,
      // With a timeout of 0, it would not make a single attempt.
      acquireTimeout: Math.max(timeoutMs, RETRY_MS / 2),
      retryInterval: RETRY_MS,
      onLockLost: () => (isLost = true),
    };
    const mutex = only === undefined ? new RedlockMutex(clients, key, options) : new Mutex(only, key, options);
    await mutex.acquire();
    try {
      await work({ token: null, isLost: () => isLost, remainingMs: () => 0 });
    } finally {
      await mutex.release();
    }
  };
}
