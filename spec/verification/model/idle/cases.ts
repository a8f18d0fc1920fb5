/** The searches of the model of idle masters, with their expected results. All of them are small. */
import type { Case, KnownLimit } from '../Case';
import { TWO_HOLDERS } from '../locks/LockModel';
import { search } from '../search';
import { IdleModel } from './IdleModel';
import { DEFAULT_IDLE_SCENARIO, type IdleRule, type IdleScenario } from './IdleScenario';

type Events = Partial<IdleScenario>;

function idleCase(name: string, expected: string | null, events: Events, disabled: readonly IdleRule[] = []): Case {
  const model = new IdleModel({ ...DEFAULT_IDLE_SCENARIO, ...events }, disabled);
  return { name: `${name} (idle masters)`, expected, run: (maxStates) => search(model, maxStates) };
}

const safe = (name: string, events: Events): Case => idleCase(name, null, events);
const without = (rule: IdleRule, name: string, events: Events = {}): Case =>
  idleCase(name, TWO_HOLDERS, events, [rule]);

const ONE_SHARD: Events = { servers: [0, 0, 0] };
const RUN_MARKER: Events = {
  isPatched: false,
  isRunMarker: true,
  faults: ['restart', 'failover'],
  hasPartitions: false,
};
const TWO_LOSSES: Events = { faults: ['old snapshot', 'failover'], maxFaults: 2 };
const FLUSH_AND_STOP: Events = { faults: ['flush', 'stop'], maxFaults: 2 };

/** Searches that must find no violation. */
export const IDLE_CASES: readonly Case[] = [
  safe('a fault after all masters were patched', {}),
  safe('a fault on masters that have not been patched', { isPatched: false }),
  safe('a flush, and a restart of all masters from their append-only files', FLUSH_AND_STOP),
  safe('a cluster with one shard', { ...ONE_SHARD, isPatched: false }),
];

/** Searches that disable one rule and must find a violation. */
export const CHANGED_IDLE_RULES: readonly Case[] = [
  without('all-respond', 'a majority without entries is enough'),
  without('majority-long-up', 'servers that have just started become founders'),
  without('prefer-copy', 'a master skips a copy that is possible', RUN_MARKER),
  without('respect-quarantine', 'a pending entry is ignored'),
  without('replayed-log', 'a restart from a snapshot counts as an idle restart'),
  without('expired-heartbeats', 'a quick restart from an append-only file counts as an idle restart', FLUSH_AND_STOP),
  without('separate-servers', 'a quorum on one server becomes founders', { ...ONE_SHARD, isPatched: false }),
];

/** Violations that the library does not prevent, each with the condition that avoids it. */
export const IDLE_LIMITS: readonly KnownLimit[] = [
  {
    violation: idleCase('the append-only files lose the first heartbeat after an idle time', TWO_HOLDERS, {
      faults: ['lost log tail'],
    }),
    prevention: safe('all masters restart from complete append-only files', { faults: ['stop'] }),
  },
  {
    violation: idleCase('a job misses one master, and the other two lose its entry', TWO_HOLDERS, TWO_LOSSES),
    prevention: safe('two faults, if each job reaches all masters', { ...TWO_LOSSES, hasPartitions: false }),
  },
  {
    violation: idleCase('one master loses a run marker, and another one restarts', TWO_HOLDERS, {
      ...RUN_MARKER,
      maxFaults: 2,
    }),
    prevention: safe('a run marker and one fault', RUN_MARKER),
  },
];
