import type { LeaseStatus } from '../lease/leaseData';
import type { Master } from '../master/Master';

/** The status of one master. */
export interface MasterStatus {
  /** The name of its connection in the configuration, such as `primary-a`, or its number in a list. */
  readonly name: string;
  /** `host:port`, or the path of a socket. */
  readonly address: string;
  /**
   * Only a `ready` master has a vote. A `recovering` or `quarantined` one is connected, has lost its memory, and gets
   * its vote back by itself. A recovering master copies the locks from the others. A quarantined one has too few others
   * for that, and waits until all locks that it may have forgotten have ended. `lastError` says how far that is.
   */
  readonly state: 'connecting' | 'ready' | 'recovering' | 'quarantined' | 'unavailable' | 'closed';
  /** The median of the last 100 round trips, in ms; null before the first. */
  readonly roundTripMs: number | null;
  /** The time that 99 of the last 100 round trips did not exceed, in ms; null before the first. */
  readonly slowRoundTripMs: number | null;
  /** Why it has no vote, or why it refuses acquires; null when it works. */
  readonly lastError: string | null;
  /** The time of that error, as an ISO 8601 text by the clock of this process; null without an error. */
  readonly lastErrorAt: string | null;
  /** Any policy other than `noeviction` may delete a lock; null before the first connection. */
  readonly maxmemoryPolicy: string | null;
}

/** The calls of one instance that wait for the same keys. */
export interface KeyWaits {
  readonly keys: readonly string[];
  readonly waiters: number;
}

/** @internal How many leases and keys a status lists. */
export const MOST_LISTED = 100;

/** The status of a lock. */
export interface LockStatus {
  readonly isOpen: boolean;
  /** Whether a lock could be granted now: a quorum of the masters has a vote, as far as this process knows. */
  readonly canLock: boolean;
  /** How many masters have to agree; 0 while the masters are not known. */
  readonly quorum: number;
  /** Empty while the lock is not open, unless its last `open` has failed. */
  readonly masters: readonly MasterStatus[];
  /** The number of locks that this instance holds. */
  readonly held: number;
  /** The number of calls of this instance that wait for a lock. */
  readonly waiters: number;
  /** The locks that this instance holds, the oldest first; 100 at most. */
  readonly leases: readonly LeaseStatus[];
  /** The keys that calls of this instance wait for; 100 at most. */
  readonly waits: readonly KeyWaits[];
}

/** @internal The status of a lock that is not open. */
export const NOT_OPEN: LockStatus = {
  ...{ isOpen: false, canLock: false, quorum: 0, masters: [] },
  ...{ held: 0, waiters: 0, leases: [], waits: [] },
};

/** @internal The status of one master now. */
export function masterStatus(master: Master): MasterStatus {
  const { state } = master;
  const isReady = state.kind === 'ready';
  // Earlier errors of a ready master are over.
  const error = isReady ? master.refusal : master.lastError;
  return {
    name: master.endpoint.name,
    address: master.address,
    state: state.kind === 'unadmitted' ? 'unavailable' : state.kind,
    roundTripMs: master.roundTrips.quantile(0.5),
    slowRoundTripMs: master.roundTrips.quantile(0.99),
    lastError: error && `${error.kind}: ${error.message}`,
    lastErrorAt: error && new Date(error.atMs).toISOString(),
    maxmemoryPolicy: master.server?.maxmemoryPolicy ?? null,
  };
}
