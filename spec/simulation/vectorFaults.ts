/** The deliberate faults for crash vectors. Each one removes a rule from the library. See `deliberateFaults.ts`. */
import { AgeTracker } from '../../lib/admission/AgeTracker';
import { ballotFor } from '../../lib/admission/crashVector';
import { type GuardReading, hasExpiredByMasterClock } from '../../lib/admission/guardReading';
import { GuardStore } from '../../lib/admission/GuardStore';
import { Recovery } from '../../lib/admission/Recovery';
import { VectorTracker } from '../../lib/admission/VectorTracker';
import { MasterError } from '../../lib/protocol/errors';
import { StaleVoteCheck } from '../../lib/admission/StaleVoteCheck';
import { ROUND_LIMIT_MS } from '../../lib/protocol/constants';
import type { DeliberateFault } from './deliberateFaults';
import { acquire, falsifyViews, later, methodOf, replace } from './faultTools';
import { patchLua } from './patchLua';
import { PLAIN } from './schedule/Application';
import { GUARD_MS, type Step } from './schedule/Schedule';

/** Three masters whose new servers look like restarts of the old ones. */
const TWO_HOLDERS = { leadsTo: ['two holders'], masters: 3, lacksReplicas: true } as const;

const MASTERS = [0, 1, 2];

/** Enough for a client to reconnect and recover a master, and too short for a heartbeat. */
const RECOVERY_MS = 300;

/** A master's name moves to an empty server. Only this client reconnects, and so recovers that server. */
function move(master: number, client: number, afterMs = 0): readonly Step[] {
  return [
    { afterMs, kind: 'move-name', master, server: 'empty' },
    { afterMs: 0, kind: 'reset', client, master },
  ];
}

/** Keeps the next lock off master 2, so that masters 0 and 1 are its only quorum. */
function contendLastMaster(afterMs = 0): Step {
  return { afterMs, kind: 'foreign-lock', master: 2, key: 'a', ms: 300 };
}

/** Client 0 locks the old server of master 0, and master 1. Client 1 then locks the new server, and master 2. */
const CONTEST: readonly Step[] = [contendLastMaster(RECOVERY_MS), acquire(0), later(400, acquire(1))];

/** Client 0 gets the vote of master 0 at once, and that of master 1 only after a delay. */
const SLOW_ROUND: readonly Step[] = [
  contendLastMaster(),
  { afterMs: 0, kind: 'cut-requests', client: 0, master: 1, ms: 200 },
  acquire(0),
];

