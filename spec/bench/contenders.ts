/** Sets up the libraries for the acquire-and-release measurements. */
import { connectionOf, type Endpoint } from './Endpoint';
import assert from 'node:assert';
import { join } from 'node:path';
import { Redis, type RedisOptions } from 'ioredis';
import { type LockOptions, Mutex, RedlockMutex } from 'redis-semaphore';
import Redlock from 'redlock';
import type * as library from '../../lib';
import type { Contender } from './measure';
import { waitOnce } from './waitOnce';

const TTL_MS = 10_000;

type Options = NonNullable<library.RedisLockConfig['options']>;

/**
 * What is done while a lock is held. It must check the signal, as real callbacks do. This library creates a signal only
 * when it is read, so a callback that ignored it would be spared a cost that `redlock` always pays.
 */
export type Work = (signal: Pick<AbortSignal, 'throwIfAborted'>) => Promise<void>;

export type ClientOptions = Pick<RedisOptions, 'enableAutoPipelining'>;

const checkSignal: Work = (signal) => Promise.resolve(signal.throwIfAborted());

/** The directory of this version. */
export const THIS_VERSION = join(__dirname, '../..');

/**
 * Loads the compiled library, because users do not pay for a TypeScript loader.
 *
 * @param version the directory of a built checkout
 */
export async function loadLibrary(version = THIS_VERSION): Promise<typeof library> {
  return (await import(join(version, 'dist', 'index.js'))) as typeof library;
}

/** Opens a RedisLock on the masters, and lets it wait once. */
export async function openLock(
  masters: readonly Endpoint[],
  version = THIS_VERSION,
  options: Options = {},
): Promise<library.RedisLock> {
  const { RedisLock } = await loadLibrary(version);
  const lock = new RedisLock();
  const durable = masters.every(({ isDurable }) => isDurable);
  lock.configure({ connections: masters.map(connectionOf), options: durable ? { durable, ...options } : options });
  await lock.open('bench');
  await waitOnce(lock, masters);
  return lock;
}

/** This library, through tryAcquireLock and releaseLock. */
export async function facade(
  masters: readonly Endpoint[],
  version = THIS_VERSION,
  options: Options = {},
): Promise<Contender> {
  const lock = await openLock(masters, version, options);
  return {
    name: 'this library',
    pair: async (key) => {
      if (!(await lock.tryAcquireLock('bench', key, TTL_MS))) throw new Error(`${key} was not granted`);
      await lock.releaseLock('bench', key);
    },
    close: () => lock.close('bench'),
  };
}

/** This library, through `withLock`. */
export async function withLock(
  masters: readonly Endpoint[],
  version = THIS_VERSION,
  options: Options = {},
  work = checkSignal,
): Promise<Contender> {
  const lock = await openLock(masters, version, options);
  return {
    name: 'this library',
    pair: (key) => lock.mutex(key, { ttl: TTL_MS }).withLock(({ signal }) => work(signal)),
    close: () => lock.close('bench'),
  };
}

/** This library, through `withLock` with a stop signal that all calls share. */
export async function withStopSignal(masters: readonly Endpoint[], options: Options): Promise<Contender> {
  const lock = await openLock(masters, THIS_VERSION, options);
  const stopOn = new AbortController().signal;
  return {
    name: 'this library',
    pair: (key) => lock.mutex(key, { ttl: TTL_MS, stopOn }).withLock(({ signal }) => checkSignal(signal)),
    close: () => lock.close('bench'),
  };
}

/** This library, through two calls of `withLock` on one key. The second arrives while the first callback is running. */
export async function behindLocalHolder(masters: readonly Endpoint[], options: Options): Promise<Contender> {
  const lock = await openLock(masters, THIS_VERSION, options);
  const pair = async (key: string): Promise<void> => {
    const mutex = lock.mutex(key, { ttl: TTL_MS, timeout: TTL_MS });
    const [started, finished] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
    const first = mutex.withLock(() => {
      started.resolve();
      return finished.promise;
    });
    await started.promise;
    const second = mutex.withLock(({ signal }) => checkSignal(signal));
    finished.resolve();
    await Promise.all([first, second]);
  };
  return { name: 'this library', pair, close: () => lock.close('bench') };
}

