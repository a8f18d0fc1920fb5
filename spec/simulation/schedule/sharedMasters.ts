import { PLAIN, type Application } from './Application';
import type { Schedule, Step } from './Schedule';

const NAMED: Application = { ...PLAIN, spelling: 'n' };
const BILLING: Application = { ...PLAIN, keyPrefix: 'billing:' };
/** A list in which the last of three masters is replaced. */
const NEXT: Application = { ...PLAIN, masters: [0, 1, 5] };

/** Another service, which has two of the three masters among its five, by other names. */
const WIDE: Application = { ...BILLING, spelling: 'n', masters: [0, 1, 5, 6, 7] };

/** Schedules in which applications share masters, and get a lock that another one holds, or wait without need. */
export const SHARED_MASTERS: Readonly<Record<string, Schedule>> = {
  'another prefix notices a loss first, and a new spelling takes the master for one that remembers': schedule({
    applications: [PLAIN, BILLING, NAMED],
    steps: [
      refuse(2),
      acquire(0),
      { afterMs: 400, kind: 'flush', master: 0 },
      later(10, acquire(1)),
      { afterMs: 3000, kind: 'start', client: 1, application: 2 },
      later(600, acquire(1)),
    ],
  }),
  'a process stands still until its list has ended, and then gets a lock that the next list holds': schedule({
    applications: [PLAIN, NEXT],
    steps: [
      { afterMs: 1000, kind: 'stop', client: 0, ms: 100_000 },
      { afterMs: 0, kind: 'start', client: 1, application: 1 },
      { afterMs: 5000, kind: 'cut', client: 1, master: 1, ms: 110_000 },
      later(90_000, acquire(1)),
      later(1000, acquire(0)),
      { afterMs: 10_000, kind: 'end-faults', master: 0 },
    ],
  }),
  'all masters restart from a snapshot, and a new spelling takes them for masters that have lost nothing': schedule({
    applications: [PLAIN, PLAIN, NAMED],
    steps: [
      ...each((master) => ({ afterMs: 10, kind: 'save', master })),
      acquire(0),
      ...cutAll(10, 0),
      ...cutAll(0, 1),
      ...each((master) => ({ afterMs: 0, kind: 'restart', master, ms: 1, data: 'snapshot' })),
      { afterMs: 10, kind: 'start', client: 1, application: 2 },
      later(600, acquire(1)),
    ],
  }),
  'an application with another list finds a loss first, and a new spelling gets a lock that is held': schedule({
    applications: [PLAIN, PLAIN, { ...BILLING, masters: [0, 5, 6] }, NAMED],
    steps: [
      { afterMs: 0, kind: 'cut', client: 0, master: 2, ms: 9000 },
      acquire(0),
      ...cutAll(100, 0),
      ...cutAll(0, 1),
      { afterMs: 0, kind: 'restart', master: 0, ms: 1, data: 'lost' },
      { afterMs: 10, kind: 'start', client: 1, application: 2 },
      { afterMs: 600, kind: 'start', client: 1, application: 3 },
      later(600, acquire(1)),
    ],
  }),
  'masters are added one at a time, and served another prefix before': schedule({
    applications: [PLAIN, PLAIN, { ...BILLING, masters: [0, 1, 2, 5] }, { ...BILLING, masters: [0, 1, 2, 5, 6] }],
    steps: [
      refuse(2),
      ...keep(0),
      { afterMs: 300, kind: 'start', client: 1, application: 2 },
      { afterMs: 3000, kind: 'add-master', master: 0, everyMs: 0 },
      { afterMs: 3000, kind: 'start', client: 1, application: 3 },
      { afterMs: 3000, kind: 'add-master', master: 0, everyMs: 0 },
      later(3000, acquire(0)),
    ],
  }),
  'masters are removed one at a time, and a kept lock was on those that went': schedule({
    masters: 5,
    applications: [PLAIN, PLAIN],
    steps: [
      refuse(0),
      refuse(1),
      ...keep(0),
      { afterMs: 600, kind: 'remove-master', master: 4, everyMs: 0 },
      { afterMs: 3000, kind: 'remove-master', master: 3, everyMs: 0 },
      later(3000, acquire(0)),
    ],
  }),
  'two masters are replaced and two are added within 2 s, so the lists between wait for their first vote': schedule({
    applications: [PLAIN, PLAIN],
    steps: [
      refuse(0),
      ...keep(0),
      { afterMs: 500, kind: 'replace-master', master: 0, everyMs: 0 },
      { afterMs: 500, kind: 'replace-master', master: 0, everyMs: 0 },
      { afterMs: 500, kind: 'add-master', master: 0, everyMs: 0 },
      { afterMs: 500, kind: 'add-master', master: 0, everyMs: 0 },
      later(10, acquire(0)),
    ],
  }),
  'a process that may read one prefix goes on, while others teach the masters the whole list': schedule({
    applications: [PLAIN, { ...BILLING, isLimited: true }],
    steps: [
      ...keep(0),
      { afterMs: 10, kind: 'start', client: 0, application: 1 },
      { afterMs: 10, kind: 'start', client: 1, application: 1 },
      { afterMs: 600, kind: 'restart', master: 0, ms: 1, data: 'lost' },
      { afterMs: 3000, kind: 'flush', master: 1 },
      { afterMs: 3000, kind: 'start', client: 1, application: 0 },
      { afterMs: 15_000, kind: 'end-faults', master: 0 },
    ],
  }),
  'a master restarts empty, another service begins on it, and the next list takes it for one that remembers': schedule({
    applications: [PLAIN, PLAIN, { ...BILLING, masters: [0, 5, 6] }, NEXT],
    steps: [
      refuse(1),
      ...keep(0),
      { afterMs: 400, kind: 'restart', master: 0, ms: 1, data: 'lost' },
      { afterMs: 10, kind: 'start', client: 1, application: 2 },
      { afterMs: 100, kind: 'start', client: 1, application: 3 },
      later(300, acquire(1)),
    ],
  }),
  'another service teaches a master, and seems to be related while a master of this list is out of reach': schedule({
    applications: [PLAIN, WIDE],
    steps: taughtByOthers([0]),
  }),
  'another service teaches a master, and a third list makes it related': schedule({
    applications: [PLAIN, { ...BILLING, masters: [0, 5, 6] }, { ...BILLING, masters: [1, 2, 5, 6] }],
    steps: taughtByOthers([0], { afterMs: 4000, kind: 'start', client: 1, application: 2 }),
  }),
  'a related list teaches a master, and does not reach the one that knows this list': schedule({
    applications: [PLAIN, { ...BILLING, masters: [0, 1, 5, 6] }],
    steps: taughtByOthers([0], { afterMs: 0, kind: 'cut', client: 1, master: 1, ms: 5000 }),
  }),
  'another service teaches two masters, and a new process that reaches no more takes its list for a new one': schedule({
    applications: [PLAIN, WIDE],
    steps: taughtByOthers([0, 1]),
  }),
  'a process with the former list sleeps for longer than the guard, and a master still counts its votes': schedule({
    applications: [PLAIN, PLAIN, NEXT],
    steps: [
      { afterMs: 3000, kind: 'stop', client: 0, ms: 47_000 },
      later(1, acquire(0)),
      { afterMs: 99, kind: 'start', client: 1, application: 2 },
      { afterMs: 46_700, kind: 'foreign-lock', master: 0, key: 'a', ms: 100 },
      acquire(1),
      { afterMs: 300, kind: 'end-faults', master: 0 },
    ],
  }),
  'a server with a copy of the data is started as a master, while the former one still votes': schedule({
    applications: [PLAIN, PLAIN],
    steps: [
      { afterMs: 0, kind: 'succeed', master: 0, isPromoted: false, lagMs: 0, ms: 10_000 },
      { afterMs: 1, kind: 'reset', client: 1, master: 0 },
      later(4000, refuse(2)),
      acquire(0),
      later(400, acquire(1)),
    ],
  }),
  'an application notices a restart of all masters, and is never used again': schedule({
    applications: [PLAIN, BILLING],
    steps: [
      ...each((master) => ({ afterMs: 0, kind: 'restart', master, ms: 1, data: 'kept' })),
      { afterMs: 1000, kind: 'start', client: 1, application: 0 },
    ],
  }),
  'masters that lose nothing restart one after the other, and a leader loses its lock': schedule({
    steps: [
      { ...acquire(0), ttlMs: 9000, isRenewed: true },
      ...each((master) => ({ afterMs: 1000, kind: 'restart', master, ms: 1, data: 'kept' })),
      { afterMs: 9000, kind: 'end-faults', master: 0 },
    ],
  }),
  'a single master restarts without its data, and a leader learns of it with its next renewal': schedule({
    masters: 1,
    isStrict: true,
    steps: [
      { ...acquire(0), isRenewed: true },
      { ...acquire(1), afterMs: 10, isRenewed: true, timeoutMs: 30_000 },
      { afterMs: 500, kind: 'restart', master: 0, ms: 1, data: 'lost' },
      { afterMs: 4000, kind: 'end-faults', master: 0 },
    ],
  }),
  'a recovery takes the sessions of an application for locks': schedule({
    steps: [
      { afterMs: 0, kind: 'foreign-session', master: 1, key: 'session:17' },
      { afterMs: 0, kind: 'foreign-session', master: 2, key: 'session:17' },
      { afterMs: 0, kind: 'restart', master: 0, ms: 1, data: 'lost' },
      { afterMs: 500, kind: 'foreign-session', master: 0, key: 'session:17' },
    ],
  }),
  'the clocks of two masters are set after their restart, and a new process believes that the guard has passed':
    schedule({
      applications: [PLAIN, PLAIN],
      steps: [
        { afterMs: 0, kind: 'set-clock', client: 0, ms: -60_000 },
        refuse(2),
        acquire(0),
        ...cutAll(10, 1),
        { afterMs: 0, kind: 'restart', master: 0, ms: 1, data: 'lost' },
        { afterMs: 500, kind: 'restart', master: 1, ms: 1, data: 'lost' },
        { afterMs: 500, kind: 'set-master-clock', master: 0, ms: 60_000 },
        { afterMs: 0, kind: 'set-master-clock', master: 1, ms: 60_000 },
        { afterMs: 0, kind: 'crash', client: 1 },
        later(600, { ...acquire(1), timeoutMs: 5000 }),
        { afterMs: 5000, kind: 'end-faults', master: 0 },
      ],
    }),
};

