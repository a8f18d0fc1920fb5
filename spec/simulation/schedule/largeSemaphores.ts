import * as fc from 'fast-check';
import { MAX_PERMITS_WITHOUT_HINTS } from '../../../lib/protocol/constants';
import type { Schedule, Step } from './Schedule';
import { client, CLIENTS, linkFaults, masterFaults, nth, processFaults, step, stepsOf, type Weighted } from './steps';

/** The smallest semaphore for which the masters keep hints, and one with permits that a script does not examine. */
const PERMIT_COUNTS = [MAX_PERMITS_WITHOUT_HINTS + 1, MAX_PERMITS_WITHOUT_HINTS + 10];

/** So many more calls than permits arrive, so that some have to wait for a release or an expiry. */
const SURPLUS = 15;

/** So many processes that each holds only a few permits. */
const SMALL_PROCESSES = 12;

/** The number of calls that follow the burst, if there are many small processes. */
const STEADY_CALLS = 80;

function acquireOf(permitCount: number, clients: number, holdsMs: readonly (number | null)[]): Weighted {
  return {
    weight: 30,
    arbitrary: step('acquire', {
      ...{ client: fc.nat({ max: clients - 1 }), keys: fc.constant(['s']), lockKind: fc.constant(permitCount) },
      ...{ ttlMs: fc.constant(3000), timeoutMs: fc.constantFrom(0, 1000, 5000, 5000) },
      ...{ isRenewed: fc.constant(false), isFenced: fc.boolean(), heldMs: fc.constantFrom(...holdsMs) },
    }),
  };
}

function stepsFor(permitCount: number, clients: number): fc.Arbitrary<readonly Step[]> {
  const acquire = acquireOf(permitCount, clients, [600, 900, 1500, null]);
  const actions = [
    acquire,
    { weight: 5, arbitrary: step('release', { nth }) },
    { weight: 2, arbitrary: step('cancel', { nth }) },
    { weight: 2, arbitrary: step('hand-over', { nth, to: client }) },
  ];
  const filling = stepsOf([acquire], [0, 0, 1, 10], permitCount + SURPLUS, permitCount + SURPLUS);
  // A process reuses a permit only after it has waited, and only while it has other calls for the semaphore. Short holds
  // in quick succession bring that about, and keep the hints pointing at permits that are about to be taken again.
  const steadyCalls = clients === SMALL_PROCESSES ? STEADY_CALLS : 0;
  const reusing = stepsOf([acquireOf(permitCount, clients, [50, 150, 300])], [3, 10, 40], steadyCalls, steadyCalls);
  const turnover = fc.oneof(
    stepsOf(actions),
    stepsOf([...actions, ...processFaults, ...linkFaults]),
    stepsOf([...actions, ...processFaults, ...linkFaults, ...masterFaults]),
  );
  return fc.tuple(filling, reusing, turnover).map((parts) => parts.flat());
}

function schedulesOf(clients: number): fc.Arbitrary<Schedule> {
  return fc.record({
    seed: fc.integer(),
    masters: fc.constantFrom(1, 1, 3, 3, 5),
    clients: fc.constant(clients),
    latencyMs: fc.constantFrom(0.2, 1, 5, 15),
    steps: fc.oneof(...PERMIT_COUNTS.map((permitCount) => stepsFor(permitCount, clients))),
  });
}

/**
 * A burst of calls fills a large semaphore, whose permits then change hands, with or without faults. The calls come from
 * a few processes, or from many small ones that reuse their permits.
 */
export const largeSemaphores: fc.Arbitrary<Schedule> = fc.oneof(
  { weight: 2, arbitrary: schedulesOf(CLIENTS) },
  { weight: 1, arbitrary: schedulesOf(SMALL_PROCESSES) },
);
