import * as fc from 'fast-check';
import { GUARD_MS, type Schedule, type Step } from './Schedule';
import { master, shortMs, step } from './steps';

/**
 * Schedules in which locks outlast the guard, and all masters lose their data. Every client keeps running, because a
 * new process may take empty masters for a new installation.
 */

const target = fc.constantFrom(
  { keys: ['a'], lockKind: 'exclusive' },
  { keys: ['a'], lockKind: 'exclusive' },
  { keys: ['a', 'b'], lockKind: 'exclusive' },
  { keys: ['a'], lockKind: 'reader' },
  { keys: ['s'], lockKind: 2 },
);

const client = fc.nat({ max: 2 });

function acquire(ttlsMs: readonly number[], heldMs: number | null): fc.Arbitrary<object> {
  const request = step('acquire', {
    client,
    ttlMs: fc.constantFrom(...ttlsMs),
    timeoutMs: fc.constantFrom(0, 1000),
    isRenewed: fc.boolean(),
    isFenced: fc.boolean(),
    heldMs: fc.constant(heldMs),
  });
  return fc.tuple(request, target).map(([what, where]) => ({ ...what, ...where }));
}

const LONG_TTLS_MS = [GUARD_MS + 15_000, 2 * GUARD_MS];

const beforeLoss = fc.oneof(
  { weight: 5, arbitrary: acquire(LONG_TTLS_MS, null) },
  { weight: 1, arbitrary: step('extend', { nth: client, ttlMs: fc.constantFrom(...LONG_TTLS_MS) }) },
  { weight: 1, arbitrary: step('release', { nth: client }) },
  { weight: 1, arbitrary: step('save', { master }) },
  { weight: 1, arbitrary: step('foreign-lock', { master, key: fc.constant('a'), ms: fc.constant(300) }) },
);

const loss = step('lose-all', {
  data: fc.array(fc.constantFrom('lost', 'lost', 'snapshot', 'flush'), { minLength: 1, maxLength: 3 }),
  intervalMs: fc.constantFrom(0, 5, 300, 2000),
});

/** No holder is away for long, because it must reach the masters during their quarantine. */
const duringQuarantine = fc.oneof(
  acquire([3000], 300),
  step('release', { nth: client }),
  step('reset', { client, master }),
  step('cut', { client, master, ms: fc.constantFrom(300, 4000) }),
  step('stall', { client, ms: fc.constantFrom(300, 4000) }),
  step('hang', { master, ms: shortMs }),
);

function series(steps: fc.Arbitrary<object>, maxLength: number, ...afterMs: number[]): fc.Arbitrary<object[]> {
  const timed = fc.tuple(fc.constantFrom(...afterMs), steps).map(([ms, what]) => ({ ...what, afterMs: ms }));
  return fc.array(timed, { minLength: 1, maxLength, size: 'max' });
}

export const longLocks: fc.Arbitrary<Schedule> = fc.record({
  seed: fc.integer(),
  masters: fc.constantFrom(2, 3, 3, 3, 4, 5),
  clients: fc.constant(3),
  latencyMs: fc.constantFrom(0.2, 0.2, 5),
  steps: fc
    .tuple(
      series(beforeLoss, 6, 120, 500),
      series(loss, 1, 1500, 4000),
      series(duringQuarantine, 4, 0, 10, 500, 2000),
      series(acquire([3000], 300), 1, GUARD_MS),
      series(acquire([3000], 300), 4, 500, 4000),
    )
    .map((parts) => parts.flat() as Step[]),
});
