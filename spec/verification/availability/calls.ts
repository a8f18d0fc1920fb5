/** The columns of the table: each kind of call, and what must hold for it whatever has happened to the masters. */

import { randomUUID } from 'node:crypto';
import { expect } from 'chai';
import { ExecutionError, isLockError, oncePer, ResourceLockedError, singleFlight, type Lease } from '../../../lib';
import { PATIENT_MS, until } from '../../support/until';
import { inBackground, promptly } from '../../support/waiting';
import { TTL_MS, type Client } from './Client';
import type { Site } from './Site';

/** What a check may tolerate at one moment of an event. */
export interface Cell {
  /** Whether the call may fail for lack of a quorum. */
  readonly mayFail: boolean;
  /** Whether that includes a release. */
  readonly releaseMayFail: boolean;
  /** Whether the masters are changing faster than a client can know. */
  readonly isChanging: boolean;
  /** Who adopts what the holder has handed over, who must then be refused, and who must get the key after its release. */
  readonly handOver: Readonly<Record<'adopter' | 'rival' | 'successor', Client>>;
  /** Resolves when the event has reached its next moment. */
  readonly next: Promise<void>;
}

/**
 * Prepares a key before the event, and returns the check. All checks of a moment start together, so that the first request of
 * each one meets the event before the library has reacted to it.
 */
export type Check = (site: Site, key: string) => Promise<(cell: Cell) => Promise<void>>;

/** The checks of one kind of call, by what they expect. */
export type Call = Readonly<Record<string, Check>>;

interface Held {
  /** Asserts that the lock is still held, as far as the API can show that. */
  confirm(): Promise<void>;
  /** Resolves to the `kind` of the outcome. */
  release(): Promise<string>;
}

/** Makes a single attempt, and resolves to null if the lock is busy. */
type Attempt = (client: Client) => Promise<Held | null>;

/** One lock of some kind. */
interface Lockable {
  readonly take: Attempt;
  /** An attempt that conflicts with `take`. By default, it is the same. */
  readonly rival?: Attempt;
}

/** The first attempt asks for a random permit, so with this many it nearly always needs a second round. */
const PERMITS = 12;

/** Whether a request may have failed for lack of a quorum. The drop-in class has one error for every failure. */
const isOutage = (error: unknown): boolean => isLockError(error, 'NO_QUORUM') || error instanceof ExecutionError;

/** Makes a request. If the cell allows it to fail and it does, it must succeed at the next moment of the event. */
async function request<T>(cell: Cell, send: () => Promise<T>): Promise<T> {
  try {
    return await send();
  } catch (error) {
    if (!cell.mayFail || !isOutage(error)) throw error;
    await cell.next;
    return send();
  }
}

async function expectGrant(cell: Cell, attempt: Attempt, client: Client): Promise<Held> {
  return (await request(cell, () => attempt(client))) ?? expect.fail('a free lock was reported as busy');
}

async function expectRefusal(cell: Cell, attempt: Attempt, client: Client): Promise<void> {
  if ((await request(cell, () => attempt(client))) !== null) expect.fail('a held lock was granted again');
}

/** A release that the cell allows to fail is not repeated, because the library must finish it in the background. */
async function expectRelease(site: Site, cell: Cell, held: Held): Promise<void> {
  const kind = await held.release().catch((error: unknown) => {
    if (cell.releaseMayFail && isOutage(error)) return 'unconfirmed';
    throw error;
  });
  if (cell.releaseMayFail && kind === 'unconfirmed') await cell.next;
  else expect(kind, 'the outcome of the release').to.equal('released');
  await site.waitForServers();
}

/** The checks that all kinds of lock share. */
function checksOf(create: (key: string, site: Site) => Lockable | Promise<Lockable>): Call {
  const prepare = async (site: Site, key: string): Promise<Required<Lockable> & { readonly held: Held }> => {
    const { take, rival = take } = await create(key, site);
    return { take, rival, held: (await take(site.holder)) ?? expect.fail('the lock was busy before the event') };
  };
  const grantsTo =
    (first: 'holder' | 'caller', second: 'holder' | 'caller'): Check =>
    async (site, key) => {
      const { take, rival, held } = await prepare(site, key);
      await held.release();
      return async (cell) => {
        const granted = await expectGrant(cell, take, site[first]);
        await expectRefusal(cell, rival, site[second]);
        await expectRelease(site, cell, granted);
      };
    };
  return {
    'a free key is granted to its previous holder': grantsTo('holder', 'caller'),
    'a free key is granted to another client': grantsTo('caller', 'holder'),
    'a held lock stays held': async (site, key) => {
      const { rival, held } = await prepare(site, key);
      return async (cell) => {
        await Promise.all([request(cell, () => held.confirm()), expectRefusal(cell, rival, site.caller)]);
        await expectRelease(site, cell, held);
      };
    },
    'a released key is free': async (site, key) => {
      const { rival, held } = await prepare(site, key);
      return async (cell) => {
        await expectRelease(site, cell, held);
        await expectGrant(cell, rival, site.caller);
      };
    },
  };
}

