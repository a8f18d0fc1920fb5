import type { SlowPart } from '../server/Slowness';
import type { Application } from './Application';
import type { OperatorStep } from './procedures';
import type { FreedLockProgram } from './freedLocks';
import type { HeldLockCall } from './heldLocks';
import type { WriteError } from '../server/rejections';
import type { RestartData } from '../server/SimulatedServer';
import type { ClusterSettings } from '../cluster/Cluster';

/** The actions and faults of one simulation. The same schedule always leads to the same events. */
export interface Schedule {
  /** The seed of all random numbers in the simulation. */
  readonly seed: number;
  readonly masters: number;
  readonly clients: number;
  /** Client N starts with application N, and steps may start the rest. By default, all clients run `PLAIN`. */
  readonly applications?: readonly Application[];
  /** Present if the masters are the three voting slots of a Redis Cluster. */
  readonly cluster?: ClusterSettings;
  /** Whether the standalone masters report that they have no replica. By default, each reports one. */
  readonly lacksReplicas?: boolean;
  /** Whether the masters write append-only files, so that a restart can lose only their last writes, or everything. */
  readonly hasAppendOnlyFiles?: boolean;
  /** How many keys of other software each server holds. They only show in INFO, and make a scan take more pages. */
  readonly cacheKeys?: number;
  /** Present if each master has a spare server, which a process used this long before the clients start. */
  readonly sparesUsedAgoMs?: number;
  /** The mean latency between a client and a master. */
  readonly latencyMs: number;
  /**
   * Present if the masters are at fixed distances, which replace `latencyMs`. The only fault in such a schedule may be a
   * minority that is down.
   */
  readonly regions?: Regions;
  readonly steps: readonly Step[];
  /** `options.outage_timeout` of all clients. Default null. */
  readonly outageTimeoutMs?: number | null;
  /**
   * Whether every holder reconnects within the grace period of a single master. That master may then lose its data in a
   * restart or a failover, and no lock may be lost or get a second holder.
   */
  readonly doHoldersReturn?: boolean;
  /** Whether to check that the wait queues are fair. Such a schedule must not contain master faults. */
  readonly hasQueues?: boolean;
}

/** A deployment across zones or regions. */
export interface Regions {
  /** A row for each region of clients, and a column for each master. The clients are dealt to the regions in turn. */
  readonly roundTripsMs: readonly (readonly number[])[];
  /** `options.quorum` of all clients. */
  readonly quorum: number;
  /** How far the clock of each master is ahead. These clocks do not drift, but those of the clients do. */
  readonly masterClocksMs: readonly number[];
}

/** An action or a fault, which starts `afterMs` after the previous step. */
export type Step = { readonly afterMs: number } & (
  | ClientAction
  | RecipeCall
  | HeldLockCall
  | FreedLockProgram
  | IdlePeriod
  | ProcessChange
  | ProcessFault
  | LinkFault
  | MasterFault
  | TotalLoss
  | MasterChange
  | OperatorStep
  | ClusterChange
  | ForeignCommand
);

/** A call by a client. `nth` selects among all leases that are held at that time, or among all waiting calls. */
export type ClientAction =
  | ({ readonly kind: 'acquire'; readonly client: number } & LeaseRequest)
  /** With `isAll`, the holder releases all of its leases in the same tick, so that the releases can form a group. */
  | { readonly kind: 'release'; readonly nth: number; readonly isAll?: boolean }
  /** Releases a lease with `keepFor`, which is 400 ms by default. */
  | { readonly kind: 'retain'; readonly nth: number; readonly ms?: number }
  | { readonly kind: 'cancel'; readonly nth: number }
  | { readonly kind: 'extend'; readonly nth: number; readonly ttlMs: number }
  | { readonly kind: 'hand-over'; readonly nth: number; readonly to: number }
  /** Closes the lock of a client, and opens it again after this time. */
  | { readonly kind: 'close'; readonly client: number; readonly ms: number };

