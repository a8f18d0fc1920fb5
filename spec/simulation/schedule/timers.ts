import * as fc from 'fast-check';
import type { Schedule, Step } from './Schedule';
import { CLIENTS, master, step, stepsAfter } from './steps';

/** Schedules in which the timers of a job fire together on all hosts, just as masters hang or reject writes. */

/** The faults around one tick. */
interface Disturbance {
  /** Begins this long before the calls. */
  readonly before: { readonly faults: readonly object[]; readonly leadMs: number };
  /** Begins this many one-way latencies after the calls, and so falls between two of their rounds. */
  readonly during: { readonly faults: readonly object[]; readonly latencies: number };
}

const outageMs = fc.constantFrom(100, 500, 900, 1500, 2700);

/** The same fault on most masters, or on all of them. */
function onMasters(fault: fc.Arbitrary<object>): fc.Arbitrary<readonly object[]> {
  const masters = fc.constantFrom([0, 1], [0, 1, 2, 3, 4], [0, 1, 2, 3, 4]);
  return fc.tuple(fault, masters).map(([what, numbers]) => numbers.map((master) => ({ ...what, master })));
}

const hungMaster = step('hang', { master, ms: fc.constantFrom(700, 4000) }).map((fault) => [fault]);
const hungMasters = onMasters(step('hang', { ms: outageMs }));
const rejectedWrites = onMasters(
  step('reject-writes', { writeError: fc.constantFrom('NOREPLICAS', 'MISCONF', 'READONLY', 'OOM'), ms: outageMs }),
);

const disturbance: fc.Arbitrary<Disturbance> = fc.record({
  before: fc.record({
    faults: fc.oneof(fc.constant([]), hungMaster, hungMaster),
    leadMs: fc.constantFrom(0, 10, 200, 400),
  }),
  during: fc.record({
    faults: fc.oneof(fc.constant([]), hungMasters, rejectedWrites, rejectedWrites),
    latencies: fc.constantFrom(0.5, 1, 1.5, 2, 2.5, 3, 3.5, 4, 5),
  }),
});

const tick = fc.record({
  disturbance,
  callers: fc.constantFrom(1, 2, 2, CLIENTS, CLIENTS),
  periodMs: fc.constantFrom(4000, 15_000, 15_000),
  isRetried: fc.constantFrom(false, false, false, true),
  ttlMs: fc.constantFrom(3000, 9000),
  workMs: fc.constantFrom(1, 600),
});

/** Long enough for the faults of one tick to end before the next. */
const TICK_INTERVAL_MS = 5000;

export const timers: fc.Arbitrary<Schedule> = fc
  .record({
    seed: fc.integer(),
    masters: fc.constantFrom(1, 2, 3, 3, 3, 3, 4, 5),
    latencyMs: fc.constantFrom(0.2, 1, 5, 25),
    outageTimeoutMs: fc.constantFrom(null, null, 0, 700),
    ticks: fc.array(tick, { minLength: 3, maxLength: 6 }),
  })
  .map(({ ticks, ...settings }) => {
    const steps = ticks.flatMap(({ disturbance: { before, during }, callers, periodMs, ...rest }, index) => {
      // The period names the job, so each tick gets a job of its own, which no earlier run marker can excuse.
      const job = { kind: 'once-per', periodMs: periodMs + index, isFailing: false, ...rest };
      const calls = Array.from({ length: callers }, (_, client) => ({ ...job, client }));
      const pauseMs = index === 0 ? 0 : TICK_INTERVAL_MS;
      return [
        ...stepsAfter(pauseMs, before.faults),
        ...stepsAfter(before.faults.length === 0 ? pauseMs : before.leadMs, calls),
        ...stepsAfter(during.latencies * settings.latencyMs, during.faults),
      ];
    });
    return { ...settings, clients: CLIENTS, steps: steps as readonly Step[] };
  });
