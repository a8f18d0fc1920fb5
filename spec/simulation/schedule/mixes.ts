import * as fc from 'fast-check';
import { PLAIN, type Application } from './Application';
import { clusterFaults, clusters } from './clusterSteps';
import type { Schedule, Step } from './Schedule';
import { linkFaults, master, shortMs, step, stepsAfter, type Weighted } from './steps';

/**
 * Generators of schedules in which several applications share masters. Each mix is named after what distinguishes its
 * applications or its faults.
 *
 * Most schedules consist of rounds. In each round, the first client acquires a lock, possibly on a bare quorum. Then
 * something happens to the masters, and other applications try to acquire the same lock.
 */

/** The key on the masters. Competing applications split it differently into prefix and name. */
const KEY = 'p:a';

const PREFIXES: readonly Application[] = [
  { ...PLAIN, keyHead: 'p:' },
  { ...PLAIN, keyPrefix: 'p:' },
  { ...PLAIN, keyPrefix: 'p', keyHead: ':' },
  { ...PLAIN, keyPrefix: 'billing:' },
];
const ACL_USERS: readonly Application[] = [
  { ...PLAIN, keyHead: 'p:' },
  { ...PLAIN, keyPrefix: 'p:', hasRestrictedUser: true },
  { ...PLAIN, keyPrefix: 'billing:', hasRestrictedUser: true },
];

/**
 * Memberships that share one or two masters with the main one. They need not exclude each other, so each has its own
 * keys. The applications without a key prefix copy everybody's locks during a recovery.
 */
const OTHER_MEMBERSHIPS = ['0 5 6', '1 5', '0 1 5 6 7'].flatMap((numbers): readonly Application[] => {
  const masters = numbers.split(' ').map(Number);
  return [
    { ...PLAIN, keyPrefix: `${numbers}:`, masters },
    { ...PLAIN, keyHead: `${numbers}:`, masters },
  ];
});

/** The overlapping memberships of a service that is changing its masters. All of them compete for the same lock. */
const OVERLAPPING_MEMBERSHIPS = ['0 1 2', '0 1 5', '0 1 2 5', '0 1 2 5 6'].map((numbers): Application => {
  return { ...PLAIN, keyHead: 'p:', masters: numbers.split(' ').map(Number) };
});

/** Each application twice, once with each alias of the servers. */
function withBothAliases(applications: readonly Application[]): readonly Application[] {
  return applications.flatMap((application): readonly Application[] => [application, { ...application, alias: 'n' }]);
}

const ALIASES = withBothAliases(PREFIXES.slice(0, 1));

/** The delays between steps, in ms. A master that has lost its data is readmitted after about 2 s. */
const afterMs = fc.constantFrom(0, 10, 500, 2500, 2500, 2500, 2500);

/** The masters of the main membership. */
const ALL = [0, 1, 2, 3, 4];

const SAVE_ALL = ALL.map((master) => ({ kind: 'save', master }));

function acquireBy(client: number, isRenewed: boolean) {
  const request = { keys: ['a'], ttlMs: 30_000, timeoutMs: 0, isRenewed, isFenced: true, heldMs: null };
  return { kind: 'acquire', client, ...request };
}

/**
 * The first client acquires the lock while some masters are briefly contended, so that it lands only on the rest. The
 * lock is sometimes retained after its release.
 */
const hold = fc
  .tuple(afterMs, fc.boolean(), fc.constantFrom([0], [1], [2], [0, 1], [2, 3], []), fc.boolean())
  .map(([afterMs, isRenewed, contended, isRetained]) => [
    { kind: 'release', nth: 0, afterMs },
    ...contended.map((master) => ({ kind: 'foreign-lock', master, key: KEY, ms: 300, afterMs: 1 })),
    acquireBy(0, isRenewed),
    ...(isRetained ? [{ kind: 'retain', nth: 0, ms: 38_000, afterMs: 100 }] : []),
  ]);

/** Another application starts, possibly for the first time, and tries to acquire the lock. */
const visit = fc
  .tuple(afterMs, fc.constantFrom(0, 1, 1, 1), fc.nat({ max: 6 }))
  .map(([afterMs, client, application]) => [
    { kind: 'start', client, application, afterMs },
    { ...acquireBy(client, false), afterMs: 600 },
  ]);

/** The first client is cut off from one master, or from all of them. */
const cut = fc
  .tuple(fc.constantFrom([0], [1], [2], ALL, ALL, ALL), fc.constantFrom(1500, 9000, 9000))
  .map(([masters, ms]) => masters.map((master) => ({ kind: 'cut', client: 0, master, ms })));

