/**
 * Starts the job and tracks its processes: the command itself, and everything that the command starts.
 *
 * The lock has to last until all of them have exited, and all of them have to be terminated if it is lost. Unix offers
 * no reliable way to list descendants, because an orphan loses the link to its parent. So several criteria are
 * combined:
 *
 * - **A pipe** that every process inherits. It closes when the last one exits, even one that belongs to another user.
 * - **A marker file** that every process inherits. Through `/proc`, it identifies processes that have left the session.
 * - **The session**, for programs such as `ssh` and Python's `subprocess`, which close inherited files. The job
 *   normally gets a session of its own. At a terminal it has to share one, and **an environment variable** identifies
 *   it there.
 *
 * A daemon that closes all files and also starts a new session escapes, as it does from `flock`.
 */
import { spawn, type ChildProcess, type StdioOptions } from 'node:child_process';
import { readlinkSync } from 'node:fs';
import type { Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { quoteKey } from '../contract/printable';
import type { RunRequest } from './commandLine';
import { listProcesses, readProcess, readProcFile, type ProcessInfo } from './procfs';
import type { Watchdog, WatchedJob } from './Watchdog';

/**
 * The lowest descriptor for the pipe and the marker file. Scripts overwrite low numbers with their own redirections,
 * and a much higher number would exceed a small limit on open files.
 */
const MIN_DESCRIPTOR = 50;

/** How often to check for processes that have closed the pipe but are still running. */
const POLL_INTERVAL_MS = 200;

/**
 * Identifies the job at a terminal. The name includes the PID, so that a nested `redlock run` does not overwrite it.
 */
const JOB_VARIABLE = `REDLOCK_WORK_${process.pid}`;

/** The signals that ask a process to exit. Others may mean something else, as SIGHUP does to a server. */
const TERMINATION_SIGNALS: readonly NodeJS.Signals[] = ['SIGINT', 'SIGTERM', 'SIGQUIT'];

/** How the command itself ended. Its background processes may still be running. */
export type CommandEnd =
  | { readonly code: number }
  | { readonly signal: NodeJS.Signals }
  /** The command could not be started. */
  | { readonly error: NodeJS.ErrnoException };

/** `group` is the command's process group. `others` are the processes that have left it, as `timeout` does. */
type Recipients = 'all' | 'group' | 'others';

export class ProcessTree {
  /** Resolves when the command itself has exited, or has failed to start. */
  readonly commandExit: Promise<CommandEnd>;
  /** The PID of the command, or 0 if it could not be started. */
  readonly pid: number;
  readonly #markerDescriptor: number;
  /** The process group of the command. */
  readonly #group: number;
  /** The job's own session, whose ID is also that of the process group. Null at a terminal. */
  readonly #jobSession: number | null;
  readonly #redlockSession = readProcess('self')?.session ?? 0;
  readonly #child: ChildProcess;
  readonly #pipe: Socket | undefined;
  /** Who has been asked to exit so far. Many servers skip their graceful shutdown if they are asked twice. */
  #askedToExit: 'nobody' | 'group' | 'all' = 'nobody';

  /**
   * @param inherited the descriptors above 2 that the command should inherit
   * @throws if spawning fails synchronously, for example because an argument is too long
   */
  constructor(
    { command, args, ttlMs, key }: RunRequest,
    env: NodeJS.ProcessEnv,
    inherited: readonly number[],
    watchdog: Watchdog,
  ) {
    const { isAtTerminal, markerFile } = watchdog;
    const passedOn = stdioBelowPipe(inherited);
    const pipeDescriptor = passedOn.length;
    const child = spawn(command, [...args], {
      stdio: [...passedOn, 'pipe', markerFile] as StdioOptions,
      env: isAtTerminal ? { ...env, [JOB_VARIABLE]: '1' } : env,
      detached: !isAtTerminal,
    });
    this.#child = child;
    this.pid = child.pid ?? 0;
    this.#markerDescriptor = pipeDescriptor + 1;
    this.#jobSession = isAtTerminal ? null : this.pid;
    this.#group = this.#jobSession ?? readProcess('self')?.group ?? 0;
    // `stdio` is missing if spawning failed because this process has too many open files.
    this.#pipe = (child.stdio as readonly unknown[] | undefined)?.[pipeDescriptor] as Socket | undefined;
    this.#pipe?.on('error', () => {}).resume();
    this.commandExit = new Promise((resolve) => {
      child.once('exit', (code, signal) => resolve(signal === null ? { code: code ?? 0 } : { signal }));
      child.once('error', (error) => resolve({ error }));
    });
    if (this.pid !== 0) watchdog.watch(this.#identity(), ttlMs, quoteKey(key));
  }

  /** Resolves when the command and everything that it started have exited. */
  async waitForExit(): Promise<void> {
    if ('error' in (await this.commandExit)) return;
    const pipe = this.#pipe;
    if (pipe?.closed === false) await new Promise((resolve) => pipe.once('close', resolve));
    while (this.processes().length > 0) await sleep(POLL_INTERVAL_MS);
  }

  /** The running processes of the job, oldest first. Always empty without `/proc`. */
  processes(): readonly ProcessInfo[] {
    if (this.pid === 0) return [];
    // Parents are listed before their children, so a child can be recognised by a parent that was found earlier.
    const found = new Map<number, ProcessInfo>();
    for (const info of listProcesses()) {
      if (this.#belongsBySession(info, found) || this.#hasMarkerFile(info.pid)) found.set(info.pid, info);
    }
    return [...found.values()];
  }

  /** Closes the pipe, once `redlock` no longer waits for the remaining processes. */
  stopWaiting(): void {
    this.#pipe?.destroy();
  }

  /**
   * Forwards a signal to the command's process group, as a terminal would. Once the command has exited, nobody is left
   * to relay signals to its background processes, so all of them receive it.
   */
  forward(signal: NodeJS.Signals): void {
    const recipients = this.#isCommandRunning() ? 'group' : 'all';
    this.#recordSignal(signal, recipients);
    this.#send(signal, recipients);
  }

  /** Records a signal that the job received directly: from the terminal for its group, or else from systemd for all. */
  recordBroadcast(signal: NodeJS.Signals): void {
    this.#recordSignal(signal, this.#jobSession === null ? 'group' : 'all');
  }

  /** Sends SIGTERM to the processes that have not been asked to exit yet. */
  terminateRest(): void {
    if (this.#askedToExit !== 'all') this.#send('SIGTERM', this.#askedToExit === 'nobody' ? 'all' : 'others');
    this.#askedToExit = 'all';
  }

  /** Signals every process, and returns the PIDs that could not be signalled because another user owns them. */
  signalAll(signal: 'SIGTERM' | 'SIGKILL' | 'SIGCONT'): readonly number[] {
    if (signal !== 'SIGCONT') this.#askedToExit = 'all';
    return this.#send(signal, 'all');
  }

  #identity(): WatchedJob {
    return {
      pid: this.pid,
      session: this.#jobSession ?? this.#redlockSession,
      variable: this.#jobSession === null ? JOB_VARIABLE : null,
      markerDescriptor: this.#markerDescriptor,
    };
  }

  #recordSignal(signal: NodeJS.Signals, recipients: 'group' | 'all'): void {
    if (TERMINATION_SIGNALS.includes(signal) && this.#askedToExit !== 'all') this.#askedToExit = recipients;
  }

  /** Returns the PIDs that belong to another user. */
  #send(signal: NodeJS.Signals, recipients: Recipients): readonly number[] {
    const ownGroup = this.#jobSession;
    if (this.pid === 0) return [];
    // Signalling the group in one call also reaches a process that is being forked at this moment. At a terminal this
    // is not possible, because `redlock` and the rest of the shell's pipeline are in the same group.
    if (ownGroup !== null && recipients !== 'others') trySignal(-ownGroup, signal);
    if (ownGroup !== null && recipients === 'group') return [];
    return this.processes().flatMap(({ pid, group }) => {
      const isRecipient = recipients === 'all' || recipients === (group === this.#group ? 'group' : 'others');
      // Members of the job's own group were signalled above. Signal 0 only finds out whether that was permitted.
      return !isRecipient || trySignal(pid, group === ownGroup ? 0 : signal) ? [] : [pid];
    });
  }

  #isCommandRunning(): boolean {
    return this.#child.exitCode === null && this.#child.signalCode === null;
  }

  #belongsBySession({ pid, parent, session }: ProcessInfo, found: ReadonlyMap<number, ProcessInfo>): boolean {
    if (this.#jobSession !== null) return session === this.#jobSession;
    if (pid === this.pid && this.#isCommandRunning()) return true;
    if (session !== this.#redlockSession) return false;
    // The parent identifies a process started with `env -i`, and the variable identifies an orphan.
    return found.has(parent) || `\0${readProcFile(`${pid}/environ`)}`.includes(`\0${JOB_VARIABLE}=`);
  }

  #hasMarkerFile(pid: number): boolean {
    try {
      return readlinkSync(`/proc/${pid}/fd/${this.#markerDescriptor}`) === `/proc/${process.pid}/stat`;
    } catch {
      // The process has no such descriptor, has exited, or belongs to another user.
      return false;
    }
  }
}

/**
 * Builds the `stdio` entries up to the first two free descriptors, which are for the pipe and the marker file. The list
 * goes no further, because spawning fails if it exceeds the limit on open files. Higher descriptors are inherited
 * anyway.
 */
function stdioBelowPipe(inherited: readonly number[]): readonly ('inherit' | 'ignore')[] {
  let length = MIN_DESCRIPTOR;
  while (inherited.includes(length) || inherited.includes(length + 1)) length += 1;
  return Array.from({ length }, (_, fd) => (fd <= 2 || inherited.includes(fd) ? 'inherit' : 'ignore'));
}

/** Returns false only if the process belongs to another user. A process that has already exited counts as signalled. */
function trySignal(pid: number, signal: NodeJS.Signals | 0): boolean {
  try {
    return process.kill(pid, signal);
  } catch (error) {
    return (error as NodeJS.ErrnoException).code !== 'EPERM';
  }
}
