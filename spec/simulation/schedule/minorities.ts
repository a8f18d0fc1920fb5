/**
 * Schedules in which a lock is busy while a minority of the masters is far away or down, so that no further vote decides
 * between the near ones. The calls wait for a long or a short time, or make a single attempt.
 */
import * as fc from 'fast-check';
import { FAR_MINORITIES, LOCKS, OPENING_MS, type Wanted } from './deadlines';
import type { Schedule, Step } from './Schedule';

const CLIENTS = 6;
const CALLS = 120;

/** With many permits, a caller that loses a split vote goes on to a suggested one. */
const LARGER_SEMAPHORES: readonly (readonly Wanted[])[] = [10, 30].map((lockKind) => [{ keys: ['s'], lockKind }]);

function callFor(locks: readonly Wanted[], timeoutsMs: readonly number[]): fc.Arbitrary<Step> {
  const settings = fc.record({
    afterMs: fc.constantFrom(0, 0.3, 1, 2, 5, 20),
    client: fc.nat({ max: CLIENTS - 1 }),
    timeoutMs: fc.constantFrom(...timeoutsMs),
    isFenced: fc.constantFrom(false, false, false, true),
    heldMs: fc.constantFrom(0, 10, 50),
  });
  return fc.tuple(settings, fc.constantFrom(...locks)).map(([call, wanted]) => {
    return { kind: 'acquire', ttlMs: 10_000, isRenewed: false, ...call, ...wanted };
  });
}

/** The winner of a split vote can hand its lock over while two of its acquires are on their way to the far master. */
const handOver: fc.Arbitrary<Step> = fc.record({
  kind: fc.constant('hand-over'),
  afterMs: fc.constant(0),
  nth: fc.nat({ max: 3 }),
  to: fc.nat({ max: CLIENTS - 1 }),
});

const traffic: fc.Arbitrary<readonly Step[]> = fc
  .tuple(fc.constantFrom(...LOCKS, ...LARGER_SEMAPHORES), fc.constantFrom([0], [1000], [0, 100, 5000]))
  .chain(([locks, timeoutsMs]) => {
    const step = fc.oneof({ weight: 30, arbitrary: callFor(locks, timeoutsMs) }, { weight: 1, arbitrary: handOver });
    return fc.array(step, { minLength: CALLS, maxLength: CALLS });
  });

export const minorities: fc.Arbitrary<Schedule> = fc
  .record({
    seed: fc.integer(),
    roundTripsMs: fc.constantFrom(...FAR_MINORITIES),
    isDown: fc.boolean(),
    calls: traffic,
  })
  .map(({ seed, roundTripsMs, isDown, calls }) => {
    const masters = roundTripsMs[0].length;
    const regions = { roundTripsMs, quorum: Math.floor(masters / 2) + 1, masterClocksMs: [] };
    const farMaster = { afterMs: OPENING_MS, master: masters - 1 };
    const start: Step = isDown
      ? { kind: 'restart', ...farMaster, ms: 10_000, data: 'kept' }
      : { kind: 'end-faults', ...farMaster };
    return { seed, masters, clients: CLIENTS, latencyMs: 0, regions, steps: [start, ...calls] };
  });
