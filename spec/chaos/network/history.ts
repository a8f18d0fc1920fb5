/** What a network run records. All times are in ms, on the machine's monotonic clock, which the namespaces share. */
import { join } from 'node:path';
import type { Span } from '../losses';
import { readLog } from '../WorkerLog';
import { CLIENTS } from './rules';
import type { Fault } from './scenarios';

export const THIS_LIBRARY = 'this library';

/** The contestants. The peers run on ioredis clients with its default settings, or with timeouts. */
export const LIBRARIES = [THIS_LIBRARY, 'redlock', 'redlock, timeouts', 'redis-semaphore, timeouts'] as const;

export type LibraryName = (typeof LIBRARIES)[number];

/** The keys that all clients compete for. */
export const SHARED_KEYS = ['red', 'green'] as const;

/** Why a client takes a lock. */
export type Role =
  /** Nobody else wants the key, so a grant shows that this client can get a lock at all. */
  | 'free'
  /** The key is one of {@link SHARED_KEYS}. */
  | 'shared'
  /** The client holds the key for the whole run, and the library has to renew it. */
  | 'long'
  /** The client tries to take the long lock of another client, so that an unnoticed loss becomes an overlap. */
  | 'rival';

/** A period in which a library let a client believe that it held a key. */
export interface Hold extends Span {
  readonly kind: 'hold';
  readonly client: number;
  readonly library: LibraryName;
  readonly role: Role;
  readonly key: string;
  /** The fencing token. The peers have none. */
  readonly token: number | null;
  /** When the client learned that the lock was lost, or null if it finished its work. */
  readonly lostAtMs: number | null;
}

/** A period in which a client's event loop did not run, for example because the machine was busy. */
export interface Stall extends Span {
  readonly kind: 'stall';
  readonly client: number;
}

export type ClientEvent = Hold | Stall;

/** The period in which a fault and its aftermath were measured. */
export type Period = Omit<Fault, 'steps'> & Span;

export interface History {
  readonly periods: readonly Period[];
  readonly events: readonly ClientEvent[];
}

export const faultLog = (folder: string): string => join(folder, 'faults.jsonl');

export const clientLog = (folder: string, index: number): string => join(folder, `client${index}.jsonl`);

export function readHistory(folder: string): History {
  const logs = Array.from({ length: CLIENTS }, (_, index) => readLog<ClientEvent>(clientLog(folder, index)));
  return { periods: readLog<Period>(faultLog(folder)), events: logs.flat() };
}
