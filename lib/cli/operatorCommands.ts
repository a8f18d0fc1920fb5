/** The subcommands for operators: `status`, `inspect`, `list` and `release`. Each prints a result to stdout. */
import { setTimeout as sleep } from 'node:timers/promises';
import { healthIfOpen, onlyLook, optionsOf } from '../api/addOns';
import { printable, quoteKey } from '../contract/printable';
import { RUN_MARKER_SUFFIX } from '../protocol/constants';
import { isLockError, type LockStatus, type RedisLock } from '..';
import type { OperatorRequest } from './commandLine';
import { ExitCode, UsageError } from './exitCodes';
import { formatJson, formatLockTable, formatLockInfo, formatForcedRelease, formatStatus } from './format';
import { log } from './log';

const WATCH_INTERVAL_MS = 1_000;

/** How long `status --all` waits for a master to become ready or a Sentinel to reply, and how often it checks. */
const WAIT_MS = 5_000;
const POLL_MS = 20;

/** Moves the cursor to the top left corner and clears the screen. */
const CLEAR_SCREEN = '\x1b[H\x1b[J';

/** Runs the subcommand and returns its exit code. */
export async function runOperatorCommand(lock: RedisLock, request: OperatorRequest): Promise<number> {
  const { kind, key, isJson, isWatching, requiresAll } = request;
  onlyLook(lock);
  if (isWatching) return watchStatus(lock, isJson);
  const print = <T>(value: T, toText: (value: T) => string): void => {
    process.stdout.write(isJson ? formatJson(value) : toText(value));
  };
  if (kind === 'status') return checkStatus(lock, requiresAll, (status) => print(status, formatStatus));
  await lock.open(null);
  const status = lock.getStatus();
  switch (kind) {
    case 'list':
      print(await lock.list({ pattern: key }), (locks) => formatLockTable(locks, status.quorum));
      return 0;
    case 'release': {
      if (!requiresAll) await refuseSeveralOwners(lock, key);
      const holders = await lock.forceRelease(key);
      print(holders, () => formatForcedRelease(key, holders));
      await warnIfRunMarker(lock, key);
      return 0;
    }
    case 'inspect': {
      const info = await lock.inspect(key);
      print(info, () => formatLockInfo(info, status.quorum));
      if (!info.isHeld) warnIfPrefixIsRepeated(lock, key);
      // Without replies from a quorum, "nobody holds it" could be wrong, so a script must not rely on the result.
      return status.masters.length - info.unanswered.length < status.quorum ? ExitCode.noQuorum : 0;
    }
  }
}

/** Prints the status once, and returns the exit code. */
async function checkStatus(
  lock: RedisLock,
  requiresAll: boolean,
  print: (status: LockStatus) => void,
): Promise<number> {
  await openForStatus(lock);
  const deadlineMs = performance.now() + WAIT_MS;
  if (requiresAll) await waitForPendingMasters(lock, deadlineMs);
  const isFailingOver = requiresAll && (await checkForFailovers(lock, deadlineMs));
  await healthIfOpen(lock)?.probeWrites();
  const status = lock.getStatus();
  print(status);
  warnIfRestoredForPrefix(lock);
  if (requiresAll && !checkAllVote(status)) {
    await finishOwnCopies(lock);
    return ExitCode.noQuorum;
  }
  return status.canLock && !isFailingOver ? 0 : ExitCode.noQuorum;
}

/**
 * Such a master is ready for this process. But if the others were restarted too, other services could repeat their
 * jobs.
 */
function warnIfRestoredForPrefix(lock: RedisLock): void {
  const addresses = healthIfOpen(lock)?.mastersRestoredForPrefix.map(({ address }) => address) ?? [];
  if (addresses.length === 0) return;
  log(
    `Restored only for the key prefix ${quoteKey(optionsOf(lock).keyPrefix)}: ${addresses.join(', ')}. ` +
      'These masters may lack the run markers of other services. Before the next restart, ' +
      'run "redlock status --all" without key_prefix, as a user that may read and write all keys',
  );
}

/**
 * A key that was copied from `redis-cli` already has the prefix. It then gets a second one, and a held lock looks free.
 */
function warnIfPrefixIsRepeated(lock: RedisLock, key: string): void {
  const prefix = optionsOf(lock).keyPrefix;
  if (prefix === '' || !key.startsWith(prefix)) return;
  log(
    `The command adds key_prefix itself, so it has looked for ${quoteKey(prefix + key)}. ` +
      `Did you mean the key ${quoteKey(key.slice(prefix.length))}?`,
  );
}

/**
 * An operator has usually stopped one process, and the other holders of a semaphore or a read lock are still working.
 * A run marker has no work behind it, and a mutex's entry without a quorum is a leftover.
 */
