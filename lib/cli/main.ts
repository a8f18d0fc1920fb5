/** The `redlock` command: dispatches the subcommand, prints warnings and errors, and exits. */
import { closeSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { isatty } from 'node:tty';
import { convertProcessSignalToExitCode } from 'node:util';
import { isLockError, RedisLock } from '..';
import { parseCommandLine } from './commandLine';
import { ExitCode, UsageError } from './exitCodes';
import { helpText } from './help';
import { flushLog, log } from './log';
import { run } from './run';
import { runOperatorCommand } from './operatorCommands';
import { Warnings } from './Warnings';

/** An exit code, or the signal that ended the job or the wait for the lock. */
type Outcome = number | NodeJS.Signals;

/**
 * The signals that `redlock` raises on itself if they ended the job. Others, such as SIGQUIT, would dump Node's core.
 */
const RERAISED_SIGNALS: readonly NodeJS.Signals[] = ['SIGINT', 'SIGTERM', 'SIGHUP', 'SIGALRM', 'SIGUSR1', 'SIGUSR2'];

/**
 * False for `run`, which must never touch `process.stdout`. The first access switches a pipe to non-blocking mode for
 * every process that shares it, and the job would then lose output whenever the reader is slow.
 */
let usesStdout = false;

async function main(): Promise<Outcome> {
  const request = parseCommandLine(process.argv.slice(2), process.env);
  usesStdout = request.kind !== 'run';
  if (usesStdout) process.stdout.on('error', exitOnWriteError);
  if (request.kind === 'help' || request.kind === 'version') {
    process.stdout.write(request.kind === 'help' ? helpText(request.subcommand) : `${readVersion()}\n`);
    return 0;
  }
  const warnings = new Warnings(request);
  let lock: RedisLock | null = null;
  let outcome: Outcome | null = null;
  try {
    lock = new RedisLock(request.config);
    outcome = await (request.kind === 'run'
      ? run(lock, request, warnings.stopHoldingBack)
      : runOperatorCommand(lock, request));
    return outcome;
  } finally {
    // If the outcome is 0 and warnings are still held back, the job was skipped.
    if (outcome !== 0) warnings.stopHoldingBack();
    await lock?.close(null);
  }
}

function readVersion(): string {
  return (JSON.parse(readFileSync(join(__dirname, '../../package.json'), 'utf8')) as { version: string }).version;
}

/** A closed pipe, as in `redlock list | head -1`, is normal and needs no message. A full disk does. */
function exitOnWriteError({ code, message }: NodeJS.ErrnoException): void {
  if (code === 'EPIPE') process.exit(ExitCode.closedPipe);
  log(`The output could not be written: ${message}`);
  void flushLog().then(() => process.exit(ExitCode.notWritten));
}

/** Prints the error as one line, and returns the exit code for it. */
function reportError(error: unknown): number {
  if (!isLockError(error) && !(error instanceof UsageError)) {
    log(`Unexpected error: ${String(error)}`);
    return ExitCode.unexpected;
  }
  log(error.message);
  if (error.code === 'LOCK_TIMEOUT') return ExitCode.held;
  return error.code === 'NO_QUORUM' ? ExitCode.noQuorum : ExitCode.usage;
}

/**
 * Exits explicitly, because an agent loaded through `NODE_OPTIONS` may have timers that would keep the process alive.
 */
async function exit(outcome: Outcome): Promise<never> {
  await flushLog();
  if (usesStdout) await new Promise((resolve) => process.stdout.write('', resolve));
  // On exit, Node restores the terminal settings that it found at startup. That would undo an `stty` in the job, or
  // disturb an editor that was opened in the meantime. Closing the descriptors prevents it.
  for (const fd of [0, 1, 2]) if (isatty(fd)) closeSync(fd);
  if (typeof outcome === 'number') process.exit(outcome);
  // A shell breaks out of a loop on Ctrl+C only if its child was killed by SIGINT. Exit code 130 is not enough.
  if (RERAISED_SIGNALS.includes(outcome)) {
    process.removeAllListeners(outcome);
    process.kill(process.pid, outcome);
  }
  // This is also reached by process 1 of a container, for which the kernel ignores signals that have no handler.
  process.exit(convertProcessSignalToExitCode(outcome));
}

export function runCommand(): void {
  void main().catch(reportError).then(exit);
}
