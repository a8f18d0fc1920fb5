/**
 * The deliberate faults for the shortcuts around admission: what counts as a new installation, and when a quarantine
 * counts as over. See `deliberateFaults.ts`.
 */
import { GuardStore } from '../../lib/admission/GuardStore';
import type { DeliberateFault } from './deliberateFaults';
import { acquire, falsifyViews, hideHistory, later, replace } from './faultTools';
import { GUARD_MS, type Step } from './schedule/Schedule';

const MASTERS = [0, 1, 2];

const THREE_MASTERS = { masters: 3, lacksReplicas: true } as const;

/** The servers were used so long ago that a quarantine which began then would be over. */
const USED_SPARES = { ...THREE_MASTERS, settings: { sparesUsedAgoMs: 3 * GUARD_MS } } as const;

const DAILY_JOB: Step = { afterMs: 0, kind: 'daily-job', client: 0, workMs: 10 };

export const SHORTCUT_FAULTS: readonly DeliberateFault[] = [
  {
    name: 'the quarantine of a used server counts from its earlier use',
    leadsTo: ['two holders', 'no quorum'],
    ...USED_SPARES,
    steps: [
      { afterMs: 0, kind: 'foreign-lock', master: 2, key: 'a', ms: 300 },
      acquire(0),
      // The holder does not see the move, and the new process cannot reach the only other master that has the lock.
      { afterMs: 400, kind: 'stall', client: 0, ms: 4000 },
      { afterMs: 0, kind: 'stall', client: 2, ms: 4000 },
      { afterMs: 0, kind: 'move-name', master: 0, server: 'used', stopsAfterMs: 0 },
      { afterMs: 0, kind: 'crash', client: 1 },
      { afterMs: 0, kind: 'cut', client: 1, master: 1, ms: 4000 },
      later(3000, acquire(1)),
    ],
    inject: countFromIncarnation,
  },
  {
    name: 'the quarantine of used servers counts from their earlier use when all names move',
    leadsTo: ['two holders', 'no quorum'],
    ...USED_SPARES,
    steps: [
      acquire(0),
      { afterMs: 100, kind: 'move-all-names' },
      { afterMs: 0, kind: 'crash', client: 1 },
      later(1500, acquire(1)),
    ],
    inject: countFromIncarnation,
  },
  {
    name: 'idle masters count as a new installation',
    leadsTo: ['repeated job'],
    ...THREE_MASTERS,
    // Each master that restarts empty becomes a founder without the run marker, until a quorum lacks it.
    steps: [
      DAILY_JOB,
      ...[0, 1].flatMap((master): Step[] => [
        { afterMs: 1000, kind: 'idle', ms: 2 * GUARD_MS },
        { afterMs: 0, kind: 'restart', master, ms: 1, data: 'lost' },
        later(1000, DAILY_JOB),
      ]),
    ],
    inject: hideHistory,
  },
  {
    name: 'masters with append-only files are quarantined after a long stop',
    leadsTo: ['late start'],
    ...THREE_MASTERS,
    settings: { hasAppendOnlyFiles: true },
    steps: [{ afterMs: 0, kind: 'stop-masters', ms: 2 * GUARD_MS }],
    inject: () => falsifyViews({ hasRestartedIdle: false }),
  },
  {
    name: 'an old snapshot is trusted like an append-only file',
    leadsTo: ['two holders', 'no quorum'],
    ...THREE_MASTERS,
    steps: [
      ...MASTERS.map((master): Step => ({ afterMs: 0, kind: 'save', master })),
      // By now, the entries in the snapshots have expired.
      later(2 * GUARD_MS, acquire(0)),
      ...[0, 1, 2].map((client): Step => ({ afterMs: 10, kind: 'stall', client, ms: 9000 })),
      ...MASTERS.map((master): Step => ({ afterMs: 10, kind: 'restart', master, ms: 1, data: 'snapshot' })),
      { afterMs: 100, kind: 'crash', client: 1 },
      later(1500, acquire(1)),
    ],
    inject: () => falsifyViews({ hasRestartedIdle: true }),
  },
];

/** Takes the age of a server's incarnation for the time since it has become this master. */
function countFromIncarnation(): () => void {
  return replace(GuardStore.prototype, 'minTenureMs', ({ guardState, ageTracker }) =>
    ageTracker.minAgeMs(guardState.incarnation),
  );
}