export interface LeaseRequest {
  readonly keys: readonly string[];
  /** For each of these keys, the client starts a like call in the same tick, so that the calls can form a group. */
  readonly neighbours?: readonly string[];
  readonly ttlMs: number;
  /** How long the client waits; 0 for one attempt. */
  readonly timeoutMs: number;
  /** When the call's signal fires, if it is used as a deadline. */
  readonly cancelAfterMs?: number;
  /** When the call's `stopOn` fires, if it has one. The holder then keeps its lease as if nothing had happened. */
  readonly stopAfterMs?: number | null;
  readonly isRenewed: boolean;
  readonly isFenced: boolean;
  /** Default `exclusive`. */
  readonly lockKind?: LockKind;
  /** How long the client holds the lease; null if a later step releases it. */
  readonly heldMs: number | null;
}

/** A call of `withLock`, `oncePer`, `campaign` or `singleFlight`. A `cancel` step can end the last two. */
export type RecipeCall = { readonly client: number } & (
  | ({ readonly kind: 'with-lock' } & CriticalSection)
  | ({ readonly kind: 'once-per' } & PeriodicJob)
  | ({ readonly kind: 'campaign' } & Candidacy)
  | ({ readonly kind: 'flight' } & FlightRequest)
);

/** The key for which all calls of `withLock` compete. */
export const SECTION_KEY = 'section';

export interface CriticalSection {
  readonly ttlMs: number;
  readonly timeoutMs: number;
  /** How long the callback works, unless its signal fires. */
  readonly workMs: number;
  /** When the call's `stopOn` fires, if it has one. */
  readonly stopAfterMs?: number | null;
}

/** Calls with the same `periodMs` and `isRetried` belong to the same job. */
export interface PeriodicJob {
  readonly periodMs: number;
  readonly isRetried: boolean;
  readonly ttlMs: number;
  readonly workMs: number;
  /** Whether the callback throws at the end of its work. */
  readonly isFailing: boolean;
}

/** The key for which all campaigns compete. */
export const LEADER_KEY = 'leader';

export interface Candidacy {
  readonly ttlMs: number;
  /** After how long the leader throws; null if it leads until it is told to stop. */
  readonly failsAfterMs: number | null;
}

export interface FlightRequest {
  readonly key: string;
  readonly ttlMs: number;
  readonly maxHoldMs: number | null;
  readonly timeoutMs: number;
  /** How long the computation takes. It ignores its signal. */
  readonly workMs: number;
  /** Whether the computation stores a value, returns null, or throws. */
  readonly outcome: 'value' | 'nothing' | 'error';
}

/**
 * All clients exit, and the next step follows after this time. With `stop-masters`, the masters are off meanwhile, and
 * then start with their data.
 */
export interface IdlePeriod {
  readonly kind: 'idle' | 'stop-masters';
  readonly ms: number;
}

/** Replaces the process of a client with a new one on the same machine. */
export type ProcessChange =
  /** The process shuts down gracefully, and this application starts. */
  | { readonly kind: 'start'; readonly client: number; readonly application: number }
  /** The machine reboots, and the same application starts again. */
  | { readonly kind: 'reboot'; readonly client: number }
  /** A short-lived process makes one attempt, and exits when its work is done. */
  | ({ readonly kind: 'job'; readonly client: number; readonly application: number } & Job)
  /** A short-lived process calls `oncePer` with a period of many hours, and exits. */
  | { readonly kind: 'daily-job'; readonly client: number; readonly workMs: number };

export interface Job {
  readonly key: string;
  /** How long the work takes. */
  readonly workMs: number;
  /** The `keepFor` of the release, or 0 for a plain release. */
  readonly keepMs: number;
}

/** A fault of a client's process or machine. `stall` pauses the process, and `suspend` the whole machine. */
export type ProcessFault =
  | { readonly kind: 'crash'; readonly client: number }
  | { readonly kind: 'stall' | 'suspend' | 'set-clock'; readonly client: number; readonly ms: number };

/** A fault of the network between a client and a master. */
export type LinkFault =
  | {
      readonly kind: 'cut-requests' | 'cut-replies' | 'cut';
      readonly client: number;
      readonly master: number;
      readonly ms: number;
    }
  | { readonly kind: 'reset'; readonly client: number; readonly master: number };

