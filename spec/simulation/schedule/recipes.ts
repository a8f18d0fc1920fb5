import * as fc from 'fast-check';
import { clusterFaults, clusters } from './clusterSteps';
import { disturbances, move } from './movedNames';
import type { Schedule } from './Schedule';
import {
  client,
  CLIENTS,
  lateReplies,
  linkFaults,
  master,
  masterFaults,
  nth,
  processFaults,
  shortMs,
  step,
  stopAfterMs,
  stepsOf,
  type Weighted,
} from './steps';
import { timers } from './timers';

/** Schedules in which the clients use `withLock`, `oncePer`, `campaign` and `singleFlight` while faults occur. */

const ttlMs = fc.constantFrom(3000, 3000, 9000);

const oncePer = step('once-per', {
  client,
  periodMs: fc.constantFrom(4000, 15_000),
  isRetried: fc.boolean(),
  ttlMs,
  workMs: fc.constantFrom(1, 50, 600, 4000),
  isFailing: fc.constantFrom(false, false, true),
});

/** A grant that is delayed by a stall leaves little of the shortest one. */
const leaderTtlMs = fc.constantFrom(1000, 3000, 3000, 9000);

const campaign = step('campaign', {
  client,
  ttlMs: leaderTtlMs,
  failsAfterMs: fc.constantFrom(null, null, null, 1500),
});

const withLock = step('with-lock', {
  client,
  ttlMs: fc.constantFrom(400, 1000, 3000),
  timeoutMs: fc.constantFrom(0, 300, 3000),
  workMs: fc.constantFrom(1, 50, 600, 4000),
  stopAfterMs,
});

const flight = fc
  .tuple(
    step('flight', {
      client,
      key: fc.constantFrom('x', 'x', 'x', 'y'),
      timeoutMs: fc.constantFrom(300, 3000, 12_000),
      outcome: fc.constantFrom('value', 'value', 'nothing', 'error'),
    }),
    fc.oneof(
      { weight: 5, arbitrary: fc.record({ ttlMs: fc.constant(3000), maxHoldMs: fc.constant(null), workMs: shortMs }) },
      { weight: 2, arbitrary: fc.constant({ ttlMs: 3000, maxHoldMs: null, workMs: 4000 }) },
      // The computation goes on long after it has lost its lock.
      { weight: 1, arbitrary: fc.constant({ ttlMs: 3000, maxHoldMs: 1500, workMs: 10_000 }) },
    ),
  )
  .map(([call, options]) => ({ ...call, ...options }));

/** All clients make the same call at about the same time. Only the first one's callback may fail. */
function onEveryClient(calls: fc.Arbitrary<{ readonly client: number }>, success: object): fc.Arbitrary<object[]> {
  return fc.tuple(calls, fc.constantFrom(0, 0, 5, 300)).map(([call, afterMs]) => {
    const others = [1, 2].map((offset) => ({ ...call, ...success, client: (call.client + offset) % CLIENTS, afterMs }));
    return [call, ...others];
  });
}

const tick = onEveryClient(oncePer, { isFailing: false });
const election = onEveryClient(campaign, { failsAfterMs: null });
const stampede = onEveryClient(flight, { outcome: 'value' });

const calls: readonly Weighted[] = [
  { weight: 4, arbitrary: tick },
  { weight: 2, arbitrary: oncePer },
  { weight: 1, arbitrary: campaign },
  { weight: 2, arbitrary: withLock },
  { weight: 3, arbitrary: stampede },
  { weight: 3, arbitrary: flight },
  { weight: 1, arbitrary: step('cancel', { nth }) },
  { weight: 1, arbitrary: step('close', { client, ms: shortMs }) },
];

/** One client, or all of them, can reach no master. */
const outage = fc
  .tuple(fc.constantFrom([0], [1], [0, 1, 2]), fc.constantFrom(1500, 2700, 6000))
  .map(([clients, ms]) =>
    clients.flatMap((client) => [0, 1, 2, 3, 4].map((master) => ({ kind: 'cut', client, master, ms }))),
  );

