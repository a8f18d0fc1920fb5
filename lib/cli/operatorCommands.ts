/** The subcommands for operators, which print a result to stdout: `inspect`, `list`, `release`, and also `status`. */
import { onlyLook, optionsOf } from '../api/addOns';
import { quoteKey } from '../contract/printable';
import { RUN_MARKER_SUFFIX } from '../protocol/constants';
import type { RedisLock } from '..';
import type { OperatorRequest } from './commandLine';
import { ExitCode, UsageError } from './exitCodes';
import { formatJson, formatLockTable, formatLockInfo, formatForcedRelease } from './format';
import { log } from './log';
import { runStatus } from './statusCommand';

/** Runs the subcommand and returns its exit code. */
export async function runOperatorCommand(lock: RedisLock, request: OperatorRequest): Promise<number> {
  onlyLook(lock);
  if (request.kind === 'status') return runStatus(lock, request);
  const print = <T>(value: T, toText: (value: T) => string): void => {
    process.stdout.write(request.isJson ? formatJson(value) : toText(value));
  };
  await lock.open(null);
  const status = lock.getStatus();
  switch (request.kind) {
    case 'list':
      print(await lock.list({ pattern: request.pattern }), (locks) => formatLockTable(locks, status.quorum));
      return 0;
    case 'release': {
      const { key, allowsSeveralOwners } = request;
      if (!allowsSeveralOwners) await refuseSeveralOwners(lock, key);
      const holders = await lock.forceRelease(key);
      print(holders, () => formatForcedRelease(key, holders));
      await warnIfRunMarker(lock, key);
      return 0;
    }
    case 'inspect': {
      const info = await lock.inspect(request.key);
      print(info, () => formatLockInfo(info, status.quorum));
      if (!info.isHeld) warnIfPrefixIsRepeated(lock, request.key);
      // A monitor reads the JSON, and under cron, a line on stderr would be mailed after each of its checks.
      if (!info.isHeld && !request.isJson) await warnIfRunMarker(lock, request.key);
      // Without replies from a quorum, "nobody holds it" could be wrong, so a script must not rely on the result.
      return status.masters.length - info.unanswered.length < status.quorum ? ExitCode.noQuorum : 0;
    }
  }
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
 * Someone who inspects or releases a job's lock may want the job to run, which its run marker would silently prevent.
 */
async function warnIfRunMarker(lock: RedisLock, key: string): Promise<void> {
  const marker = key + RUN_MARKER_SUFFIX;
  const info = await lock.inspect(marker).catch(() => null);
  // A job with --places still runs while one of its markers is free, and releasing the others would repeat their runs.
  if (info?.isHeld !== true || info.holders.length < (info.permits?.total ?? 1)) return;
  log(
    `The job still counts as run in this period, because of its run marker ${quoteKey(marker)}. ` +
      'To let it run again, release that marker once the last run has stopped',
  );
}
