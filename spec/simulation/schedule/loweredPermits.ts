import * as fc from 'fast-check';
import type { Schedule, Step } from './Schedule';

const CLIENTS = 6;
const OLD_PERMITS = 5;
const OLD_CALLS = 8;
const CALLS = 48;

/** The calls arrive faster than they are served, so every release finds a waiter to which it could pass its permit. */
function backlog(newPermits: number, heldTimesMs: readonly number[]): readonly Step[] {
  return heldTimesMs.map((heldMs, index) => ({
    ...{ kind: 'acquire', afterMs: 10, client: index % CLIENTS, keys: ['s'], heldMs },
    ...{ ttlMs: 3000, timeoutMs: 25_000, isRenewed: false, isFenced: false },
    lockKind: index < OLD_CALLS ? OLD_PERMITS : newPermits,
  }));
}

/** The number of permits of a busy semaphore is lowered. */
export const loweredPermits: fc.Arbitrary<Schedule> = fc.record({
  seed: fc.integer(),
  masters: fc.constantFrom(1, 3, 3, 5),
  clients: fc.constant(CLIENTS),
  latencyMs: fc.constantFrom(0.2, 0.2, 5),
  steps: fc
    .tuple(fc.constantFrom(1, 2), fc.array(fc.integer({ min: 200, max: 600 }), { minLength: CALLS, maxLength: CALLS }))
    .map(([newPermits, heldTimesMs]) => backlog(newPermits, heldTimesMs)),
});