function heldBy(lease: Lease): Held {
  return {
    async confirm() {
      expect(lease.isValid(), 'the lease is valid').to.equal(true);
      await lease.extend(TTL_MS);
    },
    release: async () => (await lease.release()).kind,
  };
}

function attemptOn(lockerOf: (lock: Client['lock']) => { tryAcquire(): Promise<Lease | null> }): Attempt {
  return async ({ lock }) => {
    const lease = await lockerOf(lock).tryAcquire();
    return lease && heldBy(lease);
  };
}

const mutexOn = (keys: string | string[]): Attempt => attemptOn((lock) => lock.mutex(keys));
const readerOn = (key: string): Attempt => attemptOn((lock) => lock.readWriteLock(key).read);
const writerOn = (key: string): Attempt => attemptOn((lock) => lock.readWriteLock(key).write);

async function nearlyFullSemaphore(key: string, site: Site): Promise<Lockable> {
  for (let taken = 1; taken < PERMITS; taken++) await site.holder.lock.semaphore(key, PERMITS).acquire();
  return { take: attemptOn((lock) => lock.semaphore(key, PERMITS)) };
}

function fencedMutex(key: string): Lockable {
  let previousToken = 0;
  return {
    async take({ lock }) {
      const lease = await lock.mutex(key, { fencing: true }).tryAcquire();
      if (lease === null) return null;
      expect(lease.fencingToken, 'the fencing token').to.be.above(previousToken);
      previousToken = lease.fencingToken;
      return heldBy(lease);
    },
  };
}

function pipServicesLock(key: string): Lockable {
  return {
    async take({ lock, errors }) {
      const traceId = randomUUID();
      if (!(await lock.tryAcquireLock(traceId, key, TTL_MS))) return null;
      const release = async (): Promise<string> => {
        await lock.releaseLock(traceId, key);
        return errors.some((error) => error.trace_id === traceId) ? 'unconfirmed' : 'released';
      };
      // This interface can neither check nor extend a lock, so only the refusal of a rival shows that it is held.
      return { confirm: async () => {}, release };
    },
  };
}

function dropInLock(key: string): Lockable {
  return {
    async take({ redlock }) {
      try {
        let lock = await redlock.acquire([key], TTL_MS);
        return {
          confirm: async () => void (lock = await lock.extend(TTL_MS)),
          release: () => lock.release().then(() => 'released'),
        };
      } catch (error) {
        const stats = error instanceof ExecutionError ? await error.attempts.at(-1) : undefined;
        if ([...(stats?.votesAgainst.values() ?? [])].some((vote) => vote instanceof ResourceLockedError)) return null;
        throw error;
      }
    },
  };
}

const HAND_OVER: Call = {
  'the lock is adopted, and is free after its release': async (site, key) => {
    // The acquire returns before the last master has replied, and the hand-over follows at once.
    const handedOver = (await site.holder.lock.mutex(key).acquire()).handOver();
    return async (cell) => {
      const { adopter, rival, successor } = cell.handOver;
      const lease = await request(cell, () => adopter.lock.adoptLease(handedOver));
      await expectRefusal(cell, mutexOn(key), rival);
      await expectRelease(site, cell, heldBy(lease));
      await expectGrant(cell, mutexOn(key), successor);
    };
  },
};

const runJob = ({ lock }: Client, key: string): Promise<string | null> => oncePer(lock.mutex(key), TTL_MS, () => 'ran');

const ONCE_PER: Call = {
  'a due job runs once': async (site, key) => async (cell) => {
    const results = await Promise.all(
      [site.holder, site.caller].map((client) => request(cell, () => runJob(client, key))),
    );
    expect(results).to.have.members(['ran', null]);
  },
  'a job that has run is not repeated': async (site, key) => {
    expect(await runJob(site.holder, key)).to.equal('ran');
    return async (cell) => void expect(await request(cell, () => runJob(site.caller, key))).to.equal(null);
  },
};

const SINGLE_FLIGHT: Call = {
  'a missing value is computed once': async (site, key) => async (cell) => {
    let computations = 0;
    const flight = { get: () => (computations === 0 ? null : computations), compute: () => (computations += 1) };
    const read = ({ lock }: Client): Promise<number> => request(cell, () => singleFlight(lock)(key, flight));
    expect(await Promise.all([read(site.holder), read(site.caller)])).to.deep.equal([1, 1]);
  },
};

