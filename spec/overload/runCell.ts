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

/** The pause between the slow commands of another client, in which a server turns to its other connections. */
const COMMAND_GAP_MS = 6;

/** A bulk job, for which its masters need 10 s. */
const BACKLOG = { calls: 3_000, capacity: 300 };

export interface CellResult {
  /** Of the judged calls, which shows whether the fleet has recovered. */
  readonly servedPercent: number;
  /** Of all calls from the start of the event to the last judged one, which shows what the event has cost. */
  readonly overallPercent: number;
  readonly lostLocks: number;
}

interface FleetSize {
  readonly capacity: number;
  readonly processes: number;
  /** In locks a second. */
  readonly load: number;
}

type Offer = (forMs: number, rate?: number) => readonly Call[];

/** An idle master has the capacity of a real one, and gets 20 calls a second from one process. */
function sizeOf({ loadPercent, variant }: Cell): FleetSize {
  if (loadPercent === 0) return { capacity: 100 * CAPACITY, processes: 1, load: 20 };
  const [capacity, processes] =
    variant === '20 processes'
      ? [2 * CAPACITY, 20]
      : [CAPACITY, variant === 'twice as many processes' ? 2 * PROCESSES : PROCESSES];
  return { capacity, processes, load: (capacity * loadPercent) / 100 };
}

export function runCell(cell: Cell, seed: number): CellResult {
  if (cell.event.kind === 'repeated stall') return runStalls(cell, seed);
  const { variant } = cell;
  if (variant === 'a backlog of one process') return runBacklog(cell, seed);
  const { capacity, processes, load } = sizeOf(cell);
  const fleet = new Fleet(seed, cell.masters, capacity);
  if (variant === 'one distant master') fleet.servers.at(-1)?.slowness.begin(150, Infinity);
  for (let count = 0; count < processes; count += 1) fleet.addProcess(cell.caller);

  const callRate = variant === 'mostly renewals' ? load / 10 : load;
  // A job takes two locks, its own and its run marker.
  const locksPerCall = cell.caller === 'jobs' ? 2 : 1;
  // A held lock costs one script every 10 s, so twenty of them cost as much as one call a second.
  fleet.holdLocks(Math.max(10, Math.round(20 * (load - callRate))));
  let serial = 0;
  const offer: Offer = (forMs, rate = callRate) =>
    fleet.offer(rate / locksPerCall, forMs, (caller) =>
      caller.run(jobOf(cell, `orders/${(serial += 1)}`, fleet.environment.random)),
    );

  offer(2_000);
  const earlier = [...runEvent(cell, fleet, offer), ...offer(recoveryLimitMs(cell))];
  const judged = offer(JUDGED_MS);
  for (let ms = 0; ms < GRACE_MS && !judged.every(({ hasEnded }) => hasEnded); ms += 100) offer(100);
  return resultOf(fleet, judged, earlier);
}

/** All calls are judged. */
function runStalls(cell: Cell, seed: number): CellResult {
  const { event, variant } = cell;
  const { capacity, processes, load } = sizeOf(cell);
  const fleet = new Fleet(seed, 1, capacity);
  const [server] = fleet.servers;
  for (let count = 0; count < processes; count += 1) fleet.addProcess(cell.caller);
  fleet.holdLocks(10);
  let serial = 0;
  const offer: Offer = (forMs) =>
    fleet.offer(load, forMs, (caller) => caller.run({ keys: [`orders/${(serial += 1)}`], holdMs: 0 }));

  const calls = [2_000, 10_000, 10_000, 10_000, 10_000].flatMap((periodMs, index) => {
    server?.hang(event.ms);
    const duringStall = offer(event.ms);
    // The replies after the first stall are fast, so that the process has seen what the master can do.
    if (variant?.startsWith('slow replies') === true && index > 0)
      server?.slowness.begin(150, variant === 'slow replies throughout' ? Infinity : 5_000);
    return [...duringStall, ...offer(periodMs - event.ms)];
  });
  fleet.advance(GRACE_MS);
  return resultOf(fleet, calls, []);
}

/** The job has twice the time that the masters need for it. */
function runBacklog({ masters, event, caller }: Cell, seed: number): CellResult {
  const fleet = new Fleet(seed, masters, BACKLOG.capacity);
  fleet.addProcess(caller);
  fleet.holdLocks(10);
  for (const server of fleet.servers) server.hang(event.ms);
  const calls = Array.from({ length: BACKLOG.calls }, (_, index) =>
    fleet.call((job) => job.run({ keys: [`orders/${index}`], holdMs: 0 })),
  );
  fleet.advance(event.ms + (2_000 * BACKLOG.calls) / BACKLOG.capacity);
  return resultOf(fleet, calls, []);
}

function resultOf(fleet: Fleet, judged: readonly Call[], earlier: readonly Call[]): CellResult {
  const percents = { servedPercent: percentServed(judged), overallPercent: percentServed([...earlier, ...judged]) };
  // A lock whose renewals have stopped is lost only when its TTL is over.
  fleet.advance(15_000);
  return { ...percents, lostLocks: fleet.lostLocks };
}

function percentServed(calls: readonly Call[]): number {
  return Math.floor((100 * calls.filter(({ tookMs }) => tookMs < Infinity).length) / calls.length);
}

/** Returns the calls that arrive until the event ends. An event that lasts is only started. */
function runEvent(cell: Cell, fleet: Fleet, offer: Offer): readonly Call[] {
  const { event } = cell;
  const [first] = fleet.servers;
  switch (event.kind) {
    case 'repeated stall':
      throw new Error('runStalls handles this event');
    case 'hang':
      for (const server of fleet.servers.slice(0, event.masters)) server.hang(event.ms);
      return offer(event.ms);
    case 'stop': {
      first?.crash();
      const calls = offer(event.ms);
      first?.start('lost');
      return calls;
    }
    case 'spike':
      return offer(event.ms, 2 * sizeOf(cell).capacity);
    case 'slow holder':
      // The pause frees the key, so that even a single attempt gets it.
      fleet.advance(500);
      fleet.call((caller) => caller.run({ keys: [POPULAR_KEY], holdMs: event.ms }));
      return offer(event.ms);
    case 'slow spell':
      for (const server of fleet.servers) server.slowness.begin(800, event.ms, 'disk');
      return offer(event.ms);
    case 'steady delay':
      for (const server of fleet.servers) server.slowness.begin(event.ms, Infinity, 'disk');
      return [];
    case 'loop of commands':
      loopCommands(fleet, event.ms);
      return [];
  }
}

function loopCommands(fleet: Fleet, commandMs: number): void {
  const { servers, environment } = fleet;
  for (const server of servers) server.hang(commandMs);
  environment.schedule(environment.nowMs + commandMs + COMMAND_GAP_MS, () => loopCommands(fleet, commandMs));
}

function jobOf({ variant, event }: Cell, ownKey: string, random: Random): Job {
  if (variant === 'overlapping key lists') return { keys: [ownKey, POPULAR_KEY], holdMs: 2 };
  if (variant === 'ten contended keys') return { keys: [`accounts/${random.integer(1, 10)}`], holdMs: 10 };
  if (variant === 'a TTL of 1 s') return { keys: [ownKey], holdMs: 0, ttlMs: 1_000 };
  if (variant === 'a TTL of 2 s') return { keys: [ownKey], holdMs: 0, ttlMs: 2_000 };
  if (variant === 'a semaphore') return { keys: ['pool'], holdMs: 10, permits: 10 };
  return { keys: [event.kind === 'slow holder' && random.chance(0.2) ? POPULAR_KEY : ownKey], holdMs: 0 };
}