const losses: readonly Weighted[] = [
  { weight: 2, arbitrary: cut },
  { weight: 4, arbitrary: step('flush', { master }) },
  { weight: 1, arbitrary: step('save', { master }) },
  { weight: 3, arbitrary: step('restart', { master, ms: shortMs, data: fc.constantFrom('lost', 'lost', 'snapshot') }) },
];

/** The first client is cut off from one master, for less than the restart guard. */
const shortCut: readonly Weighted[] = [
  { weight: 1, arbitrary: step('cut', { client: fc.constant(0), master, ms: fc.constantFrom(300, 1500, 9000) }) },
];

function changes(pauses: readonly number[]): readonly Weighted[] {
  const kind = fc.constantFrom('add-master', 'remove-master', 'replace-master');
  const afterMs = fc.constantFrom(...pauses);
  const change = fc.record({ kind, afterMs, master, intervalMs: fc.constantFrom(0, 300, 1500) });
  return [{ weight: 1, arbitrary: change }];
}

const restartAll = fc
  .tuple(shortMs, fc.constantFrom('kept', 'snapshot', 'snapshot'))
  .map(([ms, data]) => ALL.map((master) => ({ kind: 'restart', master, ms, data })));

const snapshots: readonly Weighted[] = [
  { weight: 2, arbitrary: cut },
  { weight: 2, arbitrary: restartAll },
  { weight: 1, arbitrary: fc.constant(SAVE_ALL) },
];

const failovers: readonly Weighted[] = [
  ...linkFaults,
  {
    weight: 7,
    arbitrary: step('replace-server', {
      master,
      isPromoted: fc.boolean(),
      lagMs: fc.constantFrom(0, 5, 300),
      ms: fc.constantFrom(0, 1500, 15_000),
    }),
  },
  // The masters report replicas, so the processes of both aliases regard the new server as a promoted one.
  { weight: 2, arbitrary: step('move-name', { master, server: fc.constantFrom('empty', 'clone') }) },
];

const jobs: readonly Weighted[] = [
  {
    weight: 8,
    arbitrary: step('job', {
      client: fc.nat({ max: 1 }),
      application: fc.nat({ max: 6 }),
      key: fc.constant('a'),
      workMs: shortMs,
      keepMs: fc.constantFrom(0, 0, 3000, 38_000),
    }),
  },
  { weight: 1, arbitrary: step('reboot', { client: fc.nat({ max: 1 }) }) },
  { weight: 1, arbitrary: step('flush', { master }) },
  { weight: 2, arbitrary: step('restart', { master, ms: shortMs, data: fc.constantFrom('kept', 'lost', 'snapshot') }) },
];

/** Both clients run a job and exit, and nobody uses the masters until their entries have expired. */
const idleTime = [
  ...[0, 1].map((client) => ({ kind: 'job', client, application: 0, key: 'a', workMs: 1, keepMs: 0 })),
  { kind: 'end-faults', master: 0, afterMs: 60_000 },
];

/** Jobs on masters that are restarted while nobody is watching. */
const idleJobs: readonly Weighted[] = [
  ...jobs,
  { weight: 3, arbitrary: fc.constant(SAVE_ALL) },
  { weight: 3, arbitrary: fc.constant(idleTime) },
  { weight: 2, arbitrary: restartAll },
  {
    weight: 3,
    arbitrary: restartAll.map((restarts) => [
      ...idleTime,
      ...restarts,
      { kind: 'end-faults', master: 0, afterMs: 45_000 },
    ]),
  },
];

/** Schedules in which these events occur between a grant and the attempts of other applications. */
export function visits(events: readonly Weighted[], applications: readonly Application[]): fc.Arbitrary<Schedule> {
  const upToThree = { maxLength: 3, size: 'max' } as const;
  const round = fc.tuple(hold, fc.array(timed(events), { ...upToThree, maxLength: 2 }), fc.array(visit, upToThree));
  const rounds = fc.array(round, upToThree).map((parts) => parts.flat(3));
  return scheduleOf(fc.tuple(fc.constantFrom([], SAVE_ALL, SAVE_ALL), rounds), applications);
}

/** Schedules that consist only of these events. */
function only(events: readonly Weighted[], applications: readonly Application[]): fc.Arbitrary<Schedule> {
  return scheduleOf(fc.array(timed(events), { maxLength: 12, size: 'max' }), applications);
}

function timed(events: readonly Weighted[]): fc.Arbitrary<readonly object[]> {
  return fc.tuple(afterMs, fc.oneof(...(events as Weighted[]))).map(([afterMs, what]) => stepsAfter(afterMs, what));
}

/** Moves schedules onto a Redis Cluster. */
const inCluster = (schedules: fc.Arbitrary<Schedule>): fc.Arbitrary<Schedule> =>
  fc.tuple(schedules, clusters).map(([schedule, cluster]) => ({ ...schedule, masters: 3, cluster }));

