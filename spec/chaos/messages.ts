/** The parameters of a chaos worker, and the IPC messages between it and the parent process. */
import type { Routes } from './routes';

/** What the parent sends to a worker. */
export type Order =
  /** All faults have been removed: report once every master can be used. */
  { readonly kind: 'report-recovery' } | { readonly kind: 'stop' };

/** What a worker sends to the parent. */
export type Report =
  /** The RedisLock is open. `atMs` is on the worker's clock. */
  { readonly kind: 'open'; readonly atMs: number } | { readonly kind: 'recovered' };

/** The parameters of a worker process, passed as JSON in its only argument. */
export interface Job {
  readonly name: string;
  readonly seed: number;
  /** The path of the worker's log. */
  readonly log: string;
  readonly connections: readonly { readonly host: string; readonly port: number }[];
  /** The links from this worker to the masters. */
  readonly routes: Routes;
  readonly timing: Timing;
}

/** The timeouts and TTLs of a worker. */
export interface Timing {
  readonly nodeTimeoutMs: number;
  readonly connectTimeoutMs: number;
  /** The maximum TTL of a contended lock. It must not exceed the restart guard. */
  readonly maxTtlMs: number;
  /** 0 disables the restart guard. */
  readonly restartGuardMs: number;
  /** Longer than the run. */
  readonly probeTtlMs: number;
  /** The extra time that a call may take on a busy machine. */
  readonly slackMs: number;
}
