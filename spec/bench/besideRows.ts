/** The scenarios of `--beside`. They may use only API that the other version has too. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Master } from '../support/Master';
import { facade, openLock, withLock } from './contenders';
import { endpointsOf } from './Endpoint';
import { Fleet } from './Fleet';
import { handOversMs } from './handOver';
import { byLease } from './leases';
import { FEW_LANES, inFlight, LANES, median, sequential, type Contender, type Measured, type Row } from './measure';
import { holdBusyKey, refusedLibrary } from './refused';
import { acquireMany, cpuMsDuring, releaseMany } from './renewals';
import { runContest } from './sections';
import { ServiceProcess } from './ServiceProcess';
import { sharingRows } from './sharing';
import { grow, type WorkerProcess } from './WorkerProcess';

const LEASES = { ttlMs: 3000, durationMs: 2500 };
const IDLE = { waiters: 2000, ttlMs: 60_000, settlingMs: 6000, durationMs: 5000 };
/** The time allowed for the library to detect an unavailable master. */
const DETECTION_MS = 1500;

/** @param workers grows as needed; the caller must stop them */
export function rowsOf(rounds: number, windowMs: number, workers: WorkerProcess[]): readonly Row[] {
  return [
    ...serviceRows(rounds),
    ...pairRows(rounds),
    ...fleetRows(rounds),
    ...outageRows(rounds),
    ...leaseRows(rounds),
    ...sharingRows(rounds),
    ...contentionRows(rounds, windowMs, workers),
  ];
}

const measured = (contender: Contender, measure: (contender: Contender) => Promise<number>): Measured => ({
  measure: () => measure(contender),
  close: () => contender.close(),
});

const oneAtATime = (contender: Contender): Promise<number> => sequential(contender, 100);
const many = async (contender: Contender): Promise<number> => 1e6 / (await inFlight(contender, 1000, LANES));

function serviceRows(rounds: number): readonly Row[] {
  return [1, 3].flatMap((masters) =>
    [LANES, FEW_LANES].map((lanes): Row => ({
      title: `${masters} master(s): an HTTP request, ${lanes} in flight, µs`,
      masters,
      // Each of these rounds starts a service for both versions.
      rounds: Math.ceil(rounds / 10),
      warmUp: 1,
      open: async (set, version) => {
        const service = await ServiceProcess.start({ name: 'this library', masters: set, version });
        return { measure: async () => 1e6 / (await service.rate(100 * lanes, lanes)), close: () => service.close() };
      },
    })),
  );
}

