import * as fc from 'fast-check';
import type { Right } from '../server/Rights';
import { PLAIN, type Application } from './Application';
import { visits } from './mixes';
import { betweenWorkloads } from './procedures';
import type { Schedule, Step } from './Schedule';
import { master, shortMs, step, type Weighted } from './steps';

/** Schedules in which the processes have different rights, and an operator changes those rights while they run. */

/** It uses the drop-in class, because it may lack `INFO` now or later, and must keep working then. */
export const lacking = (lacks: readonly Right[], application = PLAIN): Application => ({
  ...application,
  isDropIn: true,
  user: { name: `${application.keyPrefix}without-${lacks.join('-')}`, lacks },
});

const SHOP: Application = { ...PLAIN, keyPrefix: 'p:' };
const ADMIN: Application = { ...PLAIN, keyHead: 'p:' };
const BILLING: Application = { ...PLAIN, keyPrefix: 'billing:' };

const COMMANDS: readonly Right[] = ['info', 'client', 'scan'];

const client = fc.nat({ max: 1 });

const changeOf = (rights: readonly Right[]): fc.Arbitrary<object> =>
  step('set-right', { client, right: fc.constantFrom(...rights), isGranted: fc.boolean() });

/** There is no restart from a snapshot, because a process without `INFO` is not promised to notice one. */
const noticeableLosses: readonly Weighted[] = [
  { weight: 4, arbitrary: changeOf([...COMMANDS, 'write others']) },
  { weight: 2, arbitrary: step('reset', { client, master }) },
  { weight: 2, arbitrary: step('flush', { master }) },
  { weight: 3, arbitrary: step('restart', { master, ms: shortMs, data: fc.constantFrom('lost', 'lost', 'kept') }) },
];

const sideBySide = visits(noticeableLosses, [
  ADMIN,
  ...COMMANDS.map((command) => lacking([command], SHOP)),
  lacking(['info', 'client'], SHOP),
  lacking(['write others'], SHOP),
  lacking(['write others'], BILLING),
]);

const hiddenLosses: readonly Weighted[] = [
  { weight: 2, arbitrary: step('restart', { master, ms: shortMs, data: fc.constant('snapshot') }) },
  {
    weight: 1,
    arbitrary: step('replace-server', { master, isPromoted: fc.constant(true), lagMs: shortMs, ms: fc.constant(0) }),
  },
];

/**
 * Processes without `INFO` set the masters up, and the masters are saved. All later processes have that right, so they
 * must notice a restart from those snapshots, although the states in them have no real run ID.
 */
const afterProcessesWithoutInfo = visits(hiddenLosses, [lacking(['info'], SHOP)]).map((schedule): Schedule => {
  const saves = [0, 1, 2, 3, 4].map((master): Step => ({ afterMs: 0, kind: 'save', master }));
  const grant: Step = { afterMs: 0, kind: 'set-right', client: 0, right: 'info', isGranted: true };
  return { ...schedule, steps: [...saves, grant, ...schedule.steps] };
});

export const differingRights: fc.Arbitrary<Schedule> = fc.oneof(
  { weight: 3, arbitrary: sideBySide },
  { weight: 1, arbitrary: afterProcessesWithoutInfo },
);

/** No master votes for this application until its user is granted `INFO`. */
export const refused = (application = PLAIN): Application => ({ ...lacking(['info'], application), isDropIn: false });

const grantOfInfo = step('set-right', { client, right: fc.constant('info'), isGranted: fc.constant(true) });

/** A process without `INFO` would overlook these losses, so it must get no lock while it lacks that right. */
export const refusedUsers = visits([...hiddenLosses, { weight: 1, arbitrary: grantOfInfo }], [ADMIN, refused(SHOP)]);

const operatorSteps = fc.oneof(
  changeOf(COMMANDS),
  step('status', { application: fc.nat({ max: 2 }) }),
  step('rolling-restart', { data: fc.constantFrom('kept', 'lost', 'lost'), statusDelayMs: fc.constantFrom(0, 1000) }),
  step('workload', { client, hasNewJob: fc.boolean(), isFenced: fc.boolean() }),
);

const service = fc.subarray([...COMMANDS]).map((lacks) => lacking(lacks));

/** An administrator follows the manual beside two services with fewer rights, and nothing else goes wrong. */
export const rightsAndProcedures: fc.Arbitrary<Schedule> = fc.record({
  seed: fc.integer(),
  masters: fc.constantFrom(3, 3, 5),
  clients: fc.constant(2),
  applications: fc.tuple(service, service, fc.constant(PLAIN)),
  lacksReplicas: fc.constant(true),
  latencyMs: fc.constantFrom(0.2, 0.2, 5),
  steps: fc.array(operatorSteps, { minLength: 1, maxLength: 6 }).map((steps) => betweenWorkloads(true, steps)),
});