export const VECTOR_FAULTS: readonly DeliberateFault[] = [
  {
    name: 'the ballot of a new incarnation is not higher than the previous one',
    leadsTo: ['blocked key'],
    masters: 3,
    steps: [0, 1].map((master): Step => ({ afterMs: 1000, kind: 'restart', master, ms: 1, data: 'kept' })),
    inject: () => {
      const ballotOf = methodOf(VectorTracker.prototype, 'ballotOf');
      return replace(VectorTracker.prototype, 'ballotOf', function (this: VectorTracker, server) {
        const { origin, incarnation } = server.guardState;
        return origin === 'pristine' ? ballotOf.call(this, server) : ballotFor(undefined, incarnation, 0);
      });
    },
  },
  {
    name: 'a recovery does not note the ballot on its sources',
    ...TWO_HOLDERS,
    steps: [...move(0, 1), ...CONTEST],
    inject: () => replace(GuardStore.prototype, 'note', (_, peers) => Promise.resolve(peers)),
  },
  {
    name: 'a superseded server serves as a source for copies',
    ...TWO_HOLDERS,
    steps: [
      ...move(0, 0),
      contendLastMaster(RECOVERY_MS),
      acquire(0),
      // Client 1 is still connected to the old server of master 0, which lacks the lock.
      ...move(1, 1, 400),
      later(RECOVERY_MS, acquire(1)),
    ],
    inject: acceptSupersededSources,
  },
  {
    name: 'a new server does not inherit the notes of its predecessor',
    ...TWO_HOLDERS,
    steps: [
      // Master 2 is the only one that keeps its server, and so the note about master 0.
      { afterMs: 0, kind: 'cut', client: 0, master: 2, ms: 4000 },
      ...move(0, 1),
      ...move(1, 1, RECOVERY_MS),
      { afterMs: RECOVERY_MS, kind: 'reset', client: 0, master: 1 },
      ...CONTEST,
    ],
    inject: () => {
      const vectorFor = methodOf(VectorTracker.prototype, 'vectorFor');
      return replace(VectorTracker.prototype, 'vectorFor', function (this: VectorTracker, server) {
        const ballots = Object.entries(vectorFor.call(this, server));
        return Object.fromEntries(ballots.filter(([, ballot]) => ballot >= this.ballotOf(server)));
      });
    },
  },
  {
    name: 'a crash vector is deleted when its entry expires',
    ...TWO_HOLDERS,
    steps: [
      { afterMs: 0, kind: 'close', client: 2, ms: 9 * GUARD_MS },
      // Client 0 stays on the old server of master 0, and can learn of the new one only from master 1.
      { afterMs: 0, kind: 'cut', client: 0, master: 2, ms: 9 * GUARD_MS },
      { afterMs: 0, kind: 'cut', client: 0, master: 1, ms: 2 * GUARD_MS },
      ...move(0, 1),
      // Master 1 has the note, and then gets no heartbeat for so long that the entry expires.
      { afterMs: RECOVERY_MS, kind: 'cut', client: 1, master: 1, ms: 9 * GUARD_MS },
      later(4 * GUARD_MS, acquire(0)),
      later(1500, acquire(1)),
    ],
    inject: () => {
      const storedOn = methodOf(VectorTracker.prototype, 'storedOn');
      return replace(VectorTracker.prototype, 'storedOn', function (this: VectorTracker, server) {
        const { entries, vectors = {} } = server.guardState;
        for (const id of Object.keys(vectors)) if (!(id in entries)) Reflect.deleteProperty(vectors, id);
        return storedOn.call(this, server);
      });
    },
  },
  {
    name: 'an acquire succeeds with an outdated proof',
    ...TWO_HOLDERS,
    steps: [...move(0, 1), ...CONTEST],
    rewrite: patchLua(
      'lib/requireAdmission.lua',
      'stored ~= admission',
      "string.sub(stored or '', 1, INCARNATION_LENGTH) ~= string.sub(admission, 1, INCARNATION_LENGTH)",
    ),
  },
  {
    name: 'an admitted master extends a lock by its token alone',
    ...TWO_HOLDERS,
    steps: [
      contendLastMaster(),
      acquire(0, { ttlMs: 1500 }),
      ...move(0, 1, 100),
      // The extension misses the new server, on which the copy of the lock expires.
      { afterMs: RECOVERY_MS, kind: 'extend', nth: 0, ttlMs: 30_000 },
      later(1500, acquire(1)),
    ],
    rewrite: patchLua('extend.lua', "(fields[1] or '') ~= '' or (fields[2] or '') ~= ''", 'false'),
  },
  {
    name: 'a vote counts although its master got a new ballot during the round',
    ...TWO_HOLDERS,
    steps: [...SLOW_ROUND, ...move(0, 1, 1), later(600, acquire(1))],
    inject: () => replace(StaleVoteCheck.prototype, 'isCurrent', () => true),
  },
  {
    name: 'a process keeps using a superseded server',
    ...TWO_HOLDERS,
    // The first lock makes client 0 read the note.
    steps: [...move(0, 1), later(RECOVERY_MS, acquire(0, { keys: ['b'] })), ...CONTEST],
    inject: () => replace(VectorTracker.prototype, 'isSuperseded', () => false),
  },
  {
    name: 'a superseded server is never taken back',
    leadsTo: ['blocked key'],
    lacksReplicas: true,
    // With two masters, every lock needs the server that the name is pointed back at.
    steps: [
      ...move(0, 0),
      { afterMs: 0, kind: 'reset', client: 1, master: 0 },
      { afterMs: 4000, kind: 'move-name', master: 0, server: 'previous' },
      ...[0, 1].map((client): Step => ({ afterMs: 0, kind: 'reset', client, master: 0 })),
      later(2 * GUARD_MS, acquire(0)),
    ],
    inject: () => {
      const isSuperseded = methodOf(VectorTracker.prototype, 'isSuperseded');
      return replace(VectorTracker.prototype, 'isSuperseded', function (this: VectorTracker, server) {
        const result = isSuperseded.call(this, server);
        const { master, guardState, record } = server as GuardReading;
        const isUnused = Object.values(guardState.entries).every((entry) => hasExpiredByMasterClock(entry, record));
        if (result && isUnused) throw new MasterError(master.address, 'failover', 'stays superseded');
        return result;
      });
    },
  },
  {
    name: 'a copy to a promoted replica also counts for another membership',
    leadsTo: ['two holders'],
    masters: 3,
    // Client 0 has other names for the same servers, so it does not read the notes of the other clients.
    applications: [{ ...PLAIN, alias: 'n' }, PLAIN, PLAIN],
    steps: [
      { afterMs: 3000, kind: 'replace-server', master: 0, isPromoted: true, lagMs: 0, ms: 15_000 },
      { afterMs: 1, kind: 'reset', client: 1, master: 0 },
      contendLastMaster(4000),
      acquire(0),
      later(400, acquire(1)),
    ],
    inject: () => falsifyViews({ mayBePromoted: false }),
  },
  {
    name: 'a copy counts for another membership whose rounds are still in flight',
    ...TWO_HOLDERS,
    applications: [{ ...PLAIN, masters: [0, 1, 2, 5] }, PLAIN, PLAIN],
    steps: [
      // Both memberships have been active for longer than the restart guard, so master 5 votes too.
      { afterMs: 60_000, kind: 'end-faults', master: 0 },
      ...SLOW_ROUND,
      { afterMs: 5, kind: 'cut', client: 0, master: 0, ms: 4000 },
      { afterMs: 0, kind: 'restart', master: 0, ms: 1, data: 'lost' },
      later(600, acquire(1)),
    ],
    inject: () => {
      const minTenureMs = methodOf(GuardStore.prototype, 'minTenureMs');
      return replace(GuardStore.prototype, 'minTenureMs', function (this: GuardStore, reading) {
        // Every incarnation seems to be older than the round limit.
        return Math.max(minTenureMs.call(this, reading), 1.1 * ROUND_LIMIT_MS);
      });
    },
  },
  {
    name: 'a new process overestimates the age of an incarnation',
    ...TWO_HOLDERS,
    steps: [
      ...[0, 1].map((master): Step => ({ afterMs: 0, kind: 'save', master })),
      contendLastMaster(),
      acquire(0),
      ...[0, 1].map((master): Step => ({ afterMs: 100, kind: 'cut', client: 0, master, ms: 9000 })),
      ...[0, 1].map((master): Step => ({ afterMs: 0, kind: 'restart', master, ms: 1, data: 'snapshot' })),
      { afterMs: 1500, kind: 'crash', client: 1 },
      later(1500, acquire(1)),
    ],
    leadsTo: ['two holders', 'no quorum'],
    inject: () => {
      const observe = methodOf(AgeTracker.prototype, 'observe');
      return replace(AgeTracker.prototype, 'observe', function (this: AgeTracker, state, claim, masterClockMs) {
        const startedAtMs = state.startedAtMs - GUARD_MS;
        const joins = Object.entries(state.joinedAtMs ?? {}).map(([id, atMs]) => [id, atMs - GUARD_MS] as const);
        observe.call(this, { ...state, startedAtMs, joinedAtMs: Object.fromEntries(joins) }, claim, masterClockMs);
      });
    },
  },
  {
    name: 'servers that have just started count as idle masters',
    ...TWO_HOLDERS,
    leadsTo: ['two holders', 'no quorum'],
    steps: [
      ...MASTERS.map((master): Step => ({ afterMs: 0, kind: 'save', master })),
      // By now, the entries in the snapshots have expired.
      later(2 * GUARD_MS, acquire(0)),
      // No process sees the restarts.
      ...MASTERS.map((master): Step => ({ afterMs: 10, kind: 'cut', client: 0, master, ms: 9000 })),
      { afterMs: 0, kind: 'close', client: 1, ms: 500 },
      { afterMs: 0, kind: 'close', client: 2, ms: 5000 },
      ...MASTERS.map((master): Step => ({ afterMs: 10, kind: 'restart', master, ms: 1, data: 'snapshot' })),
      later(1500, acquire(1)),
    ],
    inject: () => falsifyViews({ hasRunForGuard: true }),
  },
];

/** A process ignores that a server is superseded, but only for as long as it is recovering some master. */
function acceptSupersededSources(): () => void {
  const recovering = new Set<VectorTracker>();
  const step = methodOf(Recovery.prototype, 'step');
  const isSuperseded = methodOf(VectorTracker.prototype, 'isSuperseded');
  const undo = [
    replace(Recovery.prototype, 'step', function (this: Recovery, candidate) {
      const { vectors } = this['store'];
      recovering.add(vectors);
      return step.call(this, candidate).finally(() => recovering.delete(vectors));
    }),
    replace(VectorTracker.prototype, 'isSuperseded', function (this: VectorTracker, server) {
      return !recovering.has(this) && isSuperseded.call(this, server);
    }),
    replace(GuardStore.prototype, 'areSourcesCurrent', () => true),
  ];
  return () => undo.forEach((restore) => restore());
}
