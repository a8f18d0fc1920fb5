import type { Environment } from '../environment/Environment';

/** Collects the broken guarantees of one simulation, in the order in which they occurred. */
export class Violations {
  readonly all: Violation[] = [];

  constructor(private readonly environment: Environment) {}

  add(kind: ViolationKind, message: string): void {
    this.all.push({ kind, atMs: this.environment.nowMs, message });
  }
}

export interface Violation {
  readonly kind: ViolationKind;
  readonly atMs: number;
  readonly message: string;
}

export type ViolationKind =
  /** Two leases for one key are valid at the same time. */
  | 'two holders'
  /** A lease was created from a grant that already had one, or whose release had been sent. */
  | 'misused grant'
  /** A lease is valid for a key that a release with `keepFor` has retained, or that `close` has left to expire. */
  | 'retained key'
  /** A lease is valid, but too few masters hold its lock. */
  | 'no quorum'
  /** A lease became valid again after it had ended, or an extension or a restart brought back a lock that was gone. */
  | 'revived'
  /** A lease was reported lost or was not renewed, although a quorum holds its lock. */
  | 'false loss'
  /** A process concluded that a program had deleted one of its locks, although none had. */
  | 'false deletion'
  /** The signal of an ended lease did not fire in time. */
  | 'silent loss'
  /** A call got its lock, began its work or succeeded despite its `stopOn`, or its lease's signal did not follow. */
  | 'missed stop'
  /** `isRefusal` has misjudged whether the callback of a call had started. */
  | 'false refusal'
  /** The outcome of a release is wrong. */
  | 'false release'
  /** A fencing token is not higher than the previous one. */
  | 'fencing'
  /** A waiter did not get a free key in time. */
  | 'slow grant'
  /** A waiter is stuck behind stalled, dead or partitioned clients, or was overtaken by a much later one. */
  | 'starved'
  /** A call has not settled in time. */
  | 'late call'
  /** A call found no quorum, although one was available. */
  | 'unavailable'
  /** A call failed with an error that is not documented. */
  | 'undocumented error'
  /** An exception or a promise rejection went unhandled. */
  | 'unhandled error'
  /** A released lock remains on a master. */
  | 'orphan'
  /** A wait queue remains on a master, although nobody is waiting. */
  | 'orphaned queue'
  /** A key that belongs to other software was modified. */
  | 'foreign data changed'
  /** A lock remains on a master after the longest TTL. */
  | 'unexpired lock'
  /** A job ran twice within its period, or on two hosts at once. */
  | 'repeated job'
  /** No host ran a job and none got an error, or a host with `retry` did not take over although no run had succeeded. */
  | 'skipped job'
  /** A callback began with a signal that had already fired, so that its listener for `abort` would never run. */
  | 'fired signal'
  /** Two processes lead at the same time. */
  | 'two leaders'
  /** Nobody became the leader although a candidate could reach a quorum, or a campaign ended by itself. */
  | 'no leader'
  /** Two computations for one key run at the same time. */
  | 'two computations'
  /** A flight keeps waiting, although no computation holds its lock. */
  | 'stuck flight'
  /** A flight returned something that no computation for its key has produced. */
  | 'wrong value'
  /** After all faults were cleared, a client could not acquire a free key. */
  | 'blocked key'
  /** After all faults were cleared, a new application had to wait for too long, or one had to wait after a long stop. */
  | 'late start'
  /** Several clients tried to acquire a free key at the same moment, and none got it. */
  | 'no winner';
