import * as fc from 'fast-check';
import { GUARD_MS, type Schedule, type Step } from './Schedule';
import { master, shortMs, step, stepsAfter } from './steps';

/**
 * Schedules in which only short processes use the masters, which are idle in between for so long that every heartbeat
 * may expire. Most of the processes run a job whose period is much longer than the schedule, so it must run only once.
 */

const client = fc.nat({ max: 1 });

const job = step('job', {
  client,
  application: fc.constant(0),
  key: fc.constant('a'),
  workMs: shortMs,
  keepMs: fc.constantFrom(0, 0, 3000, 38_000),
});

const dailyJob = step('daily-job', { client, workMs: shortMs });

/** A process runs. If it cannot reach one of the masters, what it writes is on a bare quorum. */
const visit = (cutMaster: fc.Arbitrary<number | null>): fc.Arbitrary<readonly object[]> =>
  fc
    .tuple(fc.oneof({ weight: 3, arbitrary: dailyJob }, { weight: 1, arbitrary: job }), cutMaster)
    .map(([start, master]) => [
      ...stepsAfter(700, start),
      ...(master === null ? [] : stepsAfter(0, { kind: 'cut', client: start.client, master, ms: 4000 })),
      { kind: 'end-faults', master: 0, afterMs: master === null ? 0 : 4000 },
    ]);

const pauseMs = fc.constantFrom(3000, GUARD_MS + 1000, 2 * GUARD_MS, 2 * GUARD_MS);

const restartOne = step('restart', { master, ms: shortMs, data: fc.constantFrom('lost', 'lost', 'kept', 'snapshot') });

/** All masters restart, and lose the writes of their last second. */
const powerCut = [
  ...[0, 1, 2, 3, 4].map((master) => ({ kind: 'save', master })),
  ...[0, 1, 2, 3, 4].map((master) => ({
    kind: 'restart',
    master,
    ms: 300,
    data: 'snapshot',
    afterMs: master ? 0 : 900,
  })),
];

/** What happens between two processes. A master may restart long before the next process starts, or just before. */
const interval = fc.oneof(
  { weight: 1, arbitrary: fc.tuple(step('idle', { ms: pauseMs })) },
  { weight: 3, arbitrary: fc.tuple(step('idle', { ms: pauseMs }), restartOne) },
  { weight: 2, arbitrary: fc.tuple(step('idle', { ms: pauseMs }), restartOne, step('idle', { ms: pauseMs })) },
  { weight: 2, arbitrary: fc.tuple(step('stop-masters', { ms: pauseMs })) },
  { weight: 1, arbitrary: fc.constant(powerCut) },
);

const round = fc.tuple(
  interval.map((steps) => stepsAfter(1500, steps)),
  visit(fc.oneof({ weight: 5, arbitrary: fc.constant(null) }, { weight: 1, arbitrary: master })),
);

export const shortProcesses: fc.Arbitrary<Schedule> = fc
  .record({
    seed: fc.integer(),
    masters: fc.constantFrom(2, 3, 3, 3, 3, 4, 5),
    clients: fc.constantFrom(1, 1, 2),
    lacksReplicas: fc.constant(true),
    hasAppendOnlyFiles: fc.boolean(),
    latencyMs: fc.constantFrom(0.2, 0.2, 5, 25),
    first: visit(fc.option(master, { freq: 3 })),
    rounds: fc.array(round, { minLength: 1, maxLength: 3, size: 'max' }),
  })
  .map(({ first, rounds, ...settings }) => ({ ...settings, steps: [...first, ...rounds.flat(2)] as Step[] }));