async function refuseSeveralOwners(lock: RedisLock, key: string): Promise<void> {
  if (key.endsWith(RUN_MARKER_SUFFIX)) return;
  const { holders, permits, unanswered } = await lock.inspect(key);
  // A healthy reader may have the rest of its quorum on masters that did not answer.
  const needed = lock.getStatus().quorum - unanswered.length;
  const current = holders.filter(({ masters }) => permits !== undefined || masters.length >= needed);
  const owners = new Set(current.map(({ owner }) => owner));
  if (owners.size < 2) return;
  const one =
    permits === undefined
      ? "Let a stopped reader's lock expire"
      : `Release one as ${quoteKey(`${key} redlock:place:N`)}`;
  throw new UsageError(
    `${owners.size} processes hold ${quoteKey(key)}, so nothing was released. "redlock inspect" lists them. ` +
      `${one}, or stop all of them and add --all`,
  );
}

/**
 * Someone who releases a job's lock probably wants the job to run again, which its run marker would silently prevent.
 */
async function warnIfRunMarker(lock: RedisLock, key: string): Promise<void> {
  const marker = key + RUN_MARKER_SUFFIX;
  const info = await lock.inspect(marker).catch(() => null);
  if (info?.isHeld !== true || info.holders.length === 0) return;
  log(
    'The job still counts as run in this period. ' +
      `To let it run again, release ${quoteKey(marker)} as well, once the last run has stopped`,
  );
}

/**
 * Opens the lock, but tolerates a missing quorum, because that is when the status matters most.
 *
 * @returns the message of `NO_QUORUM`, or null if the lock is open
 */
async function openForStatus(lock: RedisLock): Promise<string | null> {
  try {
    await lock.open(null);
    return null;
  } catch (error) {
    if (isLockError(error, 'NO_QUORUM')) return error.message;
    throw error;
  }
}

/**
 * Waits for the masters that are connecting or recovering, because a script that repeats `status --all` might otherwise
 * never see it succeed. A distant master is still connecting each time that `open` returns, and this process may be the
 * only client that can carry out a recovery.
 */
async function waitForPendingMasters(lock: RedisLock, deadlineMs: number): Promise<void> {
  const isPending = (): boolean =>
    lock.getStatus().masters.some(({ state }) => state === 'recovering' || state === 'connecting');
  while (lock.isOpen() && isPending() && performance.now() < deadlineMs) await sleep(POLL_MS);
}

/**
 * Waits for the copies that are in progress, because the next run would have to start them from the beginning. The
 * status has been printed by then, so a monitor gets it in time. A copy that has failed is not awaited again, as it may
 * never succeed.
 */
async function finishOwnCopies(lock: RedisLock): Promise<void> {
  const health = healthIfOpen(lock);
  let restoring = health?.restoringMasters ?? [];
  if (restoring.length > 0) log('Finishing the copy of the locks that this command has begun');
  while (restoring.length > 0) {
    await sleep(POLL_MS);
    restoring = restoring.filter((master) => health?.restoringMasters.includes(master));
  }
}

/**
 * Returns whether a Sentinel is replacing a master, and names such masters. The old master still votes then, so a
 * script would go on to the next group too early. A Sentinel that stays silent is only named, because it may be gone
 * for good.
 */
async function checkForFailovers(lock: RedisLock, deadlineMs: number): Promise<boolean> {
  const masters = healthIfOpen(lock)?.masters ?? [];
  for (;;) {
    const statuses = await Promise.all(masters.map(({ connection }) => connection.checkForFailover()));
    const addressesWith = (status: (typeof statuses)[number]): string =>
      masters.flatMap(({ address }, index) => (statuses[index] === status ? [address] : [])).join(', ');
    if (statuses.includes('in-progress')) {
      log(`A Sentinel failover is in progress: ${addressesWith('in-progress')}`);
      return true;
    }
    if (!statuses.includes('unanswered')) return false;
    if (performance.now() >= deadlineMs) {
      log(`A Sentinel does not reply, so a failover that it leads would go unnoticed: ${addressesWith('unanswered')}`);
      return false;
    }
    await sleep(POLL_MS);
  }
}

/**
 * Returns whether every master can vote, and names those that cannot. A `ready` master with an error rejects writes.
 */
function checkAllVote({ masters }: LockStatus): boolean {
  const notVoting = masters.filter(({ state, lastError }) => state !== 'ready' || lastError !== null);
  if (notVoting.length > 0) log(`Not every master is ready: ${notVoting.map(({ address }) => address).join(', ')}`);
  return notVoting.length === 0;
}

/** Prints the status repeatedly, with or without a quorum, until SIGINT or SIGTERM. */
async function watchStatus(lock: RedisLock, isJson: boolean): Promise<number> {
  const interrupted = new AbortController();
  for (const signal of ['SIGINT', 'SIGTERM'] as const) process.once(signal, () => interrupted.abort());
  while (!interrupted.signal.aborted) {
    const error = await openForStatus(lock);
    await healthIfOpen(lock)?.probeWrites();
    const status = lock.getStatus();
    if (isJson) process.stdout.write(`${printable(JSON.stringify({ ...status, error }))}\n`);
    else process.stdout.write((process.stdout.isTTY ? CLEAR_SCREEN : '') + formatStatus(status));
    if (!isJson) warnIfRestoredForPrefix(lock);
    await sleep(WATCH_INTERVAL_MS, null, { signal: interrupted.signal }).catch(() => {});
  }
  return 0;
}
