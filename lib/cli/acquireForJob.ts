/** The wait of `redlock run`: for the lock, for a quorum, and with `--once-per` for the next period. */
import { setTimeout as sleep } from 'node:timers/promises';
import { isatty } from 'node:tty';
import { alreadyRunError } from '../contract/errors';
import { quoteKey } from '../contract/printable';
import { RUN_MARKER_SUFFIX } from '../protocol/constants';
import type { RunOnce } from '../recipes/RunOnce';
import { isLockError, type Lease, type Locker, type RedisLock } from '..';
import type { RunRequest } from './commandLine';
import { heldBy } from './format';
import { log } from './log';

/** A wait for the lock is reported only if it lasts longer than this. */
const REPORT_WAIT_AFTER_MS = 1_000;

/** How often a host that waits for the next period checks the run marker, which an operator may release early. */
const MARKER_POLL_MS = 1_000;

/** The lock that the command line asks for. */
export function lockerFor(lock: RedisLock, request: RunRequest, signal: AbortSignal): Locker {
  const { key, ttlMs, fencing, places, shared } = request;
  const options = { ttl: ttlMs, autoRenew: true, fencing, signal };
  if (places !== null) return lock.semaphore(key, places, options);
  return shared ? lock.readWriteLock(key, options).read : lock.mutex(key, options);
}

/**
 * Waits until this host may run the job: it holds the lock and, with `--once-per`, the job has not run in this period.
 *
 * @throws LOCK_TIMEOUT, NO_QUORUM, or the reason of the signal
 */
export async function acquireForJob(
  lock: RedisLock,
  locker: Locker,
  request: RunRequest,
  once: RunOnce | null,
  signal: AbortSignal,
): Promise<Lease> {
  if (once === null) return acquireLock(lock, locker, request, request.timeoutMs, signal);
  const { job, marker } = once;
  const deadlineMs = performance.now() + request.timeoutMs;
  let hasRun = false;
  const acquireAndClaim = async (): Promise<Lease> => {
    hasRun = false;
    // With --retry, the other hosts wait for the whole period, whatever their --timeout is.
    const minTimeoutMs = request.isRetried ? marker.remainingWaitMs() : 0;
    const timeoutMs = Math.max(minTimeoutMs, Math.min(request.timeoutMs, Math.ceil(deadlineMs - performance.now())));
    const lease = await acquireLock(lock, job, request, timeoutMs, signal);
    try {
      await marker.claim(lease);
      return lease;
    } catch (error) {
      hasRun = isLockError(error, 'LOCK_TIMEOUT');
      await lease.release();
      throw error;
    }
  };
  for (;;) {
    try {
      return await once.run(acquireAndClaim);
    } catch (error) {
      if (!hasRun || !isLockError(error, 'LOCK_TIMEOUT')) throw error;
    }
    // The lock is free during this wait. Holding it would shut out other commands for the rest of the period.
    await waitForNextPeriod(lock, request, deadlineMs, signal);
    marker.restartWait();
  }
}

/** @throws LOCK_TIMEOUT if the run marker outlasts the deadline */
async function waitForNextPeriod(
  lock: RedisLock,
  request: RunRequest,
  deadlineMs: number,
  signal: AbortSignal,
): Promise<void> {
  const { key, places } = request;
  if (performance.now() < deadlineMs && isWatched(request)) {
    log(`the job ${quoteKey(key)} has already run, waiting for the next period of --once-per`);
  }
  let delayMs = MARKER_POLL_MS / 2;
  for (;;) {
    const remainingMs = deadlineMs - performance.now();
    if (remainingMs <= 0) throw markerError(request);
    await sleep(Math.min(delayMs, remainingMs), null, { signal });
    const { isHeld, holders, permits } = await lock.inspect(key + RUN_MARKER_SUFFIX);
    // The markers of a semaphore with the same name do not concern a job that runs under a mutex.
    if (!isHeld || holders.length < (places ?? 1) || (places === null && permits !== undefined)) return;
    delayMs = Math.min(MARKER_POLL_MS, ...holders.map((holder) => holder.remainingMs ?? Infinity));
  }
}

/** With `--skip`, the message is only the reason that `--verbose` prints, so it gives no advice. */
function markerError({ key, skipIfHeld }: RunRequest): Error {
  const marker = `Its run marker is ${quoteKey(key + RUN_MARKER_SUFFIX)}`;
  const advice = 'Use --skip to exit with 0 in this case, or a longer --timeout to wait for the next period';
  return skipIfHeld ? alreadyRunError(null, key, marker) : alreadyRunError(null, key, marker, advice);
}

/** Opens the connections and acquires the lock. */
async function acquireLock(
  lock: RedisLock,
  locker: Locker,
  request: RunRequest,
  timeout: number,
  signal: AbortSignal,
): Promise<Lease> {
  signal.throwIfAborted();
  // `open` takes no signal, but `close` ends it.
  const close = (): void => void lock.close(null);
  signal.addEventListener('abort', close);
  const waitEnded = new AbortController();
  try {
    await lock.open(null);
    void reportHolders(lock, request, waitEnded.signal);
    return await locker.acquire({ timeout });
  } finally {
    waitEnded.abort();
    signal.removeEventListener('abort', close);
  }
}

/** Whether a person reads the progress messages. Under cron, any output would be sent as mail. */
const isWatched = ({ isVerbose }: RunRequest): boolean => isVerbose || isatty(2);

/** If the wait lasts, says who holds the lock. */
async function reportHolders(lock: RedisLock, request: RunRequest, waitEnded: AbortSignal): Promise<void> {
  const { key } = request;
  if (!isWatched(request)) return;
  await sleep(REPORT_WAIT_AFTER_MS, null, { signal: waitEnded }).catch(() => {});
  // An error is ignored here, because the waiting call reports it.
  const info = waitEnded.aborted ? null : await lock.inspect(key).catch(() => null);
  const holders = info?.holders ?? [];
  const held = holders.length === 0 ? '' : `, held ${holders.map(heldBy).join(' and ')}`;
  if (!waitEnded.aborted) log(`waiting for the lock ${quoteKey(key)}${held}`);
}
