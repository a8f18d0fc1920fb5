/**
 * Manages the watchdog, a small shell process that runs next to the job and has two tasks.
 *
 * 1. It keeps the job from running without the lock. If `redlock` is killed with SIGKILL, the watchdog terminates the
 *    job before the lock expires. While `redlock` is stopped, the watchdog keeps the job stopped.
 * 2. It reveals whether a signal was broadcast. A terminal signals a whole process group, and systemd signals every
 *    process of a service. The job then has the signal already, and many servers treat a second one as "exit now". Node
 *    cannot tell how a signal was addressed, but a broadcast also kills the watchdog, and Node can see that.
 *
 * The first task needs a process outside `redlock`'s process group, or `kill -9 %1` would kill both. At a terminal, the
 * second task needs one inside that group. So there is a second shell in that case, which only waits for signals.
 */
import { spawn, type ChildProcess } from 'node:child_process';
import { existsSync, openSync } from 'node:fs';
import { setImmediate as nextTick, setTimeout as sleep } from 'node:timers/promises';
import { isAtTerminal } from './parentProcess';
import { WATCHDOG_SCRIPT } from './watchdogScript';

/** systemd signals one process after another. This is how long it may take to reach the watchdog. */
const BROADCAST_WAIT_MS = 200;

/**
 * If a signal killed the watchdog longer ago than this, it is unrelated to the one that `redlock` has just received.
 */
const SAME_SIGNAL_WINDOW_MS = 2_000;

/** The watchdog polls at this fraction of the TTL, but at least once per `MAX_POLL_INTERVAL_MS`. */
const POLL_TTL_FRACTION = 1 / 20;
const MAX_POLL_INTERVAL_MS = 1_000;

/** After `redlock` is killed, the job has this fraction of the TTL between SIGTERM and SIGKILL. */
const GRACE_TTL_FRACTION = 1 / 4;

/** How the watchdog recognises the processes of a job. `ProcessTree` explains why it takes several criteria. */
export interface WatchedJob {
  /** The PID of the command. */
  readonly pid: number;
  readonly session: number;
  /** The environment variable that identifies the job in a shared session. Null if the job has its own session. */
  readonly variable: string | null;
  /** The descriptor at which the job's processes have the marker file open. */
  readonly markerDescriptor: number;
}

/** `supervisor` is in its own session and watches the job. `in-group` exists only at a terminal, to detect signals. */
type Role = 'supervisor' | 'in-group';

export class Watchdog {
  /** Whether the job shares the session and the process group of `redlock`. */
  readonly isAtTerminal = isAtTerminal();
  /** An open file for the job to inherit. Its path contains the PID of this process, so no other job has it open. */
  readonly markerFile = existsSync('/proc/self/stat') ? openSync('/proc/self/stat', 'r') : 'ignore';
  readonly #shells = new Map<Role, ChildProcess>();
  /** The line of parameters for the script, kept for when the supervisor has to be restarted. */
  #parameters = '';
  #isStopped = false;
  /** When each signal last killed one of the shells. */
  readonly #killedAtMs = new Map<NodeJS.Signals, number>();
  /**
   * Resolves when broadcasts can be detected. In an image without `/bin/sh` it resolves too, and there is no watchdog.
   */
  readonly ready = Promise.all([this.#start('supervisor'), this.isAtTerminal && this.#start('in-group')]);

  /** Starts watching a job. `quotedKey` must be a single line. */
  watch({ pid, session, variable, markerDescriptor }: WatchedJob, ttlMs: number, quotedKey: string): void {
    const intervalMs = Math.min(MAX_POLL_INTERVAL_MS, ttlMs * POLL_TTL_FRACTION);
    // A whole number of intervals makes the default period whole seconds, which is all that some versions of `sleep`
    // accept.
    const graceMs = Math.ceil((ttlMs * GRACE_TTL_FRACTION) / intervalMs) * intervalMs;
    const seconds = [intervalMs, graceMs].map((ms) => ms / 1_000);
    const reason = `redlock was killed and can no longer renew the lock ${quotedKey}`;
    const message = `redlock: Terminating the job, because ${reason}`;
    const parameters = [pid, session, variable ?? 'none', markerDescriptor, ...seconds, message];
    this.#parameters = `${parameters.join(' ')}\n`;
    this.#shells.get('supervisor')?.stdin?.write(this.#parameters);
  }

  /** Whether a signal that `redlock` has just received also went to the other processes, and so to the job. */
  async wasBroadcast(signal: NodeJS.Signals): Promise<boolean> {
    const hasKilledShell = (): boolean =>
      performance.now() - (this.#killedAtMs.get(signal) ?? -Infinity) < SAME_SIGNAL_WINDOW_MS;
    if (!hasKilledShell()) {
      await sleep(BROADCAST_WAIT_MS);
      // If this process stalled, the timer fires before the shell's exit event is delivered. Let that event through.
      await nextTick();
    }
    const wasBroadcast = hasKilledShell();
    this.#killedAtMs.delete(signal);
    return wasBroadcast;
  }

  /**
   * Call it before `redlock` exits. Otherwise the watchdog would kill what the job has left running under `--close`.
   */
  stop(): void {
    this.#isStopped = true;
    for (const shell of this.#shells.values()) shell.kill('SIGKILL');
  }

  /** Starts a shell, and restarts it whenever a signal kills it. Resolves when it is running or has failed to start. */
  #start(role: Role): Promise<void> {
    const isSupervisor = role === 'supervisor';
    const shell = spawn('/bin/sh', ['-c', WATCHDOG_SCRIPT], {
      detached: isSupervisor,
      // A shell prints an error if its working directory has been deleted, and cron would mail that.
      cwd: '/',
      stdio: ['pipe', 'pipe', 'inherit', this.markerFile],
    });
    this.#shells.set(role, shell);
    shell.stdin?.on('error', () => {}).write(isSupervisor ? this.#parameters : '');
    // Until it prints its first line, the shell may still be in `redlock`'s process group, which the job may not be in.
    // A signal that kills it that early therefore proves nothing.
    let isReady = false;
    shell.stdout?.once('data', () => (isReady = true));
    shell.on('exit', (_, signal) => {
      if (signal === null || this.#isStopped) return;
      if (isReady) this.#killedAtMs.set(signal, performance.now());
      void this.#start(role);
    });
    return new Promise((resolve) => {
      shell.on('error', () => resolve()).on('exit', () => resolve());
      shell.stdout?.once('data', () => resolve());
    });
  }
}
