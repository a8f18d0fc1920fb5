import * as fc from 'fast-check';
import type { Schedule, Step } from './Schedule';
import { master, step } from './steps';

/**
 * Schedules in which a renewed lock starts on a bare quorum, and the masters then become unavailable one after
 * another. A quorum can vote all the time, but not always the one that has the lock.
 */

const ttlMs = fc.constantFrom(4500, 6000, 9000);

/** The first client acquires the lock while some masters are briefly contended. */
const hold = fc
  .tuple(
    fc.array(master, { maxLength: 2, size: 'max' }),
    step('acquire', { ttlMs, isFenced: fc.boolean(), lockKind: fc.constantFrom('exclusive', 'exclusive', 'reader') }),
  )
  .map(([contended, acquire]) => [
    ...contended.map((master) => ({ kind: 'foreign-lock', master, key: 'a', ms: 300 })),
    { ...acquire, client: 0, keys: ['a'], timeoutMs: 1000, isRenewed: true, heldMs: null },
  ]);

/** The other client tries to get the lock, or waits for it. */
const rival = fc.constantFrom(0, 5000).map((timeoutMs) => {
  const request = { keys: ['a'], ttlMs: 3000, timeoutMs, isRenewed: false, isFenced: false, heldMs: 300 };
  return { kind: 'acquire', client: 1, ...request };
});

/** One master is unavailable for about as long as a lock lasts, and the next one follows after a short pause. */
const absence = fc
  .record({
    fault: fc.constantFrom(
      { kind: 'cut', client: 0 },
      { kind: 'cut', client: 0 },
      { kind: 'cut-replies', client: 0 },
      { kind: 'hang' },
      { kind: 'restart', data: 'kept' },
      { kind: 'reject-writes', writeError: 'NOREPLICAS' },
    ),
    master,
    afterMs: fc.constantFrom(0, 100, 400, 1500),
    ms: fc.constantFrom(5000, 7000, 10_000),
    rivals: fc.array(rival, { maxLength: 1 }),
  })
  .map(({ fault, master, afterMs, ms, rivals }) => [
    { ...fault, master, ms, afterMs },
    ...rivals,
    { kind: 'end-faults', master, afterMs: ms },
  ]);

export const rollingCuts: fc.Arbitrary<Schedule> = fc.record({
  seed: fc.integer(),
  masters: fc.constantFrom(3, 3, 3, 3, 4, 5),
  clients: fc.constantFrom(1, 2),
  latencyMs: fc.constantFrom(0.2, 0.2, 5, 25),
  steps: fc
    .tuple(hold, fc.array(absence, { minLength: 1, maxLength: 3, size: 'max' }))
    .map((parts) => parts.flat(2).map((part) => ({ afterMs: 0, ...part }) as Step)),
});
