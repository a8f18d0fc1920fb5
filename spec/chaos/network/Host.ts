/** A host of a run: a network namespace, in which one process runs at a time. */
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, openSync } from 'node:fs';

/** The folder in which `ip netns` keeps its namespaces. */
export const NAMESPACES = '/run/netns';

export class Host {
  #child: ChildProcess | null = null;

  constructor(
    readonly name: string,
    readonly address: string,
    private readonly log: string,
  ) {}

  /**
   * Starts the host's process. It gets a session of its own, because Linux shares the CPU between sessions, and the
   * hosts would otherwise stall together on a busy machine.
   */
  start(program: string, args: readonly string[]): ChildProcess {
    const log = openSync(this.log, 'a');
    this.#child = spawn('nsenter', [`--net=${NAMESPACES}/${this.name}`, program, ...args], {
      stdio: ['ignore', log, log, 'ipc'],
      detached: true,
      // Redis 8 refuses to start with a locale that is not installed.
      env: { ...process.env, LC_ALL: 'C' },
    });
    closeSync(log);
    return this.#child;
  }

  signal(signal: 'SIGSTOP' | 'SIGCONT'): void {
    this.#child?.kill(signal);
  }

  /**
   * Sends a signal to the process, and waits for its exit.
   *
   * @throws Error if the process has already exited, because the run then did not measure what it claims to
   */
  async stop(signal: 'SIGTERM' | 'SIGKILL'): Promise<void> {
    if (this.#child?.kill(signal) !== true) throw new Error(`${this.name} exited early. See ${this.log}`);
    await once(this.#child, 'exit');
  }
}