/** Starts a call that waits without a limit, and returns the rest of the check. */
async function startWaiting(
  site: Site,
  key: string,
  client: Client,
  held: Held,
): Promise<(cell: Cell) => Promise<void>> {
  let isGranted = false;
  const waiting = inBackground(
    client.lock
      .mutex(key)
      .acquire({ timeout: Infinity })
      .then(() => (isGranted = true)),
  );
  await site.waitForServers();
  return async (cell) => {
    expect(isGranted, 'the waiter has the key before its release').to.equal(false);
    await expectRelease(site, cell, held);
    if (cell.mayFail) await cell.next;
    await promptly(waiting, 'the waiter gets the released key');
    await expectRefusal(cell, mutexOn(key), site.holder);
  };
}

const hold = async ({ holder }: Site, key: string): Promise<Held> => heldBy(await holder.lock.mutex(key).acquire());

const WAITER: Call = {
  'it has waited since before the event': async (site, key) =>
    startWaiting(site, key, site.waiter, await hold(site, key)),
  'it begins to wait now': async (site, key) => {
    const held = await hold(site, key);
    return async (cell) => (await startWaiting(site, key, site.caller, held))(cell);
  },
};

const RENEWED_LEASE: Call = {
  'a renewal that is due now succeeds, at the latest when the outage ends': async (site, key) => {
    const lease = await site.holder.lock.mutex(key).acquire({ autoRenew: true });
    const remaining = lease.remaining.bind(lease);
    // Only a renewal can raise the remaining time above this again.
    await lease.extend(TTL_MS / 2);
    return async (cell) => {
      const relax = site.holder.hurryRenewals(lease);
      if (cell.mayFail) await cell.next;
      await until(() => remaining() > TTL_MS / 2 || lease.signal.aborted, 'the lease is renewed').finally(relax);
      lease.signal.throwIfAborted();
      await expectRefusal(cell, mutexOn(key), site.caller);
      await expectRelease(site, cell, heldBy(lease));
    };
  },
};

/** A single attempt takes one or two round trips, and a few more if it has to queue behind the other checks of its moment. */
const PROMPT_ROUND_TRIPS = 100;

/**
 * The event does not go on before this check has ended. It counts round trips instead of time, because a busy machine delays
 * them as much as the attempt. While the masters are changing, the attempt may also wait for a reconnection or a timeout.
 */
function endsPromptly(attempt: (lock: Client['lock'], key: string) => Promise<unknown>): Check {
  return async (site, key) => async (cell) => {
    let hasEnded = false;
    const ending = inBackground(attempt(site.caller.lock, key).finally(() => (hasEnded = true)));
    for (let roundTrips = 0; !hasEnded && !cell.isChanging; roundTrips++) {
      expect(roundTrips, 'the round trips that have overtaken the attempt').to.be.below(PROMPT_ROUND_TRIPS);
      await site.waitForServers();
    }
    try {
      expect(await promptly(ending, 'the attempt ends'), 'the result for a free key').to.not.be.oneOf([null, false]);
    } catch (error) {
      if (!cell.mayFail || !isOutage(error)) throw error;
    }
  };
}

const SINGLE_ATTEMPT: Call = {
  tryAcquire: endsPromptly((lock, key) => lock.mutex(key).tryAcquire()),
  tryAcquireLock: endsPromptly((lock, key) => lock.tryAcquireLock(null, key, TTL_MS)),
  'timeout: 0': endsPromptly((lock, key) => lock.mutex(key).acquire({ timeout: 0 })),
};

const IS_READY: Call = {
  'it predicts whether a free key is granted': async (site, key) => async (cell) => {
    const { caller } = site;
    const wasReady = caller.lock.isReady();
    let attempts = 0;
    await expectGrant(cell, (client) => ((attempts += 1), mutexOn(key)(client)), caller);
    if (cell.isChanging) await until(() => caller.lock.isReady(), 'isReady() is true after a grant', PATIENT_MS);
    else expect(wasReady, 'isReady()').to.equal(attempts === 1);
  },
};

export const CALLS = {
  'a mutex': checksOf((key) => ({ take: mutexOn(key) })),
  'a mutex on several keys': checksOf((key) => ({
    take: mutexOn([`${key}/a`, `${key}/b`]),
    rival: mutexOn(`${key}/b`),
  })),
  'a nearly full semaphore': checksOf(nearlyFullSemaphore),
  'a reader': checksOf((key) => ({ take: readerOn(key), rival: writerOn(key) })),
  'a writer': checksOf((key) => ({ take: writerOn(key), rival: readerOn(key) })),
  'a mutex with fencing': checksOf(fencedMutex),
  'a hand-over': HAND_OVER,
  oncePer: ONCE_PER,
  singleFlight: SINGLE_FLIGHT,
  'the Pip.Services interface': checksOf(pipServicesLock),
  'the drop-in class': checksOf(dropInLock),
  'isReady()': IS_READY,
  'a waiter gets the released key': WAITER,
  'a renewed lease survives': RENEWED_LEASE,
  'a single attempt ends promptly': SINGLE_ATTEMPT,
} as const satisfies Readonly<Record<string, Call>>;

export type CallName = keyof typeof CALLS;