/** This library, through `withLock` on a list of keys. */
export async function listOfKeys(masters: readonly Endpoint[], options: Options, length: number): Promise<Contender> {
  const lock = await openLock(masters, THIS_VERSION, options);
  const keysOf = (key: string): string[] => Array.from({ length }, (_, index) => `${key}/${index}`);
  return {
    name: 'this library',
    pair: (key) => lock.mutex(keysOf(key), { ttl: TTL_MS }).withLock(({ signal }) => checkSignal(signal)),
    close: () => lock.close('bench'),
  };
}

/** This library, through a flight whose only caller computes the value. */
export async function flight(masters: readonly Endpoint[], options: Options): Promise<Contender> {
  const lock = await openLock(masters, THIS_VERSION, options);
  const load = (await loadLibrary()).singleFlight(lock, { ttl: TTL_MS });
  return {
    name: 'this library',
    pair: (key) => load(key, { get: () => undefined, compute: checkSignal }),
    close: () => lock.close('bench'),
  };
}

/** This library, through the drop-in class with its default retries. */
export async function dropIn(
  masters: readonly Endpoint[],
  options: Options,
  method: 'acquire' | 'using',
): Promise<Contender> {
  const redlock = new (await loadLibrary()).Redlock(await connectAll(masters), { options });
  return {
    name: 'this library',
    pair:
      method === 'using'
        ? (key) => redlock.using([key], TTL_MS, checkSignal)
        : async (key) => void (await (await redlock.acquire([key], TTL_MS)).release()),
    close: () => redlock.quit(),
  };
}

/** The `redlock` package by itself, with one ioredis client per master. */
export function redlockAlone(masters: readonly Endpoint[], options?: ClientOptions): Promise<Contender> {
  const pair = async (redlock: Redlock, key: string): Promise<void> => {
    const lock = await redlock.acquire([key], TTL_MS);
    await lock.release();
  };
  return redlockWith(masters, pair, options);
}

/** The `redlock` package, through `using`. */
export function redlockUsing(
  masters: readonly Endpoint[],
  work = checkSignal,
  options?: ClientOptions,
): Promise<Contender> {
  return redlockWith(masters, (redlock, key) => redlock.using([key], TTL_MS, work), options);
}

async function redlockWith(
  masters: readonly Endpoint[],
  pair: (redlock: Redlock, key: string) => Promise<void>,
  options?: ClientOptions,
): Promise<Contender> {
  const clients = await connectAll(masters, options);
  // The cast is needed because redlock's types refer to an older ioredis.
  const redlock = new Redlock(clients as never, { retryCount: 0 });
  return { name: 'redlock alone', pair: (key) => pair(redlock, key), close: () => closeAll(clients) };
}

/**
 * The `redis-semaphore` package: its `Mutex` on one master, and its `RedlockMutex` on several.
 *
 * @param work if there is any, the lock is set up for renewal, like those of `withLock` and `using`. The package
 *   has no signal for a lost lock, so the check reads `isAcquired`
 */
export async function redisSemaphore(
  masters: readonly Endpoint[],
  work?: Work,
  clientOptions?: ClientOptions,
): Promise<Contender> {
  const clients = await connectAll(masters, clientOptions);
  const options = { lockTimeout: TTL_MS, acquireAttemptsLimit: 1, refreshInterval: work ? TTL_MS / 2 : 0 };
  return {
    name: 'redis-semaphore',
    pair: async (key) => {
      const mutex = semaphoreMutex(clients, key, options);
      await mutex.acquire();
      if (work) await work({ throwIfAborted: () => assert(mutex.isAcquired) });
      await mutex.release();
    },
    close: () => closeAll(clients),
  };
}

export function semaphoreMutex(clients: Redis[], key: string, options: LockOptions): Mutex | RedlockMutex {
  return clients.length === 1 ? new Mutex(clients[0] as Redis, key, options) : new RedlockMutex(clients, key, options);
}

export async function connectAll(masters: readonly Endpoint[], options: ClientOptions = {}): Promise<Redis[]> {
  const clients = masters.map((master) => new Redis({ ...connectionOf(master), ...options }));
  await Promise.all(clients.map((client) => client.ping()));
  return clients;
}

export async function closeAll(clients: readonly Redis[]): Promise<void> {
  await Promise.all(clients.map((client) => client.quit()));
}
