import { PLAIN, type Application } from './Application';
import type { Schedule, Step } from './Schedule';

const ALIASED: Application = { ...PLAIN, alias: 'n' };
const BILLING: Application = { ...PLAIN, keyPrefix: 'billing:' };
/** The membership after the last of three masters has been replaced. */
const NEXT: Application = { ...PLAIN, masters: [0, 1, 5] };

/** Another service. Its five masters include two of the main three, under their other aliases. */
const WIDE: Application = { ...BILLING, alias: 'n', masters: [0, 1, 5, 6, 7] };

/**
 * Hand-written schedules for applications that share masters. Each is named after a scenario in which a flawed protocol
 * would grant a lock twice, lose it, or wait needlessly.
 */
export const SHARED_MASTERS: Readonly<Record<string, Schedule>> = {
  'an application with another prefix notices a data loss first, and then one with other aliases starts': schedule({
    applications: [PLAIN, BILLING, ALIASED],
    steps: [
      contend(2),
      acquire(0),
      { afterMs: 400, kind: 'flush', master: 0 },
      later(10, acquire(1)),
      { afterMs: 3000, kind: 'start', client: 1, application: 2 },
      later(600, acquire(1)),
    ],
  }),
  'a process stalls until its membership expires, and then tries a lock that the next membership holds': schedule({
    applications: [PLAIN, NEXT],
    steps: [
      { afterMs: 1000, kind: 'stall', client: 0, ms: 100_000 },
      { afterMs: 0, kind: 'start', client: 1, application: 1 },
      { afterMs: 5000, kind: 'cut', client: 1, master: 1, ms: 110_000 },
      later(90_000, acquire(1)),
      later(1000, acquire(0)),
      { afterMs: 10_000, kind: 'end-faults', master: 0 },
    ],
  }),
  'all masters restart from snapshots, and then an application with other aliases starts': schedule({
    applications: [PLAIN, PLAIN, ALIASED],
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
  'another membership notices a data loss first, and then an application with other aliases tries a held lock':
    schedule({
      applications: [PLAIN, PLAIN, { ...BILLING, masters: [0, 5, 6] }, ALIASED],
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
  'masters that have served another prefix are added one at a time': schedule({
    applications: [PLAIN, PLAIN, { ...BILLING, masters: [0, 1, 2, 5] }, { ...BILLING, masters: [0, 1, 2, 5, 6] }],
    steps: [
      contend(2),
      ...retain(0),
      { afterMs: 300, kind: 'start', client: 1, application: 2 },
      { afterMs: 3000, kind: 'add-master', master: 0, intervalMs: 0 },
      { afterMs: 3000, kind: 'start', client: 1, application: 3 },
      { afterMs: 3000, kind: 'add-master', master: 0, intervalMs: 0 },
      later(3000, acquire(0)),
    ],
  }),
  'masters that hold a retained lock are removed one at a time': schedule({
    masters: 5,
    applications: [PLAIN, PLAIN],
    steps: [
      contend(0),
      contend(1),
      ...retain(0),
      { afterMs: 600, kind: 'remove-master', master: 4, intervalMs: 0 },
      { afterMs: 3000, kind: 'remove-master', master: 3, intervalMs: 0 },
      later(3000, acquire(0)),
    ],
  }),
  'two masters are replaced and two are added within 2 s, before the intermediate memberships are admitted': schedule({
    applications: [PLAIN, PLAIN],
    steps: [
      contend(0),
      ...retain(0),
      { afterMs: 500, kind: 'replace-master', master: 0, intervalMs: 0 },
      { afterMs: 500, kind: 'replace-master', master: 0, intervalMs: 0 },
      { afterMs: 500, kind: 'add-master', master: 0, intervalMs: 0 },
      { afterMs: 500, kind: 'add-master', master: 0, intervalMs: 0 },
      later(10, acquire(0)),
    ],
  }),
  'a process with a prefix-scoped ACL user keeps running while others recover the masters for the whole membership':
    schedule({
      applications: [PLAIN, { ...BILLING, hasRestrictedUser: true }],
      steps: [
        ...retain(0),
        { afterMs: 10, kind: 'start', client: 0, application: 1 },
        { afterMs: 10, kind: 'start', client: 1, application: 1 },
        { afterMs: 600, kind: 'restart', master: 0, ms: 1, data: 'lost' },
        { afterMs: 3000, kind: 'flush', master: 1 },
        { afterMs: 3000, kind: 'start', client: 1, application: 0 },
        { afterMs: 15_000, kind: 'end-faults', master: 0 },
      ],
    }),
  'a master restarts empty, another service bootstraps it, and then the next membership starts': schedule({
    applications: [PLAIN, PLAIN, { ...BILLING, masters: [0, 5, 6] }, NEXT],
    steps: [
      contend(1),
      ...retain(0),
      { afterMs: 400, kind: 'restart', master: 0, ms: 1, data: 'lost' },
      { afterMs: 10, kind: 'start', client: 1, application: 2 },
      { afterMs: 100, kind: 'start', client: 1, application: 3 },
      later(300, acquire(1)),
    ],
  }),
  'another service recovers a master, and appears to overlap while one of our masters is unreachable': schedule({
    applications: [PLAIN, WIDE],
    steps: recoveredByOthers([0]),
  }),
  'another service recovers a master, and overlaps only through a third membership': schedule({
    applications: [PLAIN, { ...BILLING, masters: [0, 5, 6] }, { ...BILLING, masters: [1, 2, 5, 6] }],
    steps: recoveredByOthers([0], { afterMs: 4000, kind: 'start', client: 1, application: 2 }),
  }),
  'an overlapping membership recovers a master without reaching the one that knows our membership': schedule({
    applications: [PLAIN, { ...BILLING, masters: [0, 1, 5, 6] }],
    steps: recoveredByOthers([0], { afterMs: 0, kind: 'cut', client: 1, master: 1, ms: 5000 }),
  }),
  'another service recovers two masters, and a new process that reaches only those could bootstrap them': schedule({
    applications: [PLAIN, WIDE],
    steps: recoveredByOthers([0, 1]),
  }),
  'a process with the previous membership stalls for longer than the guard, while its acquire is pending': schedule({
    applications: [PLAIN, PLAIN, NEXT],
    steps: [
      { afterMs: 3000, kind: 'stall', client: 0, ms: 47_000 },
      later(1, acquire(0)),
      { afterMs: 99, kind: 'start', client: 1, application: 2 },
      { afterMs: 46_700, kind: 'foreign-lock', master: 0, key: 'a', ms: 100 },
      acquire(1),
      { afterMs: 300, kind: 'end-faults', master: 0 },
    ],
  }),
  'a server is started as a master from a copy of the data, while the old master still votes': schedule({
    applications: [PLAIN, PLAIN],
    steps: [
      { afterMs: 0, kind: 'replace-server', master: 0, isPromoted: false, lagMs: 0, ms: 10_000 },
      { afterMs: 1, kind: 'reset', client: 1, master: 0 },
      later(4000, contend(2)),
      acquire(0),
      later(400, acquire(1)),
    ],
  }),
  'an application notices a restart of all masters, and never runs again': schedule({
    applications: [PLAIN, BILLING],
    steps: [
      ...each((master) => ({ afterMs: 0, kind: 'restart', master, ms: 1, data: 'kept' })),
      { afterMs: 1000, kind: 'start', client: 1, application: 0 },
    ],
  }),
  'the masters restart one after another without losing data, while a leader renews its lock': schedule({
    steps: [
      { ...acquire(0), ttlMs: 9000, isRenewed: true },
      ...each((master) => ({ afterMs: 1000, kind: 'restart', master, ms: 1, data: 'kept' })),
      { afterMs: 9000, kind: 'end-faults', master: 0 },
    ],
  }),
  'a single master restarts empty, while a leader renews its lock and another client waits': schedule({
    masters: 1,
    doHoldersReturn: true,
    steps: [
      { ...acquire(0), isRenewed: true },
      { ...acquire(1), afterMs: 10, isRenewed: true, timeoutMs: 30_000 },
      { afterMs: 500, kind: 'restart', master: 0, ms: 1, data: 'lost' },
      { afterMs: 4000, kind: 'end-faults', master: 0 },
    ],
  }),
  'a master recovers while its peers store web sessions that resemble locks': schedule({
    steps: [
      { afterMs: 0, kind: 'foreign-session', master: 1, key: 'session:17' },
      { afterMs: 0, kind: 'foreign-session', master: 2, key: 'session:17' },
      { afterMs: 0, kind: 'restart', master: 0, ms: 1, data: 'lost' },
      { afterMs: 500, kind: 'foreign-session', master: 0, key: 'session:17' },
    ],
  }),
  'the clocks of two restarted masters jump forward, so that the guard seems to have passed': schedule({
    applications: [PLAIN, PLAIN],
    steps: [
      { afterMs: 0, kind: 'set-clock', client: 0, ms: -60_000 },
      contend(2),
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

/** A client acquires the lock, and releases it with a `keepFor` that outlasts the schedule. */
function retain(client: number): readonly Step[] {
  return [acquire(client), { afterMs: 100, kind: 'retain', nth: 0, ms: 38_000 }];
}

/**
 * A lock is on the first and the last master. Some masters lose their data, and the holder is cut off before it can
 * recover them. The second client recovers them for its own membership. It then restarts with the holder's membership,
 * and tries to acquire the lock from the first two masters.
 */
function recoveredByOthers(losing: readonly number[], ...meanwhile: readonly Step[]): readonly Step[] {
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

/** Makes the key briefly contended on one master, so that the next lock lands only on the others. */
function contend(master: number): Step {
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
