/** The result of `getStatus()`: what one `RedisLock` knows about its masters, its locks and its waiting calls. */
import type { LeaseStatus } from '../../lease/leaseData';
import type { Master } from '../../master/Master';
import { isReconnecting, type MasterState } from '../../master/MasterState';

/** What this process knows about one Redis master. */
export interface MasterStatus {
  /** The name of the connection in the configuration, such as `primary-a`, or its number if connections are a list. */
  readonly name: string;
  /** `host:port`, or the path of a Unix socket. */
  readonly address: string;
  /**
   * Only a `ready` master votes on locks.
   *
   * - `connecting`: the first connection is being established, or a connection that was just closed is being replaced.
   * - `recovering`: the master may have lost data, and the held locks are being copied to it from the other masters.
   * - `quarantined`: the master may have lost data that cannot be copied, so it waits until those locks have expired.
   * - `unavailable`: the master cannot be reached or cannot be used. `lastError` says why.
   * - `closed`: the `RedisLock` was closed.
   *
   * A `recovering` or `quarantined` master becomes `ready` without intervention, and `lastError` reports its progress.
   */
  readonly state: 'connecting' | 'ready' | 'recovering' | 'quarantined' | 'unavailable' | 'closed';
  /** The median of the last 100 round trips, in milliseconds. Null until there has been one. */
  readonly roundTripMs: number | null;
  /** The 99th percentile of the last 100 round trips, in milliseconds. Null until there has been one. */
  readonly slowRoundTripMs: number | null;
  /**
   * Why the master does not vote, or why a `ready` master rejects writes, in the form `kind: explanation`. An example
   * is `unreachable: connect ECONNREFUSED 10.0.0.1:6379`. Null while the master is healthy.
   */
  readonly lastError: string | null;
  /** When `lastError` occurred, by this process's clock, in ISO 8601 format. Null if `lastError` is null. */
  readonly lastErrorAt: string | null;
  /**
   * The server's `maxmemory-policy`. With any value but `noeviction`, Redis can evict a held lock. Null if it is
   * unknown: before the first connection, and if the server does not report it. See `allow_eviction`.
   */
  readonly maxmemoryPolicy: string | null;
}

/** The calls of one `RedisLock` instance that are waiting for the same keys. */
export interface KeyWaits {
  /** The keys that the calls want to acquire together. */
  readonly keys: readonly string[];
  /** The number of waiting calls. */
  readonly waiters: number;
}

/** The maximum length of `leases` and of `waits`, so that a status stays small enough for a health endpoint. */
export const MAX_STATUS_ENTRIES = 100;

/** The state of one `RedisLock` instance. It reflects what the process already knows, without a request to Redis. */
export interface LockStatus {
  /** Whether the instance is open. This stays true when masters fail, so use `canLock` to check availability. */
  readonly isOpen: boolean;
  /** Whether enough masters can vote to grant a lock, as far as this process knows. */
  readonly canLock: boolean;
  /**
   * How many masters must grant a lock: a majority, unless `options.quorum` raises it. It is 0 until the masters are
   * known.
   */
  readonly quorum: number;
  /**
   * One entry per master. Empty while the instance is not open, except after a failed `open`, to show why it failed.
   */
  readonly masters: readonly MasterStatus[];
  /** The number of locks that this instance holds, also while `close` is draining it. */
  readonly held: number;
  /** The number of this instance's calls that are waiting for a lock. */
  readonly waiters: number;
  /**
   * The locks that this instance holds, oldest first, up to 100. The list is truncated if `held` exceeds its length.
   */
  readonly leases: readonly LeaseStatus[];
  /**
   * This instance's waiting calls, grouped by their keys, up to 100 groups. The list is truncated if `waiters` exceeds
   * the sum over the groups.
   */
  readonly waits: readonly KeyWaits[];
}

export const NOT_OPEN_STATUS: LockStatus = {
  isOpen: false,
  canLock: false,
  quorum: 0,
  masters: [],
  held: 0,
  waiters: 0,
  leases: [],
  waits: [],
};

function publicStateOf(state: MasterState): MasterStatus['state'] {
  // A server that has closed an idle connection is not unavailable, unless the attempt to reconnect fails.
  if (state.kind === 'unavailable' && isReconnecting(state)) return 'connecting';
  return state.kind === 'unadmitted' ? 'unavailable' : state.kind;
}

export function masterStatus(master: Master): MasterStatus {
  const { state } = master;
  const isReady = state.kind === 'ready';
  // A ready master has overcome its last connection error, but it may still be rejecting writes.
  const error = isReady ? master.lastRejection : master.lastError;
  return {
    name: master.endpoint.name,
    address: master.address,
    state: publicStateOf(state),
    roundTripMs: master.roundTrips.quantile(0.5),
    slowRoundTripMs: master.roundTrips.quantile(0.99),
    lastError: error && `${error.kind}: ${error.message}`,
    lastErrorAt: error && new Date(error.atMs).toISOString(),
    maxmemoryPolicy: master.server?.maxmemoryPolicy ?? null,
  };
}
