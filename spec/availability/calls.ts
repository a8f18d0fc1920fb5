/** The columns of the table: each kind of call, and what must hold for it whatever has happened to the masters. */

import { expect } from 'chai';
import { ExecutionError, isLockError, oncePer, ResourceLockedError, singleFlight, type Lease } from '../../lib';
import { PATIENT_MS, until } from '../support/until';
import { TTL_MS, type Client } from './Client';
import type { Site } from './Site';

/** What a check may tolerate at one moment of an event. */
export interface Cell {
  /** Whether the call may fail for lack of a quorum. */
  readonly mayFail: boolean;
  /** Whether the masters are changing faster than a client can know. */
  readonly isChanging: boolean;
  /** The client that adopts what the holder has handed over. */
  readonly adopter: Client;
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
    if (cell.mayFail && isOutage(error)) return 'unconfirmed';
    throw error;
  });
  if (cell.mayFail && kind === 'unconfirmed') await cell.next;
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
    async take({ lock }) {
      if (!(await lock.tryAcquireLock(null, key, TTL_MS))) return null;
      // This interface can neither check nor extend a lock, so only the refusal of a rival shows that it is held.
      return { confirm: async () => {}, release: () => lock.releaseLock(null, key).then(() => 'released') };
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
      const lease = await request(cell, () => cell.adopter.lock.adoptLease(handedOver));
      const rival = cell.adopter === site.caller ? site.holder : site.caller;
      await expectRefusal(cell, mutexOn(key), rival);
      await expectRelease(site, cell, heldBy(lease));
      await expectGrant(cell, mutexOn(key), rival);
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
} as const satisfies Readonly<Record<string, Call>>;

export type CallName = keyof typeof CALLS;