/** A fault of a master, a snapshot for a later restart, or the end of the master's faults. */
export type MasterFault =
  | { readonly kind: 'hang'; readonly master: number; readonly ms: number }
  | { readonly kind: 'restart'; readonly master: number; readonly ms: number; readonly data: RestartData }
  | { readonly kind: 'save' | 'flush' | 'end-faults'; readonly master: number }
  /** Rejects writes for this time or, without one, until the next `end-faults` step for this master. */
  | { readonly kind: 'reject-writes'; readonly master: number; readonly writeError: WriteError; readonly ms?: number }
  /** Delays each request, but still replies to all of them. */
  | {
      readonly kind: 'slow';
      readonly master: number;
      readonly delayMs: number;
      readonly ms: number;
      readonly part?: SlowPart;
    }
  | { readonly kind: 'set-master-clock'; readonly master: number; readonly ms: number };

/** All masters lose their data, one after another. The entries of `data` are dealt to them in turn. */
export interface TotalLoss {
  readonly kind: 'lose-all';
  readonly data: readonly ('lost' | 'snapshot' | 'flush')[];
  readonly intervalMs: number;
}

/** A change that an operator makes to the masters. */
export type MasterChange =
  /** Changes the main membership, followed by a rolling restart of the clients. */
  | {
      /** A replaced master is destroyed, and an empty one at a new address joins instead. */
      readonly kind: 'add-master' | 'remove-master' | 'replace-master';
      /** Which member to remove or replace. Ignored when a master is added. */
      readonly master: number;
      /** The interval between client restarts. */
      readonly intervalMs: number;
    }
  /** Points a master's host names at another server: its replica, or a server started from a copy of its data. */
  | {
      readonly kind: 'replace-server';
      readonly master: number;
      /** Whether the new server was a running replica. Otherwise it is started as a master. */
      readonly isPromoted: boolean;
      /** How far the new server's data lags behind. */
      readonly lagMs: number;
      /** How long the old server keeps serving its existing connections. */
      readonly ms: number;
    }
  /**
   * Points a master's host names at another server, and tells nobody. While the old server stays up, a process keeps
   * using it until its connection is closed.
   */
  | {
      readonly kind: 'move-name';
      readonly master: number;
      /**
       * A new server without data, a new server with a copy of the data, the server that had the name before, or the
       * master's spare server (see `sparesUsedAgoMs`).
       */
      readonly server: 'empty' | 'clone' | 'previous' | 'used';
      /** When the old server is shut down. By default, it stays up until the end of the schedule. */
      readonly stopsAfterMs?: number;
    }
  /** Points the names of all masters at their spare servers at once, and shuts the old servers down. */
  | { readonly kind: 'move-all-names' };

/** An event on the cluster node that serves a voting slot. */
export type ClusterChange =
  /** A planned failover of its shard, during which clients are paused for this time. */
  | { readonly kind: 'fail-over'; readonly master: number; readonly ms: number }
  /** Pauses replication for this time. A failover during the pause loses the latest writes. */
  | { readonly kind: 'lag'; readonly master: number; readonly ms: number }
  /** Partitions the node from the other nodes, but not from its clients. */
  | { readonly kind: 'isolate'; readonly master: number; readonly ms: number }
  /** Migrates the voting slot to another primary, with a pause halfway. */
  | { readonly kind: 'move-slot'; readonly master: number; readonly nth: number; readonly ms: number };

/** A command from software that does not use the library. */
export type ForeignCommand =
  | { readonly kind: 'foreign-lock'; readonly master: number; readonly key: string; readonly ms: number }
  | {
      readonly kind: 'foreign-delete';
      readonly master: number;
      readonly key: string;
      /** Whether it deletes the key on all masters. */
      readonly isEverywhere: boolean;
    }
  /** Writes a web session whose value resembles a lock token. The library must leave it alone. */
  | { readonly kind: 'foreign-session'; readonly master: number; readonly key: string };

/** The restart guard, which is longer than every TTL in a schedule, except in the mix `long locks`. */
export const GUARD_MS = 40_000;

/** The kind of lock that a step asks for. A number stands for a semaphore with that many permits. */
export type LockKind = 'exclusive' | 'reader' | number;