function schedule(parts: Pick<Schedule, 'steps'> & Partial<Schedule>): Schedule {
  return { seed: 0, masters: 3, clients: 2, latencyMs: 0.2, ...parts };
}

function acquire(client: number): Step & { readonly kind: 'acquire' } {
  const request = { keys: ['a'], ttlMs: 30_000, timeoutMs: 0, isRenewed: false, isFenced: false, heldMs: null };
  return { afterMs: 0, kind: 'acquire', client, ...request };
}

/** A client acquires the lock, and leaves it on the masters for longer than the rest of the schedule takes. */
function keep(client: number): readonly Step[] {
  return [acquire(client), { afterMs: 100, kind: 'release-later', nth: 0, ms: 38_000 }];
}

/**
 * A lock is on the first and the last master. Some lose their data, and the holder is cut off before it can teach them. The
 * second client does so for its own list. Then it gets the list of the holder, and asks the first two masters for the lock.
 */
function taughtByOthers(losing: readonly number[], ...meanwhile: readonly Step[]): readonly Step[] {
  return [
    { afterMs: 55_000, kind: 'cut', client: 0, master: 1, ms: 3000 },
    later(1000, acquire(0)),
    { afterMs: 5500, kind: 'end-faults', master: 0 },
    ...losing.map((master): Step => ({ afterMs: 500, kind: 'restart', master, ms: 1, data: 'lost' })),
    ...cutAll(500, 0).map((cut) => ({ ...cut, ms: 25_000 })),
    ...meanwhile,
    { afterMs: 5000, kind: 'start', client: 1, application: 0 },
    { afterMs: 0, kind: 'cut', client: 1, master: 2, ms: 9000 },
    later(7000, acquire(1)),
  ];
}

/** Lets a master refuse the key for a moment, so that a lock is on the others alone. */
function refuse(master: number): Step {
  return { afterMs: 0, kind: 'foreign-lock', master, key: 'a', ms: 300 };
}

function cutAll(afterMs: number, client: number): readonly Step[] {
  return each((master) => ({ afterMs: master === 0 ? afterMs : 0, kind: 'cut', client, master, ms: 5000 }));
}

/** The same step for each of three masters. */
function each(stepFor: (master: number) => Step): readonly Step[] {
  return [0, 1, 2].map(stepFor);
}

function later(afterMs: number, step: Step): Step {
  return { ...step, afterMs };
}
