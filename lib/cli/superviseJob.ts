/** Runs the job of `redlock run`, and makes sure that none of its processes outlives the lock. */
import { setTimeout as sleep } from 'node:timers/promises';
import { quoteKey } from '../contract/printable';
import type { Lease } from '..';
import type { RunRequest } from './commandLine';
import { log } from './log';
import { ProcessTree, type CommandEnd } from './ProcessTree';
import type { Signals } from './Signals';

/** Background processes that keep the lock after the command has exited are reported after this time. */
const REPORT_BACKGROUND_AFTER_MS = 5_000;

/** If the lock cannot be renewed, the job gets SIGTERM when this fraction of the TTL is left. */
const GRACE_FRACTION = 1 / 3;

/**
 * The lease is checked at intervals of this fraction of the TTL. When less than one interval is left, the job gets
 * SIGKILL.
 */
const CHECK_FRACTION = 1 / 20;

/** Processes that survive SIGKILL are reported after this time. */
const REPORT_SURVIVORS_AFTER_MS = 2_000;

/** Once the lock is gone, waiting for such processes protects nothing, so the wait ends after this time. */
const MAX_KILL_WAIT_MS = 10_000;

/** How often a job that was told to stop is checked. */
const EXIT_POLL_MS = 100;

/**
 * Runs the job and waits for every process that it has started. Stops them before another host can acquire the lock.
 *
 * @returns how the command exited, or null if it was stopped because the lock could not be renewed
 */
export async function superviseJob(
  lease: Lease,
  request: RunRequest,
  signals: Signals,
  inherited: readonly number[],
): Promise<CommandEnd | null> {
  const { ttlMs, releaseOnExit } = request;
  const key = quoteKey(request.key);
  const token = lease.fencingToken === null ? {} : { REDLOCK_FENCING_TOKEN: String(lease.fencingToken) };
  const permit = lease.permit === undefined ? {} : { REDLOCK_PERMIT: String(lease.permit) };
  let job: ProcessTree;
  try {
    job = new ProcessTree(request, { ...process.env, ...token, ...permit }, inherited, signals.watchdog);
  } catch (error) {
    return { error: error as Error };
  }
  const graceMs = ttlMs * GRACE_FRACTION;
  const expiring = new AbortController();
  const checkLease = (): void => {
    const remainingMs = lease.signal.aborted ? 0 : lease.remaining();
    if (remainingMs < graceMs && !expiring.signal.aborted) reportUnstoppable(key, job.signalAll('SIGTERM'));
    if (remainingMs < graceMs) expiring.abort();
    if (remainingMs < ttlMs * CHECK_FRACTION) job.signalAll('SIGKILL');
  };
  signals.job = job;
  lease.signal.addEventListener('abort', checkLease);
  // systemd and `timeout` send SIGCONT after SIGTERM, because a stopped job would never exit. The lease may have
  // expired while the job was stopped, so it is checked before the job continues.
  signals.onContinued = (): void => {
    checkLease();
    job.signalAll('SIGCONT');
  };
  const timers = [setInterval(checkLease, ttlMs * CHECK_FRACTION)];
  // The lease may have been lost while the job was starting.
  checkLease();
  const stopping = AbortSignal.any([signals.stop.signal, expiring.signal]);
  const toldToStop = new Promise((resolve) => stopping.addEventListener('abort', resolve));
  // A script that traps SIGTERM may wait for a worker outside its process group, which has not received the signal.
  signals.stop.signal.addEventListener('abort', () => timers.push(setTimeout(() => job.terminateRest(), graceMs / 2)));
  try {
    const end = await job.commandExit;
    if ('error' in end) return end;
    // Background processes are part of the job, so the lock is held until they exit or the job is told to stop.
    if (!('signal' in end) && !stopping.aborted && !releaseOnExit) {
      timers.push(setTimeout(() => reportBackground(key, job), REPORT_BACKGROUND_AFTER_MS));
      await Promise.race([job.waitForExit(), toldToStop]);
    }
    if ('signal' in end || stopping.aborted) await stopJob(lease, job, key, graceMs);
    return expiring.signal.aborted ? null : end;
  } finally {
    // The job's process ids may be reused from now on, so nothing may signal them any more.
    for (const timer of timers) clearTimeout(timer);
    lease.signal.removeEventListener('abort', checkLease);
    signals.onContinued = null;
    signals.job = null;
    job.stopWaiting();
  }
}

/**
 * Stops what is left of a job, first with SIGTERM and then with SIGKILL, so that it never runs beside the next holder.
 */
async function stopJob(lease: Lease, job: ProcessTree, key: string, graceMs: number): Promise<void> {
  const exited = job.waitForExit().then(() => true);
  const hasExited = (): Promise<boolean> => Promise.race([exited, sleep(EXIT_POLL_MS, false)]);
  // The end of the TTL is reserved for SIGKILL, and for reporting the processes that survive it.
  const graceDeadlineMs = performance.now() + Math.min(graceMs, lease.remaining() - graceMs / 4);
  job.terminateRest();
  while (lease.isValid() && performance.now() < graceDeadlineMs) if (await hasExited()) return;

  const problem = `Some processes of the job could not be stopped, and are still running under the lock ${key}`;
  const reportAfterMs = Math.min(REPORT_SURVIVORS_AFTER_MS, lease.isValid() ? lease.remaining() / 2 : Infinity);
  const report = setTimeout(() => log(problem), reportAfterMs);
  const killDeadlineMs = performance.now() + MAX_KILL_WAIT_MS;
  // SIGKILL is repeated, because the job may have started new processes in the meantime.
  do reportUnstoppable(key, job.signalAll('SIGKILL'));
  while (!(await hasExited()) && (lease.isValid() || performance.now() < killDeadlineMs));
  clearTimeout(report);
}

const reportedPids = new Set<number>();

/**
 * Names the processes that this user may not signal, so that an operator can stop them while the lock is still held.
 */
function reportUnstoppable(key: string, pids: readonly number[]): void {
  const newPids = pids.filter((pid) => !reportedPids.has(pid));
  for (const pid of newPids) reportedPids.add(pid);
  if (newPids.length === 0) return;
  log(`Processes of another user are running under the lock ${key} and cannot be stopped: ${newPids.join(', ')}`);
}

/** A daemon that the job has started would otherwise hold the lock forever, with no hint why. */
function reportBackground(key: string, job: ProcessTree): void {
  const names = job.processes().map(({ pid, name }) => `${name} (${pid})`);
  const holders = names.length === 0 ? 'a process that it started' : names.join(', ');
  log(
    `The command has exited, but the lock ${key} is still held for ${holders}. Use --close to release it at ` +
      'once, if background processes may run without it',
  );
}
