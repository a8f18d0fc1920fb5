/** Runs one cell of the table in virtual time: a steady load, an event, and the same load afterwards. */

import type { Random } from '../support/Random';
import { type Job, POPULAR_KEY } from './callers';
import { type Cell, recoveryLimitMs } from './cells';
import { type Call, Fleet } from './Fleet';

/** The masters and the fleet are scaled down together, because each simulated call costs real time. */
const CAPACITY = 60;
const PROCESSES = CAPACITY / 15;

/** The calls that arrive in this period after the limit are judged. The load goes on until they end, for at most `GRACE_MS`. */
const JUDGED_MS = 5_000;
const GRACE_MS = 5_000;

export interface CellResult {
  readonly servedPercent: number;
  readonly lostLocks: number;
}

export function runCell(cell: Cell, seed: number): CellResult {
  if (cell.event.kind === 'repeated stall') return runStalls(cell, seed);
  const { variant } = cell;
  const fleet = new Fleet(seed, cell.masters, CAPACITY);
  if (variant === 'one distant master') fleet.servers.at(-1)?.slowness.begin(150, Infinity);
  const processes = variant === 'twice as many processes' ? 2 * PROCESSES : PROCESSES;
  for (let count = 0; count < processes; count += 1) fleet.addProcess(cell.caller);

  const load = (CAPACITY * cell.loadPercent) / 100;
  const callRate = variant === 'mostly renewals' ? load / 10 : load;
  // A held lock costs one script every 10 s, so twenty of them cost as much as one call a second.
  fleet.holdLocks(Math.max(10, Math.round(20 * (load - callRate))));
  let serial = 0;
  const offer = (forMs: number, rate = callRate): readonly Call[] =>
    fleet.offer(rate, forMs, (caller) => caller.run(jobOf(cell, `orders/${(serial += 1)}`, fleet.environment.random)));

  offer(2_000);
  runEvent(cell, fleet, offer);
  offer(recoveryLimitMs(cell));
  const judged = offer(JUDGED_MS);
  for (let ms = 0; ms < GRACE_MS && !judged.every(({ hasEnded }) => hasEnded); ms += 100) offer(100);
  return resultOf(fleet, judged);
}

/** All calls are judged. An idle master has the capacity of a real one, and gets 20 calls a second from one process. */
function runStalls({ event, caller: callerName, variant, loadPercent }: Cell, seed: number): CellResult {
  const [capacity, processes, rate] =
    loadPercent === 0 ? [100 * CAPACITY, 1, 20] : [CAPACITY, 2 * PROCESSES, (CAPACITY * loadPercent) / 100];
  const fleet = new Fleet(seed, 1, capacity);
  const [server] = fleet.servers;
  for (let count = 0; count < processes; count += 1) fleet.addProcess(callerName);
  fleet.holdLocks(10);
  let serial = 0;
  const offer = (forMs: number): readonly Call[] =>
    fleet.offer(rate, forMs, (caller) => caller.run({ keys: [`orders/${(serial += 1)}`], holdMs: 0 }));

  const calls = [2_000, 10_000, 10_000, 10_000, 10_000].flatMap((periodMs, index) => {
    server?.hang(event.ms);
    const duringStall = offer(event.ms);
    // The replies after the first stall are fast, so that the process has seen what the master can do.
    if (variant?.startsWith('slow replies') === true && index > 0)
      server?.slowness.begin(150, variant === 'slow replies throughout' ? Infinity : 5_000);
    return [...duringStall, ...offer(periodMs - event.ms)];
  });
  fleet.advance(GRACE_MS);
  return resultOf(fleet, calls);
}

function resultOf(fleet: Fleet, judged: readonly Call[]): CellResult {
  const served = judged.filter(({ tookMs }) => tookMs < Infinity);
  // A lock whose renewals have stopped is lost only when its TTL is over.
  fleet.advance(15_000);
  return { servedPercent: Math.floor((100 * served.length) / judged.length), lostLocks: fleet.lostLocks };
}

function runEvent({ event }: Cell, fleet: Fleet, offer: (forMs: number, rate?: number) => unknown): void {
  const [first] = fleet.servers;
  switch (event.kind) {
    case 'repeated stall':
      throw new Error('runStalls handles this event');
    case 'hang':
      for (const server of fleet.servers.slice(0, event.masters)) server.hang(event.ms);
      offer(event.ms);
      break;
    case 'stop':
      first?.crash();
      offer(event.ms);
      first?.start('lost');
      break;
    case 'spike':
      offer(event.ms, 2 * CAPACITY);
      break;
    case 'slow holder':
      // The pause frees the key, so that even a single attempt gets it.
      fleet.advance(500);
      fleet.call((caller) => caller.run({ keys: [POPULAR_KEY], holdMs: event.ms }));
      offer(event.ms);
  }
}

function jobOf({ variant, event }: Cell, ownKey: string, random: Random): Job {
  if (variant === 'overlapping key lists') return { keys: [ownKey, POPULAR_KEY], holdMs: 2 };
  if (variant === 'ten contended keys') return { keys: [`accounts/${random.integer(1, 10)}`], holdMs: 10 };
  if (variant === 'a semaphore') return { keys: ['pool'], holdMs: 10, permits: 10 };
  return { keys: [event.kind === 'slow holder' && random.chance(0.2) ? POPULAR_KEY : ownKey], holdMs: 0 };
}
