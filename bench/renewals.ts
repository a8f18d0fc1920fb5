/** Measures the cost of holding and renewing many leases at once. */
import { monitorEventLoopDelay } from 'node:perf_hooks';
import { setTimeout as sleep } from 'node:timers/promises';
import { queryObjects } from 'node:v8';
import type { Lease, RedisLock } from '../lib';
import type { Master } from '../spec/support/Master';
import { openLock } from './contenders';
import { commandsSent, sentShares, type SentShares } from './sentCommands';

const COUNTS = [1000, 10_000];
const TTL_MS = 6000;
/** A renewal is due after a third of the TTL, so each lease is renewed twice in this window. */
const WINDOW_MS = TTL_MS * (5 / 6);
const LONG_TTL_MS = 60_000;
const IDLE_MS = 1000;
/** The number of concurrent acquires or releases. */
const LANES = 64;
/** The sampling interval of the event loop delay. */
const DELAY_RESOLUTION_MS = 10;
const SAMPLE = { leases: 20, ttlMs: 300, durationMs: 400 };

/** The resources that this process used during a period. */
interface Usage {
  readonly tookMs: number;
  readonly cpuUs: number;
  readonly maxDelayMs: number;
}

export async function benchRenewals(masters: readonly Master[]): Promise<void> {
  console.log(`\n3 masters, leases with autoRenew and a TTL of ${TTL_MS / 1000} s, held for ${WINDOW_MS / 1000} s`);
  const shares = await sampleCommands(masters);
  for (const count of COUNTS) {
    await hold(masters, shares, count);
    await countTimers(masters, count);
  }
}

/** Samples which commands are sent by clients and which are called by scripts. */
async function sampleCommands(masters: readonly Master[]): Promise<SentShares> {
  const lock = await openLock(masters);
  try {
    const leases = await acquireMany(lock, SAMPLE.leases, SAMPLE.ttlMs);
    const shares = await sentShares(masters[0] as Master, () => sleep(SAMPLE.durationMs));
    await releaseMany(leases);
    return shares;
  } finally {
    await lock.close('bench');
  }
}

async function hold(masters: readonly Master[], shares: SentShares, count: number): Promise<void> {
  const lock = await openLock(masters);
  try {
    const idle = await measureUsage(IDLE_MS);
    const leases = await acquireMany(lock, count, TTL_MS);
    const renewals = countRenewals(leases[0] as Lease);
    const [before, failedBefore] = [await commandsSent(masters, shares), renewals.failed];
    const succeededBefore = renewals.succeeded;
    const busy = await measureUsage(WINDOW_MS);
    const commands = (await commandsSent(masters, shares)) - before;
    const succeeded = renewals.succeeded - succeededBefore;
    if (succeeded === 0) throw new Error('No renewal was seen');
    const lost = leases.filter((lease) => !lease.isValid()).length;
    const cpuUs = (busy.cpuUs - (idle.cpuUs / idle.tookMs) * busy.tookMs) / succeeded;
    console.log(`  ${count} leases, ${succeeded} renewals (${(succeeded / count).toFixed(2)} per lease)`);
    print('CPU of this process per renewal', `${cpuUs.toFixed(1)} µs`);
    print('Redis commands per renewal', `${(commands / succeeded).toFixed(2)}, on all masters together`);
    print('longest event loop delay', `${busy.maxDelayMs.toFixed(1)} ms (idle ${idle.maxDelayMs.toFixed(1)} ms)`);
    print('renewals that failed', `${renewals.failed - failedBefore}`);
    print('leases lost', `${lost}`);
    renewals.end();
    await releaseMany(leases);
    if (lost > 0) process.exitCode = 1;
  } finally {
    await lock.close('bench');
  }
}

export async function acquireMany(lock: RedisLock, count: number, ttlMs: number): Promise<readonly Lease[]> {
  const leases: Lease[] = [];
  let started = 0;
  const lane = async (): Promise<void> => {
    while (started < count) {
      const key = `bench:renewed:${(started += 1)}`;
      const lease = await lock.tryAcquireLease('bench', key, ttlMs, { autoRenew: true });
      if (lease === null) throw new Error(`${key} was not granted`);
      leases.push(lease);
    }
  };
  await Promise.all(Array.from({ length: LANES }, lane));
  return leases;
}

export async function releaseMany(leases: readonly Lease[]): Promise<void> {
  const remaining = [...leases];
  const lane = async (): Promise<void> => {
    for (let lease = remaining.pop(); lease !== undefined; lease = remaining.pop()) await lease.release();
  };
  await Promise.all(Array.from({ length: LANES }, lane));
}

/** Counts the renewals of all leases by patching the internal method on their prototype. */
function countRenewals(lease: Lease) {
  const leases = Object.getPrototypeOf(lease) as Lease;
  const renew = Object.getOwnPropertyDescriptor(leases, 'renew')?.value as Lease['renew'];
  const counts = { succeeded: 0, failed: 0, end: () => void (leases.renew = renew) };
  leases.renew = function (this: Lease, ttlOf) {
    const renewed = renew.call(this, ttlOf);
    renewed.then(
      () => (counts.succeeded += 1),
      () => (counts.failed += 1),
    );
    return renewed;
  };
  return counts;
}

export async function measureUsage(durationMs: number): Promise<Usage> {
  const delays = monitorEventLoopDelay({ resolution: DELAY_RESOLUTION_MS });
  const [startedMs, cpu] = [performance.now(), process.cpuUsage()];
  delays.enable();
  await sleep(durationMs);
  delays.disable();
  const { user, system } = process.cpuUsage(cpu);
  const maxDelayMs = Math.max(0, delays.max / 1e6 - DELAY_RESOLUTION_MS);
  return { tookMs: performance.now() - startedMs, cpuUs: user + system, maxDelayMs };
}

/**
 * This is measured separately, because scanning the heap blocks the process for so long that leases with a short TTL
 * would expire.
 */
async function countTimers(masters: readonly Master[], count: number): Promise<void> {
  const lock = await openLock(masters);
  try {
    const leases = await acquireMany(lock, count, LONG_TTL_MS);
    const held = timersInMemory();
    const watched = leases.filter(({ signal }) => !signal.aborted).length;
    print('timers in the whole process', `${held}; ${timersInMemory()} once ${watched} signals are watched`);
    await releaseMany(leases);
  } finally {
    await lock.close('bench');
  }
}

/** Scans the heap, because Node lists only timers that keep the process alive, and the library's timers do not. */
function timersInMemory(): number {
  const timer = setTimeout(() => {}, 0);
  clearTimeout(timer);
  return queryObjects(timer.constructor, { format: 'count' });
}

function print(name: string, figure: string): void {
  console.log(`    ${name.padEnd(34)}${figure}`);
}
