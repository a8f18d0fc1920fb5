/** A program that releases locks while one of its masters is dead, and prints their real and their estimated memory. */
import { RedisLock } from '../../../lib';
import { estimateOrphanBytes } from '../../../lib/master/orphans/OrphanedLocks';
import { tokenFactory } from '../../../lib/protocol/token';
import { GENEROUS_TIMEOUTS } from '../../support/timeouts';
import { HOUR_MS } from './mixedCalls';

export interface OrphanBytesInput {
  readonly connections: readonly { readonly host: string; readonly port: number }[];
  /** Each lock has one key for each of these. */
  readonly prefixes: readonly string[];
}

const CONCURRENCY = 20;
const WARM_UP_LOCKS = 400;

/** The total is just above a power of two, where hash tables have the most unused room. */
const MEASURED_LOCKS = 1_700;

const { connections, prefixes } = JSON.parse(process.argv[2] ?? '') as OrphanBytesInput;
const options = { ...GENEROUS_TIMEOUTS, ttl: HOUR_MS, owner: 'spec', restart_guard: 0 };
const lock = new RedisLock({ connections, options });
let serial = 0;

const nextKeys = (): string[] => prefixes.map((prefix) => `${prefix}/${(serial += 1)}`);

async function heapBytesAfter(locks: number): Promise<number> {
  const useLock = (): Promise<unknown> => lock.mutex(nextKeys()).withLock((lease) => lease.extend(HOUR_MS));
  for (let done = 0; done < locks; done += CONCURRENCY) await Promise.all(Array.from({ length: CONCURRENCY }, useLock));
  (gc as () => void)();
  return process.memoryUsage().heapUsed;
}

async function main(): Promise<void> {
  const before = await heapBytesAfter(WARM_UP_LOCKS);
  const real = ((await heapBytesAfter(MEASURED_LOCKS)) - before) / MEASURED_LOCKS;
  const estimated = estimateOrphanBytes({ token: tokenFactory(options.owner)(), keys: nextKeys() });
  process.stdout.write(JSON.stringify({ real, estimated }), () => process.exit());
}

void main();
