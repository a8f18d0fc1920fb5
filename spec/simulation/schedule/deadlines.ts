/**
 * Schedules in which a lock has a backlog of calls that their signals cancel, often with a round in flight. A minority
 * of the masters is far away, so that it abstains too.
 */
import * as fc from 'fast-check';
import type { LeaseRequest, Schedule, Step } from './Schedule';

const CLIENTS = 3;

/** Round trips in ms, with a row for each zone of clients and a column for each master. */
export const FAR_MINORITIES = [
  [
    [1, 4, 80],
    [4, 1, 80],
  ],
  [
    [2, 10, 300],
    [10, 2, 300],
  ],
  [
    [1, 1, 6, 6, 120],
    [6, 6, 1, 1, 120],
  ],
] as const;

export type Wanted = Pick<LeaseRequest, 'keys' | 'lockKind'>;

const READER: Wanted = { keys: ['a'], lockKind: 'reader' };

/** The locks from which the calls of one schedule choose. */
export const LOCKS: readonly (readonly Wanted[])[] = [
  [{ keys: ['a'] }],
  [{ keys: ['s'], lockKind: 3 }],
  [READER, READER, READER, { keys: ['a'] }],
  [{ keys: ['a', 'b'] }, { keys: ['b', 'a'] }, { keys: ['b', 'c'] }],
];

/** Enough for the clients to open their locks. */
export const OPENING_MS = 4000;

/** Most calls have the same settings, so that they can take over each other's grants. */
function callFor(locks: readonly Wanted[], cancelAfterMs: number): fc.Arbitrary<Step> {
  const settings = fc.record({
    afterMs: fc.constantFrom(0, 0.3, 1, 2, 5),
    client: fc.nat({ max: CLIENTS - 1 }),
    ttlMs: fc.constantFrom(10_000, 10_000, 10_000, 10_000, 5000),
    isFenced: fc.constantFrom(false, false, false, false, true),
    heldMs: fc.constantFrom(0, 3, 10),
  });
  return fc.tuple(settings, fc.constantFrom(...locks)).map(([call, wanted]) => {
    return { kind: 'acquire', timeoutMs: 20_000, isRenewed: false, cancelAfterMs, ...call, ...wanted };
  });
}

const backlog: fc.Arbitrary<readonly Step[]> = fc
  .tuple(fc.constantFrom(...LOCKS), fc.constantFrom(3, 15, 40))
  .chain(([locks, cancelAfterMs]) => fc.array(callFor(locks, cancelAfterMs), { minLength: 60, maxLength: 60 }))
  .map((calls) => calls.map((call, index) => (index === 0 ? { ...call, afterMs: OPENING_MS } : call)));

export const deadlines: fc.Arbitrary<Schedule> = fc
  .record({
    seed: fc.integer(),
    roundTripsMs: fc.constantFrom(...FAR_MINORITIES),
    // The clients join the wait queues only once they have found a lock busy, which they do in the first backlog.
    steps: fc.array(backlog, { minLength: 2, maxLength: 2 }),
  })
  .map(({ seed, roundTripsMs, steps }) => {
    const masters = roundTripsMs[0].length;
    const regions = { roundTripsMs, quorum: Math.floor(masters / 2) + 1, masterClocksMs: [] };
    return { seed, masters, clients: CLIENTS, latencyMs: 0, regions, steps: steps.flat() };
  });
