/**
 * Prints how many bytes one of the short locks leaves in V8's old generation, where only a full collection can free them. It
 * needs a process of its own, with the flags that `garbage.slow.spec.ts` gives it.
 *
 * The master is `memory://`, because every command of ioredis is promoted until V8 has fully optimized the constructor of
 * `Command`, and that happens at no fixed time.
 */
import assert from 'node:assert/strict';
import { GCProfiler, type HeapSpaceStatistics } from 'node:v8';
import { median } from '../../bench/measure';
import { RedisLock, Redlock } from '../../../lib';
import { type Locks, SHORT_LOCKS, type ShortLock, TTL_MS } from './shortLocks';

const CALLS = 4_000;
/** V8 replaces the table of a `Map` as it grows, so with only a few calls in flight no table would keep any lease. */
const LANES = 32;

async function repeat(shortLock: ShortLock, locks: Locks, count: number): Promise<void> {
  let next = 0;
  const lane = async (): Promise<void> => {
    while (next < count) await shortLock(`orders/${next++}`, locks);
  };
  await Promise.all(Array.from({ length: LANES }, lane));
}

function oldBytes({ heapSpaceStatistics }: { readonly heapSpaceStatistics: readonly HeapSpaceStatistics[] }): number {
  return heapSpaceStatistics.find(({ spaceName }) => spaceName === 'old_space')?.spaceUsedSize ?? NaN;
}

async function promotedBytesPerCall(shortLock: ShortLock, locks: Locks): Promise<number> {
  await locks.lock.open();
  await repeat(shortLock, locks, 2 * LANES);
  // This moves the library's collections to the old generation, where they are in a process that has run for a while.
  assert.ok(globalThis.gc, 'the process needs --expose-gc');
  globalThis.gc();
  const profiler = new GCProfiler();
  profiler.start();
  await repeat(shortLock, locks, CALLS);
  // An object is promoted by the second minor collection that it survives, so the first one promotes nothing.
  const [, ...minor] = profiler.stop().statistics.filter(({ gcType }) => gcType === 'Scavenge');
  assert.ok(minor.length >= 3, 'there were too few minor collections');
  // The median leaves out what is promoted only once, such as the caches of functions that have just become hot.
  const promoted = minor.map(({ beforeGC, afterGC }) => oldBytes(afterGC) - oldBytes(beforeGC));
  return Math.round((median(promoted) * (minor.length + 1)) / CALLS);
}

function createLocks(): Locks {
  // The drop-in class takes this for a client of `ioredis-mock`, and locks in memory.
  const client = { data: {}, expires: {}, options: {}, duplicate: (): object => client };
  const options = { node_timeout: TTL_MS / 4 };
  return {
    lock: new RedisLock('memory://garbage', { ...options, ttl: TTL_MS }),
    redlock: new Redlock([client], { options }),
    signal: new AbortController().signal,
  };
}

const shortLock = SHORT_LOCKS[process.argv[2] ?? ''];
assert.ok(shortLock, 'the argument must name a short lock');
void promotedBytesPerCall(shortLock, createLocks()).then((bytes) => {
  process.stdout.write(`${bytes}\n`, () => process.exit());
});
