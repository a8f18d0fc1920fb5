import crypto from 'node:crypto';
import fs from 'node:fs';
import workerThreads from 'node:worker_threads';
import { secretOf } from '../server/secretOf';
import type { Environment, ScheduledEvent } from './Environment';
import type { Machine } from './Machine';

/** Replaces Node's clocks, timers and random numbers with those of the running simulation. */
export function replaceGlobals(): void {
  const replace = (name: string, value: unknown): void => {
    Object.defineProperty(globalThis, name, { value, configurable: true, writable: true });
  };
  replace('performance', PERFORMANCE);
  Object.assign(crypto, CRYPTO);
  Object.assign(workerThreads, { MessageChannel: SimulatedChannel });
  Object.assign(process.hrtime, { bigint: () => BigInt(Math.floor(1_000_000 * runningMachine().uptimeMs)) });
  Object.assign(fs, { readFileSync, readlinkSync: () => 'time:[1]' });
  replace('setTimeout', (run: (...args: unknown[]) => void, ms = 1, ...args: unknown[]) =>
    handleOf(environment().setTimeout(Number(ms), () => run(...args))),
  );
  replace('clearTimeout', cancel);
  replace('setInterval', (run: (...args: unknown[]) => void, ms: number, ...args: unknown[]) => {
    const repeat = (): void => {
      handle.event = environment().setTimeout(ms, repeat);
      run(...args);
    };
    const handle = handleOf(environment().setTimeout(ms, repeat));
    return handle;
  });
  replace('clearInterval', cancel);
  // Under another name, the library would take it for a fake that never fires, and would batch by tick instead of turn.
  const immediate = (run: (...args: unknown[]) => void, ...args: unknown[]): Handle =>
    handleOf(environment().setImmediate(() => run(...args)));
  replace('setImmediate', Object.defineProperty(immediate, 'name', { value: 'setImmediate' }));
  replace('clearImmediate', cancel);
  Date.now = () => Math.floor(environment().running?.machine.wallMs ?? environment().wallMs);
  Math.random = () => environment().random.next();
}

let current: Environment | null = null;

/** Sets the environment that the replaced globals use; null after a simulation. */
export function useEnvironment(next: Environment | null): void {
  current = next;
}

function environment(): Environment {
  if (current === null) throw new Error('no simulation is running');
  return current;
}

/** The machine of the running process. */
function runningMachine(): Machine {
  const { running } = environment();
  if (running === null) throw new Error('no simulated process is running');
  return running.machine;
}

const { readFileSync: readRealFile } = fs;

/** Gives each simulated machine its own boot id. All machines report the same time namespace. */
function readFileSync(...args: Parameters<typeof readRealFile>): string | Buffer {
  return args[0] === '/proc/sys/kernel/random/boot_id' ? `${runningMachine().bootId}\n` : readRealFile(...args);
}

/** The library sends itself a message only to wait for the next turn of the event loop. */
class SimulatedChannel {
  readonly port1 = { once: (_event: string, run: () => void): unknown => setImmediate(run), close(): void {} };
  readonly port2 = { postMessage(): void {} };
}

const PERFORMANCE = {
  now: () => environment().running?.monotonicMs ?? environment().nowMs,
  get timeOrigin() {
    return environment().running?.timeOriginMs ?? environment().wallMs;
  },
};

const CRYPTO = {
  randomUUID: () => {
    const uuid = environment().random.uuid();
    environment().tokenOwners.set(secretOf(uuid), environment().running);
    return uuid;
  },
  randomBytes: (size: number) => Buffer.from(environment().random.hex(2 * size), 'hex'),
};

/** The result of Node's timer functions. */
interface Handle {
  ref(): Handle;
  unref(): Handle;
  event: ScheduledEvent;
}

function handleOf(event: ScheduledEvent): Handle {
  const handle: Handle = { event, ref: () => handle, unref: () => handle };
  return handle;
}

function cancel(handle: Handle | null | undefined): void {
  if (handle) handle.event.isCancelled = true;
}
