/**
 * Lets a call of the `Redlock` class wait for a stalled server. The `redlock` package has no timeouts, so a fork or a
 * slow command only delays it, and its users read an `ExecutionError` as "another host has the lock". A single client
 * leaves nothing to do except wait. With several clients, or with a server that is down, `OutageWait` decides.
 */
import type { AttemptResult } from '../api/addOns';
import { isLockError } from '../contract/ErrorCode';
import { MasterError, type MasterErrorKind } from '../protocol/errors';

/**
 * `unadmitted` follows a stall, while the new connection checks whether the server has lost data. `loading`
 * counts as a stall because `ioredis` holds commands back until a server has loaded its data.
 */
const STALL_KINDS: readonly MasterErrorKind[] = ['timeout', 'late', 'unadmitted', 'loading'];

/** The time that one call may spend on a stalled server, without using up its retries or reporting failed attempts. */
export class ServerStallBudget {
  readonly #startedMs = performance.now();

  constructor(readonly timeoutMs: number) {}

  /** Whether an attempt failed only because of a stall, and will be repeated. */
  excuses(attempt: AttemptResult): boolean {
    if (attempt.kind !== 'no-quorum' || !this.outlasts(0)) return false;
    return attempt.masterVotes.some(({ vote }) => vote?.kind === 'none' && indicatesStall(vote.error));
  }

  /** Whether the call will still wait for a stalled server `ms` from now. */
  outlasts(ms: number): boolean {
    return performance.now() + ms - this.#startedMs < this.timeoutMs;
  }
}

/** Whether a call has failed because a server was slow or silent, rather than down. */
export function isServerStall(error: unknown): boolean {
  if (!isLockError(error, 'NO_QUORUM')) return false;
  // An `open` that times out before the server's first reply has no cause.
  const cause: unknown = error.cause;
  return !(cause instanceof MasterError) || indicatesStall(cause);
}

/** If no cluster node or Sentinel replies, the master counts as unreachable, and the timeout is that error's cause. */
export function indicatesStall({ kind, cause }: MasterError): boolean {
  return STALL_KINDS.includes(kind) || (cause instanceof MasterError && cause.kind === 'timeout');
}
