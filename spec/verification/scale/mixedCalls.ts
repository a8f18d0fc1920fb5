/** One call of each kind, for `lasting-faults.slow.spec.ts`. No lock expires during that spec, however slow the machine is. */
import { campaign, oncePer, type RedisLock, type Redlock, singleFlight } from '../../../lib';

export const HOUR_MS = 3_600_000;

/** The keys of locks that stay on the masters for a period, and that the process has no reason to remember. */
export const KEPT_KEY = /keepFor|redlock:once/;

type Call = (lock: RedisLock, key: string, redlock: Redlock) => Promise<unknown>;

const nothing = (): void => {};

export const MIXED_CALLS: Readonly<Record<string, Call>> = {
  releaseLock: (lock, key) => lock.acquireLock(null, key, HOUR_MS, HOUR_MS).then(() => lock.releaseLock(null, key)),
  leftToExpire: (lock, key) => lock.tryAcquireLock(null, key, HOUR_MS),
  extended: (lock, key) => lock.mutex(key).withLock((lease) => lease.extend(HOUR_MS)),
  fenced: (lock, key) => lock.mutex(key, { fencing: true }).withLock(nothing),
  severalKeys: (lock, key) => lock.mutex([key, `${key}/other`]).withLock(nothing),
  permit: (lock, key) => lock.semaphore(key, 3).withLock(nothing),
  reader: (lock) => lock.readWriteLock('prices').read.withLock(nothing),
  contended: (lock) => lock.mutex('popular').withLock(nothing),
  keepFor: async (lock, key) => (await lock.mutex(key).acquire()).release({ keepFor: 2 * HOUR_MS }),
  handOver: async (lock, key) => (await lock.adoptLease(null, (await lock.mutex(key).acquire()).handOver())).release(),
  job: (lock, key) => oncePer(lock.mutex(key), HOUR_MS, nothing),
  retriedJob: (lock, key) => oncePer(lock.mutex(key), HOUR_MS, nothing, { retry: true }),
  skippedJob: (lock) => oncePer(lock.mutex('popular'), HOUR_MS, nothing),
  flight: (lock, key) => singleFlight(lock)(key, { get: () => null, compute: () => 1 }),
  campaign: (lock, key) => {
    const stop = new AbortController();
    return campaign(lock.mutex(key), () => stop.abort(), stop.signal);
  },
  dropIn: (_lock, key, redlock) => redlock.using([key], HOUR_MS, async () => {}),
};
