import * as fc from 'fast-check';
import { membershipExpiryMs } from '../../../lib/admission/membership';
import { PLAIN } from './Application';
import { GUARD_MS, type Schedule, type Step } from './Schedule';

/** A membership expires after this long without a heartbeat, in ms. */
const EXPIRY_MS = membershipExpiryMs(GUARD_MS);

function acquireBy(client: number, timeoutMs: number): Step {
  const request = { keys: ['a'], ttlMs: 30_000, timeoutMs, isRenewed: true, isFenced: false, heldMs: null };
  return { afterMs: 0, kind: 'acquire', client, ...request };
}

/**
 * A process stalls, usually until its membership has expired. Meanwhile the next membership starts, possibly cut off
 * from one of the shared masters, and acquires a lock. Then the first process resumes and tries to acquire the same
 * lock. It reaches all masters, but with different delays.
 */
export const stalls: fc.Arbitrary<Schedule> = fc
  .record({
    seed: fc.integer(),
    latencyMs: fc.constantFrom(0.2, 0.2, 5, 25),
    fromMs: fc.integer({ min: 1000, max: 5000 }),
    stalledMs: fc.oneof(fc.integer({ min: 42_000, max: 56_000 }), fc.constant(100_000)),
    missed: fc.constantFrom([], [0], [1], [1]),
    delaysMs: fc.array(fc.constantFrom(0, 0, 20, 60, 200), { minLength: 3, maxLength: 3 }),
    resetMasters: fc.subarray([0, 1, 2]),
    calledMs: fc.constantFrom(0, 1, 30, 100, 400),
    timeoutMs: fc.constantFrom(0, 2000),
  })
  .map(({ seed, latencyMs, fromMs, stalledMs, missed, delaysMs, resetMasters, calledMs, timeoutMs }): Schedule => {
    // Cut a master off only if the stall outlasts the membership. Otherwise the next membership may see no heartbeat
    // for a whole guard period on the only shared master that it reaches, which is a documented limit.
    const unreached = stalledMs > EXPIRY_MS ? missed : [];
    const steps: readonly Step[] = [
      { afterMs: fromMs, kind: 'stall', client: 0, ms: stalledMs },
      { afterMs: 0, kind: 'start', client: 1, application: 1 },
      ...unreached.map((master): Step => ({ afterMs: 0, kind: 'cut', client: 1, master, ms: stalledMs + 10_000 })),
      { ...acquireBy(1, 5000), afterMs: stalledMs - 2000 },
      ...resetMasters.map((master): Step => ({ afterMs: 0, kind: 'reset', client: 0, master })),
      ...delaysMs.map((delayMs, master): Step => ({ afterMs: 0, kind: 'slow', master, delayMs, ms: 6000 })),
      { ...acquireBy(0, timeoutMs), afterMs: 2000 + calledMs },
      { afterMs: 6000, kind: 'end-faults', master: 0 },
    ];
    return { seed, masters: 3, clients: 2, latencyMs, applications: [PLAIN, { ...PLAIN, masters: [0, 1, 5] }], steps };
  });
