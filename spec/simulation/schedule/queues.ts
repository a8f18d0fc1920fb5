import * as fc from 'fast-check';
import type { Schedule } from './Schedule';
import { CLIENTS, client, nth, shortMs, step, stepsOf, type Weighted } from './steps';

/** Most waits outlast any fault. */
const timeoutMs = fc.constantFrom(5000, 25_000, 25_000);
/** A holder that stalls blocks the key for this long. */
const ttlMs = fc.constantFrom(400, 1100, 3000);
const forMs = fc.constantFrom(300, 4000, 10_000);

const KINDS = [
  { weight: 3, keys: ['a'], lockKind: 'reader' },
  { weight: 3, keys: ['a'], lockKind: 'exclusive' },
  { weight: 2, keys: ['s'], lockKind: 2 },
  { weight: 1, keys: ['a', 'b'], lockKind: 'exclusive' },
];

const waits: readonly Weighted[] = KINDS.map(({ weight, keys, lockKind }) => ({
  weight: 3 * weight,
  arbitrary: step('acquire', {
    ...{ client, ttlMs, timeoutMs, heldMs: fc.oneof(fc.constant(null), shortMs) },
    ...{ keys: fc.constant(keys), lockKind: fc.constant(lockKind) },
    ...{ isRenewed: fc.boolean(), isFenced: fc.constant(false) },
  }),
}));

const faults: readonly Weighted[] = [
  { weight: 3, arbitrary: step('stall', { client, ms: forMs }) },
  { weight: 2, arbitrary: step('crash', { client }) },
  { weight: 2, arbitrary: step('cut', { client, master: fc.nat({ max: 4 }), ms: forMs }) },
  { weight: 1, arbitrary: step('reset', { client, master: fc.nat({ max: 4 }) }) },
  { weight: 3, arbitrary: step('cancel', { nth }) },
  { weight: 5, arbitrary: step('release', { nth }) },
];

/** Writers, readers and semaphore users wait for each other, while some of them stall, crash or cancel. */
export const queues: fc.Arbitrary<Schedule> = fc.record({
  seed: fc.integer(),
  masters: fc.constantFrom(1, 3, 3, 3, 5),
  clients: fc.constant(CLIENTS),
  latencyMs: fc.constantFrom(0.2, 0.2, 5),
  steps: stepsOf([...waits, ...faults], [0, 1, 50, 300, 2500]),
  hasQueues: fc.constant(true),
});
