/** A common interface to the libraries for the measurements in which callers wait for a lock. */
import type { Redis } from 'ioredis';
import { type LockOptions, RedlockSemaphore, Semaphore } from 'redis-semaphore';
import Redlock, { ExecutionError } from 'redlock';
import { type ClientOptions, closeAll, connectAll, loadLibrary, openLock, semaphoreMutex } from './contenders';
import type { Endpoint } from './Endpoint';
import { clientOptionsOf, type Competitor, libraryOf } from './messages';

const TTL_MS = 10_000;
/** The retry settings for the other libraries, which match this library's defaults. */
const RETRY_SETTINGS = { retryDelay: 100, retryJitter: 50 };

type Release = () => Promise<unknown>;

/** A client that waits for locks, with its own connections. */
export interface Client {
  /**
   * Waits for the lock. Returns the function that releases it, or null after the timeout. This library locks a string
   * with `acquireLock`, and a list with `mutex`.
   *
   * @param permits if it is given, the only key names a semaphore of this size
   */
  acquire(keys: string | readonly string[], timeoutMs: number, permits?: number): Promise<Release | null>;
  close(): Promise<void>;
}

export function openClient(name: Competitor, masters: readonly Endpoint[], version?: string): Promise<Client> {
  if (name === 'this library') return openLibrary(masters, version);
  const open = libraryOf(name) === 'redlock alone' ? openRedlock : openRedisSemaphore;
  return open(masters, clientOptionsOf(name));
}

async function openLibrary(masters: readonly Endpoint[], version?: string): Promise<Client> {
  const { ErrorCode } = await loadLibrary(version);
  const lock = await openLock(masters, version);
  return {
    acquire: async (keys, timeoutMs, permits) => {
      try {
        if (typeof keys === 'string') {
          await lock.acquireLock('bench', keys, TTL_MS, timeoutMs);
          return () => lock.releaseLock('bench', keys);
        }
        const options = { ttl: TTL_MS, timeout: timeoutMs };
        const locker =
          permits === undefined ? lock.mutex(keys, options) : lock.semaphore(keys.join(), permits, options);
        const lease = await locker.acquire();
        return () => lease.release();
      } catch (error) {
        const { code } = error as { readonly code?: unknown };
        if (code === ErrorCode.LOCK_TIMEOUT || code === ErrorCode.NO_QUORUM) return null;
        throw error;
      }
    },
    close: () => lock.close('bench'),
  };
}

async function openRedlock(masters: readonly Endpoint[], clientOptions: ClientOptions): Promise<Client> {
  const clients = await connectAll(masters, clientOptions);
  const redlock = new Redlock(clients as never, RETRY_SETTINGS);
  return {
    acquire: async (keys, timeoutMs, permits) => {
      if (permits !== undefined) throw new Error('redlock has no semaphore');
      // redlock has no timeout, so use enough retries to fill that time.
      const retryCount = Math.ceil(timeoutMs / RETRY_SETTINGS.retryDelay);
      try {
        const lock = await redlock.acquire([keys].flat(), TTL_MS, { retryCount });
        return () => lock.release();
      } catch (error) {
        if (!(error instanceof ExecutionError)) throw error;
        return null;
      }
    },
    close: () => closeAll(clients),
  };
}

async function openRedisSemaphore(masters: readonly Endpoint[], clientOptions: ClientOptions): Promise<Client> {
  const clients = await connectAll(masters, clientOptions);
  const options = { lockTimeout: TTL_MS, refreshInterval: 0, retryInterval: RETRY_SETTINGS.retryDelay };
  return {
    acquire: async (keys, timeoutMs, permits) => {
      const [key, ...others] = [keys].flat();
      if (key === undefined || others.length > 0) throw new Error('redis-semaphore locks exactly one key');
      const limited = { ...options, acquireTimeout: timeoutMs };
      const lock =
        permits === undefined ? semaphoreMutex(clients, key, limited) : semaphoreOn(clients, key, permits, limited);
      return (await lock.tryAcquire()) ? () => lock.release() : null;
    },
    close: () => closeAll(clients),
  };
}

function semaphoreOn(
  clients: Redis[],
  key: string,
  permits: number,
  options: LockOptions,
): Semaphore | RedlockSemaphore {
  if (clients.length > 1) return new RedlockSemaphore(clients, key, permits, options);
  return new Semaphore(clients[0] as Redis, key, permits, options);
}