function pairRows(rounds: number): readonly Row[] {
  const sizes = [3, 1, 5, 7].flatMap((masters): readonly Row[] => [
    {
      title: `${masters} master(s): a pair, one at a time, µs`,
      masters,
      rounds,
      open: async (set, version) => measured(await facade(set, version), oneAtATime),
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
      title: 'a refused attempt on a busy lock, µs',
      masters: 3,
      rounds,
      open: async (set, version) => {
        const holder = await holdBusyKey(set, version);
        const refused = measured(await refusedLibrary(set, version), oneAtATime);
        return { measure: () => refused.measure(), close: () => Promise.all([refused.close(), holder.close('bench')]) };
      },
    },
  ];
}

function fleetRows(rounds: number): readonly Row[] {
  return [1, 3].map((masters) => ({
    title: `${masters} master(s): a pair in a fleet, µs of master CPU`,
    masters,
    rounds: Math.ceil(rounds / 6),
    warmUp: 1,
    open: async (set, version) => {
      const fleet = await Fleet.open('this library', set, version);
      return { measure: () => fleet.microsPerLock(), close: () => fleet.close() };
    },
  }));
}

/** Acquire and release while one of three masters is unavailable. */
function outageRows(rounds: number): readonly Row[] {
  const faults = { hung: (master: Master) => master.pause(), dead: (master: Master) => master.kill() };
  return Object.entries(faults).map(([faultName, injectFault]) => ({
    title: `a pair while one master is ${faultName}, µs`,
    masters: 3,
    rounds,
    open: async (set, version) => {
      const contender = await facade(set, version);
      for (const master of set.slice(0, 1)) await injectFault(master);
      await contender.pair('bench:lost');
      await sleep(DETECTION_MS);
      return measured(contender, oneAtATime);
    },
  }));
}

function leaseRows(rounds: number): readonly Row[] {
  const pairs = [{}, { fencing: true }].map((options) => ({
    title: `a lease${'fencing' in options ? ' with a fencing token' : ''}, acquired and released, µs`,
    masters: 3,
    rounds,
    open: async (set: readonly Master[], version: string) => measured(await byLease(set, options, version), oneAtATime),
  }));
  const callback: Row = {
    title: 'withLock around a check of its signal, µs',
    masters: 3,
    rounds,
    open: async (set, version) => measured(await withLock(set, version), oneAtATime),
  };
  const renewed = [1000, 10_000].map((leases) => ({
    title: `${leases} leases, renewed for ${LEASES.durationMs / 1000} s, ms of CPU`,
    masters: 3,
    rounds: Math.ceil(rounds / 10),
    warmUp: 1,
    open: async (set: readonly Master[], version: string) => {
      const lock = await openLock(set, version);
      const measure = async (): Promise<number> => {
        const held = await acquireMany(lock, leases, LEASES.ttlMs);
        const cpuMs = await cpuMsDuring(LEASES.durationMs);
        await releaseMany(held);
        return cpuMs;
      };
      return { measure, close: () => lock.close('bench') };
    },
  }));
  return [...pairs, callback, ...renewed, idleRow(Math.ceil(rounds / 10))];
}

function idleRow(rounds: number): Row {
  return {
    title: `${IDLE.waiters} callers waiting for held keys for ${IDLE.durationMs / 1000} s, ms of CPU`,
    masters: 3,
    rounds,
    warmUp: 0,
    open: async (set, version) => {
      const [holder, waiter] = [await openLock(set, version), await openLock(set, version)];
      const keys = Array.from({ length: IDLE.waiters }, (_, index) => `bench:idle:${index}`);
      // Both versions run in this process, so a version's callers may wait only while that version is measured.
      const measure = async (): Promise<number> => {
        await Promise.all(keys.map((key) => holder.acquireLock('bench', key, IDLE.ttlMs, IDLE.ttlMs)));
        const abortWaits = new AbortController();
        const waits = keys.map((key) =>
          waiter.acquireLock('bench', key, IDLE.ttlMs, IDLE.ttlMs, abortWaits.signal).catch(() => {}),
        );
        await sleep(IDLE.settlingMs);
        const cpuMs = await cpuMsDuring(IDLE.durationMs);
        abortWaits.abort();
        await Promise.all(waits);
        await Promise.all(keys.map((key) => holder.releaseLock('bench', key)));
        return cpuMs;
      };
      return { measure, close: () => Promise.all([holder.close('bench'), waiter.close('bench')]) };
    },
  };
}

/** Several callers that compete for one key. */
function contentionRows(rounds: number, windowMs: number, workers: WorkerProcess[]): readonly Row[] {
  const scenarios = [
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
  const sections = scenarios.map(({ title, processes, clients, waiters }) => ({
    title: `${title} competing for one key, µs per section`,
    masters: 3,
    rounds: Math.ceil(rounds / 5),
    // The workers warm up their own clients.
    warmUp: 0,
    open: (set: readonly Master[], version: string) => {
      grow(workers, processes);
      const workload = {
        workers: workers.slice(0, processes),
        side,
        clients,
        masters: endpointsOf(set),
        version,
      } as const;
      const measure = async (): Promise<number> =>
        (await runContest({ ...workload, waiters, windowMs })).msPerSection * 1000;
      return Promise.resolve({ measure, close: () => Promise.resolve() });
    },
  }));
  return [...sections, handOverRow(Math.ceil(rounds / 10), workers)];
}

function handOverRow(rounds: number, workers: WorkerProcess[]): Row {
  return {
    title: 'hand-over: from a release until another process has the lock, µs',
    masters: 3,
    rounds,
    warmUp: 0,
    open: (set, version) => {
      grow(workers, 2);
      const pair = [workers[0], workers[1]] as [WorkerProcess, WorkerProcess];
      const open = { side: 'this library', clients: 1, masters: endpointsOf(set), version } as const;
      const measure = async (): Promise<number> => median(await handOversMs(pair, open)) * 1000;
      return Promise.resolve({ measure, close: () => Promise.resolve() });
    },
  };
}
