/** The scenarios and rules of the model of idle masters. */

export interface IdleScenario {
  /** Whether the masters have restarted with their data, unobserved, since they were last used. */
  readonly isPatched: boolean;
  /** The server of each of the three masters. Voting slots of a cluster may share one. */
  readonly servers: readonly number[];
  /** Whether the key is a run marker, which outlives the heartbeats of the process that wrote it. */
  readonly isRunMarker: boolean;
  /** The faults that may occur, each at most once, and how many of them in all. */
  readonly faults: readonly IdleFault[];
  readonly maxFaults: number;
  /** Whether a process may fail to reach one master. */
  readonly hasPartitions: boolean;
}

/**
 * - `restart`: one server restarts with its data, from its append-only file.
 * - `stop`: all servers do so.
 * - `lost log tail`: all servers restart from append-only files that lack everything since the idle time.
 * - `old snapshot`: one server restarts from a snapshot of the idle time.
 * - `failover`: a replica that has been up for long, but has only the data of the idle time, replaces one server.
 * - `power failure`: all servers restart from snapshots of the idle time.
 * - `flush`: all servers are flushed, and a running process notices it and starts a quarantine.
 */
export type IdleFault = 'restart' | 'stop' | 'lost log tail' | 'old snapshot' | 'failover' | 'power failure' | 'flush';

export const DEFAULT_IDLE_SCENARIO: IdleScenario = {
  isPatched: true,
  servers: [0, 1, 2],
  isRunMarker: false,
  faults: ['restart', 'stop', 'old snapshot', 'failover', 'power failure', 'flush'],
  maxFaults: 1,
  hasPartitions: true,
};

/** A condition for founding a membership on idle masters. The names of the searches in cases.ts explain each one. */
export type IdleRule =
  | 'all-respond'
  | 'majority-long-up'
  | 'prefer-copy'
  | 'respect-quarantine'
  | 'separate-servers'
  | 'replayed-log'
  | 'expired-heartbeats';
