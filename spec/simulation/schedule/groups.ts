import * as fc from 'fast-check';
import type { Schedule } from './Schedule';
import {
  client,
  CLIENTS,
  linkFaults,
  masterFaults,
  nth,
  processFaults,
  shortMs,
  step,
  stepsOf,
  ttlMs,
  type Weighted,
} from './steps';

const KEYS = ['a', 'b', 'c', 'd', 'e', 'f'];

/** One client starts like calls for several keys at once. Those that are granted together are released together. */
const crowd: Weighted = {
  weight: 20,
  arbitrary: fc
    .tuple(
      fc.array(fc.constantFrom(...KEYS), { minLength: 4, maxLength: 8 }),
      step('acquire', {
        client,
        ttlMs,
        timeoutMs: fc.constantFrom(0, 0, 200, 1000),
        isRenewed: fc.boolean(),
        isFenced: fc.boolean(),
        heldMs: fc.oneof(fc.constant(null), shortMs, shortMs),
      }),
    )
    .map(([keys, call]) => keys.map((key) => ({ ...call, keys: [key] }))),
};

const actions = [crowd, { weight: 3, arbitrary: step('release', { nth }) }];

/** Busy clients, whose acquires and releases reach the masters in groups. See `ScriptGroup`. */
export const groups: fc.Arbitrary<Schedule> = fc.record({
  seed: fc.integer(),
  masters: fc.constantFrom(2, 3, 3, 3, 5),
  clients: fc.integer({ min: 1, max: CLIENTS }),
  latencyMs: fc.constantFrom(0.2, 0.2, 1, 5, 25),
  steps: fc.oneof(
    { weight: 1, arbitrary: stepsOf(actions, undefined, 20) },
    { weight: 4, arbitrary: stepsOf([...actions, ...processFaults, ...linkFaults, ...masterFaults], undefined, 20) },
  ),
});