function scheduleOf(
  groups: fc.Arbitrary<readonly (readonly object[])[]>,
  applications: readonly Application[],
): fc.Arbitrary<Schedule> {
  const application = fc.constantFrom(...applications);
  return fc.record({
    seed: fc.integer(),
    masters: fc.constantFrom(3, 3, 3, 4, 5),
    clients: fc.constant(2),
    applications: fc
      .tuple(application, fc.array(application, { minLength: 2, maxLength: 5, size: 'max' }))
      // Both clients start with the first application, so most others are new to the masters when they start.
      .map(([first, others]) => [first, first, ...others]),
    latencyMs: fc.constantFrom(0.2, 0.2, 5),
    steps: groups.map((steps) => steps.flat().map((part) => ({ afterMs: 0, ...part }) as Step)),
  });
}

/** Services with their own keys that run alongside the main membership. Some of them overlap it. */
const NEIGHBOURS = withBothAliases(
  ['0 5 6', '0 1 5', '0 1 2 5', '0 1 5 6', '1 2 5 6', '0 1 5 6 7'].map((numbers) => {
    return { ...PLAIN, keyPrefix: `${numbers}:`, masters: numbers.split(' ').map(Number) };
  }),
);

/**
 * A lock is on two of three masters, and one master loses its data. Another service notices the loss too, and may be
 * the only one that can recover the master. Then a new process tries to acquire the lock. Each process may be cut off
 * from one master.
 */
const neighbours: fc.Arbitrary<Schedule> = fc
  .record({
    seed: fc.integer(),
    others: fc.array(fc.constantFrom(...NEIGHBOURS), { minLength: 2, maxLength: 2 }),
    alias: fc.constantFrom(...ALIASES),
    settledMs: fc.constantFrom(3000, 55_000, 55_000),
    // The master that the holder cannot reach, the one that restarts, and the one that the new process cannot reach.
    roles: fc.constantFrom([1, 0, 2], [1, 0, 2], [0, 1, 2], [2, 0, 1], [1, 2, 0], [0, 0, 2]),
    neighbour: fc.nat({ max: 2 }),
    cutAfterMs: fc.constantFrom(0, 500, 500),
    interlude: fc.array(visit, { maxLength: 1 }),
  })
  .map(({ seed, others, alias, settledMs, roles: [holder, lost, last], neighbour, cutAfterMs, interlude }) => {
    const steps = [
      { kind: 'cut', client: 0, master: holder, ms: 3000, afterMs: settledMs },
      { ...acquireBy(0, false), afterMs: 1000 },
      { kind: 'restart', master: lost, ms: 1, data: 'lost', afterMs: 6000 },
      ...[0, 1, 2].map((master) => ({ kind: 'cut', client: 0, master, ms: 25_000, afterMs: master ? 0 : cutAfterMs })),
      { kind: 'cut', client: 1, master: neighbour, ms: 5000 },
      ...interlude.flat().map((part) => ({ ...part, client: 1, afterMs: 2500 })),
      { kind: 'start', client: 1, application: 3, afterMs: 5000 },
      { kind: 'cut', client: 1, master: last, ms: 9000 },
      { ...acquireBy(1, false), afterMs: 3000 },
    ].map((part) => ({ afterMs: 0, ...part }) as Step);
    const applications = [...ALIASES.slice(0, 1), ...others, alias];
    return { seed, masters: 3, clients: 2, applications, latencyMs: 0.2, steps };
  });

export const SHARED = {
  prefixes: visits(losses, PREFIXES),
  aliases: visits(losses, ALIASES),
  'prefixes and aliases': visits(losses, withBothAliases(PREFIXES)),
  'acl users': visits(losses, withBothAliases(ACL_USERS)),
  'other memberships': visits(losses, [...ALIASES, ...OTHER_MEMBERSHIPS]),
  neighbours,
  'overlapping memberships': visits(shortCut, OVERLAPPING_MEMBERSHIPS),
  'slow membership changes': visits(changes([45_000]), PREFIXES),
  'rapid membership changes': visits(changes([500, 3000]), PREFIXES),
  snapshots: visits(snapshots, ALIASES),
  failovers: visits(failovers, ALIASES),
  jobs: visits(jobs, withBothAliases(PREFIXES)),
  'only jobs': only(jobs, withBothAliases(PREFIXES)),
  'idle masters': only(idleJobs, PREFIXES),
  cluster: inCluster(visits(clusterFaults, withBothAliases(PREFIXES))),
} as const satisfies Readonly<Record<string, fc.Arbitrary<Schedule>>>;
