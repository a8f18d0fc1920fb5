import { setTimeout as sleep } from 'node:timers/promises';
import type { Master } from '../spec/support/Master';
import { facade, openLock } from './contenders';
import { grow } from './contention';
import { endpointsOf } from './Endpoint';
import { handOversMs } from './handOver';
import { byLease } from './leases';
import { inFlight, median, sequential, type Contender, type Measured, type Row } from './measure';
import { holdRefused, refusedLibrary } from './refused';
import { acquireMany, releaseMany, spent } from './renewals';
import { msPerSection, runSections } from './sections';
import { sharingRows } from './sharing';
import type { WorkerProcess } from './WorkerProcess';

const LANES = 64;
const LEASES = { ttlMs: 3000, forMs: 2500 };
const IDLE = { waiters: 2000, ttlMs: 60_000, settlingMs: 6000, forMs: 5000 };
/** Until then, the library has noticed a lost master. */
const NOTICING_MS = 1500;

/** @param crew grows as needed, and is stopped by the caller */
export function rowsOf(rounds: number, windowMs: number, crew: WorkerProcess[]): readonly Row[] {
  return [
    ...pairRows(rounds),
    ...lostRows(rounds),
    ...leaseRows(rounds),
    ...sharingRows(rounds),
    ...crowdRows(rounds, windowMs, crew),
  ];
}

const measured = (contender: Contender, measure: (contender: Contender) => Promise<number>): Measured => ({
  measure: () => measure(contender),
  close: () => contender.close(),
});

const oneByOne = (contender: Contender): Promise<number> => sequential(contender, 100);
const many = async (contender: Contender): Promise<number> => 1e6 / (await inFlight(contender, 1000, LANES));

function pairRows(rounds: number): readonly Row[] {
  const sizes = [3, 1, 5, 7].flatMap((masters): readonly Row[] => [
    {
      title: `${masters} master(s): a pair, one after the other, µs`,
      masters,
      rounds,
      open: async (set, version) => measured(await facade(set, version), oneByOne),
    },
    {
      title: `${masters} master(s): a pair, ${LANES} in flight, µs`,
      masters,
      rounds,
      open: async (set, version) => measured(await facade(set, version), many),
    },
  ]);
  return [
    ...sizes,
    {
      title: 'a refused attempt, µs',
      masters: 3,
      rounds,
      open: async (set, version) => {
        const holder = await holdRefused(set, version);
        const refused = measured(await refusedLibrary(set, version), oneByOne);
        return { measure: () => refused.measure(), close: () => Promise.all([refused.close(), holder.close('bench')]) };
      },
    },
  ];
}

/** Pairs while one of three masters is lost. */
function lostRows(rounds: number): readonly Row[] {
  const ways = { hung: (master: Master) => master.pause(), dead: (master: Master) => master.kill() };
  return Object.entries(ways).map(([how, lose]) => ({
    title: `a pair while one master is ${how}, µs`,
    masters: 3,
    rounds,
    open: async (set, version) => {
      const contender = await facade(set, version);
      for (const master of set.slice(0, 1)) await lose(master);
      await contender.pair('bench:lost');
      await sleep(NOTICING_MS);
      return measured(contender, oneByOne);
    },
  }));
}

function leaseRows(rounds: number): readonly Row[] {
  const pairs = [{}, { fencing: true }].map((options) => ({
    title: `a lease${'fencing' in options ? ' with a fencing token' : ''}, acquired and released, µs`,
    masters: 3,
    rounds,
    open: async (set: readonly Master[], version: string) =>
      measured(await byLease(set, 'lease', options, version), oneByOne),
  }));
  const renewed = [1000, 10_000].map((leases) => ({
    title: `${leases} leases, renewed for ${LEASES.forMs / 1000} s, ms of CPU`,
    masters: 3,
    rounds: Math.ceil(rounds / 10),
    warmUp: 1,
    open: async (set: readonly Master[], version: string) => {
      const lock = await openLock(set, version);
      const measure = async (): Promise<number> => {
        const held = await acquireMany(lock, leases, LEASES.ttlMs);
        const { cpuUs } = await spent(LEASES.forMs);
        await releaseMany(held);
        return cpuUs / 1000;
      };
      return { measure, close: () => lock.close('bench') };
    },
  }));
  return [...pairs, ...renewed, idleRow(Math.ceil(rounds / 10))];
}