/** The timers fire during an outage, and that of one host fires late. */
const tickDuringOutage = fc
  .tuple(outage, oncePer, fc.constantFrom(3700, 4500))
  .map(([cuts, job, afterMs]) => [
    ...cuts,
    { ...job, periodMs: 4000, client: 0 },
    { ...job, periodMs: 4000, client: 1, afterMs },
  ]);

/** All masters stall while a leader is elected, so that its grant comes late. */
const electionDuringStall = fc
  .tuple(campaign, fc.constantFrom(400, 700, 750, 900))
  .map(([call, ms]) => [...[0, 1, 2, 3, 4].map((master) => ({ kind: 'hang', master, ms })), call]);

const clientFaults: readonly Weighted[] = [
  ...processFaults,
  ...linkFaults,
  { weight: 4, arbitrary: outage },
  { weight: 1, arbitrary: tickDuringOutage },
];

const serverFaults: readonly Weighted[] = [
  ...masterFaults,
  { weight: 2, arbitrary: electionDuringStall },
  { weight: 1, arbitrary: step('slow', { master, delayMs: fc.constantFrom(20, 100, 250), ms: fc.constant(4000) }) },
];

const failover = step('replace-server', {
  master,
  isPromoted: fc.boolean(),
  lagMs: fc.constantFrom(0, 5, 300),
  ms: fc.constantFrom(0, 1500),
});

const membershipChange = fc.record({
  kind: fc.constantFrom('add-master', 'remove-master', 'replace-master'),
  master,
  intervalMs: fc.constantFrom(0, 300, 1500),
});

const PAUSES_MS = [0, 1, 10, 40, 120, 500, 1500];

/** Every schedule uses all three functions, each at least once on every client, between its other steps. */
function schedulesWith(faults: readonly Weighted[], settings: fc.Arbitrary<Partial<Schedule>>): fc.Arbitrary<Schedule> {
  const some = stepsOf([...calls, ...faults], PAUSES_MS, 6);
  const one = (arbitrary: Weighted['arbitrary']) => stepsOf([{ weight: 1, arbitrary }], PAUSES_MS, 1, 1);
  const steps = fc.tuple(one(election), some, one(tick), some, one(stampede), some).map((parts) => parts.flat());
  const schedule = fc.record({
    seed: fc.integer(),
    masters: fc.constantFrom(1, 2, 3, 3, 3, 3, 4, 5),
    clients: fc.constantFrom(2, CLIENTS),
    latencyMs: fc.constantFrom(0.2, 0.2, 1, 5, 25),
    outageTimeoutMs: fc.constantFrom(null, null, 0, 700),
    steps,
  });
  return fc.tuple(schedule, settings).map(([common, special]) => ({ ...common, ...special }));
}

const ANY_MASTERS = fc.constant({});
const THREE_MASTERS = fc.record({ masters: fc.constant(3), lacksReplicas: fc.constant(false) });

/** The faults are grouped as in the other mixes, because the protocol does not promise to survive all combinations. */
export const recipes: fc.Arbitrary<Schedule> = fc.oneof(
  { weight: 6, arbitrary: timers },
  { weight: 1, arbitrary: schedulesWith([], ANY_MASTERS) },
  { weight: 6, arbitrary: schedulesWith(clientFaults, ANY_MASTERS) },
  { weight: 10, arbitrary: schedulesWith([...clientFaults, ...serverFaults], ANY_MASTERS) },
  { weight: 2, arbitrary: schedulesWith(lateReplies, ANY_MASTERS) },
  { weight: 2, arbitrary: schedulesWith([...disturbances, { weight: 5, arbitrary: move }], THREE_MASTERS) },
  { weight: 2, arbitrary: schedulesWith([...linkFaults, { weight: 3, arbitrary: failover }], THREE_MASTERS) },
  { weight: 1, arbitrary: schedulesWith([{ weight: 2, arbitrary: membershipChange }], THREE_MASTERS) },
  { weight: 1, arbitrary: schedulesWith(clusterFaults, fc.record({ masters: fc.constant(3), cluster: clusters })) },
);
