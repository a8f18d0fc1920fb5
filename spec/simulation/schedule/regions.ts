/** Schedules in which the masters are at unequal distances, and all clients ask for the same lock at almost the same time. */
import * as fc from 'fast-check';
import type { LeaseRequest, Regions, Schedule, Step } from './Schedule';

/** Waiters block each other only if each master has several nearby, so this mix has more clients than the others. */
export const WAITERS = 12;

/** Round trips in ms, with a row for each region of clients and a column for each master. */
export const LAYOUTS = {
  oneSlowMaster: [
    [1, 2, 100],
    [2, 1, 100],
  ],
  oneContinent: [
    [1, 12, 65],
    [12, 1, 55],
    [65, 55, 1],
  ],
  threeContinents: [
    [1, 80, 150],
    [80, 1, 220],
    [150, 220, 1],
  ],
  fiveRegions: [
    [1, 12, 65, 80, 150],
    [12, 1, 50, 90, 140],
    [65, 50, 1, 135, 100],
    [80, 90, 135, 1, 220],
    [150, 140, 100, 220, 1],
  ],
} as const;

type Wanted = Pick<LeaseRequest, 'keys' | 'lockKind'>;

/** What each client asks for in a burst. */
const BURSTS = {
  mutex: (): Wanted => ({ keys: ['a'] }),
  semaphore: (): Wanted => ({ keys: ['s'], lockKind: 2 }),
  readWrite: (client: number): Wanted => ({ keys: ['a'], lockKind: client % 2 === 0 ? 'reader' : 'exclusive' }),
  severalKeys: (): Wanted => ({ keys: ['a', 'b'] }),
};

type BurstKind = keyof typeof BURSTS;

/** Enough for distant clients to open their locks, or for the previous burst to be served. */
const PAUSE_MS = 6000;

/** After a pause, the clients call acquire one after the other, `gapMs` apart. */
export function burst(kind: BurstKind, gapMs = 0, isFenced = false): readonly Step[] {
  const request = { ttlMs: 10_000, timeoutMs: 20_000, isRenewed: false, isFenced, heldMs: 10 };
  return Array.from({ length: WAITERS }, (_, client): Step => {
    return { afterMs: client === 0 ? PAUSE_MS : gapMs, kind: 'acquire', client, ...request, ...BURSTS[kind](client) };
  });
}

const bursts: fc.Arbitrary<readonly Step[]> = fc
  .tuple(fc.constantFrom(...(Object.keys(BURSTS) as BurstKind[])), fc.constantFrom(0, 0.5, 5), fc.boolean())
  .map((settings) => burst(...settings));

/**
 * How far a master's clock is ahead. No two clocks differ by about half a second beyond whole seconds, because the masters
 * can then disagree about the order. See docs/internals/protocol.md, "One order".
 */
const masterClockMs = fc.constantFrom(0, 0, 0, 30, -80, 5100, -20_000);

export const regions: fc.Arbitrary<Schedule> = fc
  .record({
    seed: fc.integer(),
    roundTripsMs: fc.constantFrom(...Object.values(LAYOUTS)),
    extraVotes: fc.constantFrom(0, 0, 1),
    clocksMs: fc.array(masterClockMs, { minLength: 5, maxLength: 5 }),
    // In the first burst, the clients are not yet in the wait queues. They join those once they have found a lock busy.
    steps: fc.array(bursts, { minLength: 3, maxLength: 3 }),
  })
  .map(({ seed, roundTripsMs, extraVotes, clocksMs, steps }) => {
    const masters = roundTripsMs[0].length;
    const quorum = Math.floor(masters / 2) + 1 + extraVotes;
    const layout: Regions = { roundTripsMs, quorum, masterClocksMs: clocksMs.slice(0, masters) };
    return { seed, masters, clients: WAITERS, latencyMs: 0, regions: layout, steps: steps.flat() };
  });