function idleRow(rounds: number): Row {
  return {
    title: `${IDLE.waiters} callers that wait for held keys for ${IDLE.forMs / 1000} s, ms of CPU`,
    masters: 3,
    rounds,
    warmUp: 0,
    open: async (set, version) => {
      const [holder, waiter] = [await openLock(set, version), await openLock(set, version)];
      const keys = Array.from({ length: IDLE.waiters }, (_, index) => `bench:idle:${index}`);
      // Both versions run in this process. So the callers of one wait only while it is measured.
      const measure = async (): Promise<number> => {
        await Promise.all(keys.map((key) => holder.acquireLock('bench', key, IDLE.ttlMs, IDLE.ttlMs)));
        const ending = new AbortController();
        const waits = keys.map((key) =>
          waiter.acquireLock('bench', key, IDLE.ttlMs, IDLE.ttlMs, ending.signal).catch(() => {}),
        );
        await sleep(IDLE.settlingMs);
        const { cpuUs } = await spent(IDLE.forMs);
        ending.abort();
        await Promise.all(waits);
        await Promise.all(keys.map((key) => holder.releaseLock('bench', key)));
        return cpuUs / 1000;
      };
      return { measure, close: () => Promise.all([holder.close('bench'), waiter.close('bench')]) };
    },
  };
}

/** Several callers that want one key. */
function crowdRows(rounds: number, windowMs: number, crew: WorkerProcess[]): readonly Row[] {
  const crowds = [
    ...[2, 8, 32, 64].map((clients) => ({
      title: `${clients} clients of one process`,
      processes: 1,
      clients,
      waiters: 1,
    })),
    ...[2, 8, 32].map((processes) => ({ title: `${processes} processes`, processes, clients: 1, waiters: 1 })),
    ...[50, 1000].map((waiters) => ({
      title: `${waiters} callers of one instance`,
      processes: 1,
      clients: 1,
      waiters,
    })),
  ];
  const side = 'this library';
  const sections = crowds.map(({ title, processes, clients, waiters }) => ({
    title: `${title} that want one key, µs per section`,
    masters: 3,
    rounds: Math.ceil(rounds / 5),
    // Each worker warms its clients up.
    warmUp: 0,
    open: (set: readonly Master[], version: string) => {
      grow(crew, processes);
      const crowd = { crew: crew.slice(0, processes), side, clients, masters: endpointsOf(set), version } as const;
      const measure = async (): Promise<number> => {
        const [contended] = await runSections({ ...crowd, waiters, windowMs });
        return msPerSection(contended, windowMs) * 1000;
      };
      return Promise.resolve({ measure, close: () => Promise.resolve() });
    },
  }));
  return [...sections, handOverRow(Math.ceil(rounds / 10), crew)];
}

function handOverRow(rounds: number, crew: WorkerProcess[]): Row {
  return {
    title: 'from a release to the next hold, in another process, µs',
    masters: 3,
    rounds,
    warmUp: 0,
    open: (set, version) => {
      grow(crew, 2);
      const pair = [crew[0], crew[1]] as [WorkerProcess, WorkerProcess];
      const open = { side: 'this library', clients: 1, masters: endpointsOf(set), version } as const;
      const measure = async (): Promise<number> => median(await handOversMs(pair, open)) * 1000;
      return Promise.resolve({ measure, close: () => Promise.resolve() });
    },
  };
}
