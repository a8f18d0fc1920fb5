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

const key = fc.constantFrom('a', 'b', 'c', 'd', 'e', 'f');

/** One client starts like calls for several keys at once. */
const crowd: Weighted = {
  weight: 20,
  arbitrary: step('acquire', {
    client,
    keys: key.map((name) => [name]),
    neighbours: fc.array(key, { minLength: 3, maxLength: 7 }),
    ttlMs,
    timeoutMs: fc.constantFrom(0, 0, 200, 1000),
    isRenewed: fc.boolean(),
    isFenced: fc.boolean(),
    heldMs: fc.oneof(fc.constant(null), shortMs),
  }),
};

const actions = [crowd, { weight: 10, arbitrary: step('release', { nth, isAll: fc.constantFrom(true, true, false) }) }];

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
