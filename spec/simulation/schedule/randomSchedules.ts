import * as fc from 'fast-check';
import { samplesOf } from '../sampling';
import { clusterFaults, clusters } from './clusterSteps';
import { deadlines } from './deadlines';
import { freedLocks } from './freedLocks';
import { gracePeriods } from './gracePeriods';
import { groups } from './groups';
import { heldLocks } from './heldLocks';
import { largeSemaphores } from './largeSemaphores';
import { longLocks } from './longLocks';
import { loweredPermits } from './loweredPermits';
import { SHARED } from './mixes';
import { minorities } from './minorities';
import { movedNames } from './movedNames';
import { procedures, roundTrips } from './procedures';
import { queues } from './queues';
import { recipes } from './recipes';
import { regions } from './regions';
import { differingRights, refusedUsers, rightsAndProcedures } from './rights';
import { rollingCuts } from './rollingCuts';
import type { Schedule } from './Schedule';
import { shortProcesses } from './shortProcesses';
import { slowQuorum } from './slowQuorum';
import { stalls } from './stalls';
import {
  CLIENTS,
  clientActions,
  dataLosses,
  foreignCommands,
  lateReplies,
  linkFaults,
  masterFaults,
  processFaults,
  sharingActions,
  stepsOf,
  renewalStress,
} from './steps';
import { timers } from './timers';
import { usedServers } from './usedServers';

/** The mixes: named families of random schedules. A mix and a seed always produce the same schedule. */

/** Only a few schedules contain foreign commands, because those suspend most guarantees. */
const mutexes: fc.Arbitrary<Schedule> = fc.record({
  seed: fc.integer(),
  masters: fc.constantFrom(1, 2, 3, 3, 3, 4, 5),
  clients: fc.integer({ min: 1, max: CLIENTS }),
  latencyMs: fc.constantFrom(0.2, 0.2, 1, 5, 25),
  steps: fc.oneof(
    { weight: 1, arbitrary: stepsOf(clientActions) },
    { weight: 2, arbitrary: stepsOf([...clientActions, ...processFaults, ...linkFaults]) },
    { weight: 4, arbitrary: stepsOf([...clientActions, ...processFaults, ...linkFaults, ...masterFaults]) },
    { weight: 2, arbitrary: stepsOf(dataLosses) },
    { weight: 2, arbitrary: stepsOf([...clientActions, ...lateReplies], [0, 10, 40, 120, 500]) },
    { weight: 2, arbitrary: stepsOf(renewalStress, [0, 120, 500, 1500, 4000]) },
    { weight: 1, arbitrary: stepsOf([...clientActions, ...linkFaults, ...masterFaults, ...foreignCommands]) },
  ),
  outageTimeoutMs: fc.constantFrom(null, null, 0, 700),
});

/** The default mix. More than a quarter of its schedules use `oncePer`, `campaign` and `singleFlight`. */
const anySchedule: fc.Arbitrary<Schedule> = fc.oneof(
  { weight: 52, arbitrary: mutexes },
  { weight: 27, arbitrary: recipes },
  { weight: 7, arbitrary: heldLocks },
  { weight: 7, arbitrary: usedServers },
  { weight: 7, arbitrary: shortProcesses },
  { weight: 7, arbitrary: rollingCuts },
  { weight: 3, arbitrary: procedures },
);

const sharing: fc.Arbitrary<Schedule> = fc.record({
  seed: fc.integer(),
  masters: fc.constantFrom(1, 2, 3, 3, 3, 4, 5),
  clients: fc.constant(CLIENTS),
  latencyMs: fc.constantFrom(0.2, 0.2, 1, 5, 25),
  steps: fc.oneof(
    { weight: 2, arbitrary: stepsOf(sharingActions) },
    { weight: 1, arbitrary: stepsOf([...sharingActions, ...processFaults, ...linkFaults]) },
    { weight: 2, arbitrary: stepsOf([...sharingActions, ...processFaults, ...linkFaults, ...masterFaults]) },
  ),
});

/** All client actions and faults, on a Redis Cluster. */
const busyCluster: fc.Arbitrary<Schedule> = fc.record({
  seed: fc.integer(),
  masters: fc.constant(3),
  cluster: clusters,
  clients: fc.integer({ min: 1, max: CLIENTS }),
  latencyMs: fc.constantFrom(0.2, 0.2, 1, 5, 25),
  steps: fc.oneof(
    { weight: 1, arbitrary: stepsOf([...clientActions, ...clusterFaults], [0, 10, 120, 500, 1500]) },
    {
      weight: 2,
      arbitrary: stepsOf(
        [...clientActions, ...processFaults, ...linkFaults, ...masterFaults, ...clusterFaults],
        [0, 10, 120, 500, 1500],
      ),
    },
  ),
});

/** The mixes, by the name that `npm run soak -- --mix` takes. */
const MIXES = {
  'one application': anySchedule,
  mutexes,
  recipes,
  'held locks': heldLocks,
  timers,
  'used servers': usedServers,
  'short processes': shortProcesses,
  'rolling cuts': rollingCuts,
  procedures,
  'one master to three and back': roundTrips,
  'readers and semaphores': sharing,
  'lowered permits': loweredPermits,
  'large semaphores': largeSemaphores,
  queues,
  regions,
  deadlines,
  minorities,
  ...SHARED,
  stalls,
  'slow quorum': slowQuorum,
  'moved names': movedNames,
  'busy cluster': busyCluster,
  'differing rights': differingRights,
  'rights and procedures': rightsAndProcedures,
  'refused users': refusedUsers,
  'long locks': longLocks,
  'grace periods': gracePeriods,
  'freed locks': freedLocks,
  groups,
};

export type Mix = keyof typeof MIXES;

export const MIX_NAMES = Object.keys(MIXES) as readonly Mix[];

export const schedulesOf = (mix: Mix): fc.Arbitrary<Schedule> => MIXES[mix];

export function randomSchedule(seed: number, mix: Mix): Schedule {
  return samplesOf(schedulesOf(mix), seed).next().value.value;
}
