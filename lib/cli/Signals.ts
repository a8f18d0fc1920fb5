import { isatty } from 'node:tty';
import { hasHangup, isHangupIgnored } from './parent';
import { Watchdog } from './Watchdog';
import type { Work } from './Work';

/** Each of them would end this process, while the command goes on without the lock. */
const PASSED = ['SIGINT', 'SIGTERM', 'SIGHUP', 'SIGQUIT', 'SIGALRM', 'SIGUSR1', 'SIGUSR2'] as const;

/**
 * The signals that this process gets. They do not end it, so that it can release the lock. Before the start of the command,
 * they end the wait for the lock. After it, they go to the command.
 */
export class Signals {
  /** Fires for a signal before the command has started. Its reason is the name. */
  readonly beforeStart = new AbortController();
  /** Fires when the command was told to end. */
  readonly stop = new AbortController();
  readonly watchdog = new Watchdog();
  /** Null before the start of the command, and after its end. */
  work: Work | null = null;
  /** Called for SIGCONT. The listener is there before the command starts, or a signal right after that start would be lost. */
  onContinued: (() => void) | null = null;
  /** Whether SIGTERM has come. It reaches the command a moment later, or has reached it before. */
  isTerminated = false;
  readonly #underway = new Set<NodeJS.Signals>();

  constructor() {
    const { isAtTerminal } = this.watchdog;
    // At a terminal, Ctrl+Z stops this process and the command. Elsewhere it would stop this process and its renewals alone.
    if (!isAtTerminal) process.on('SIGTSTP', () => {});
    process.on('SIGCONT', () => this.onContinued?.());
    // The size of the terminal has changed. It ends some web servers.
    process.on('SIGWINCH', () => this.work?.pass('SIGWINCH'));
    // Without a terminal, `nohup` may have started the program that has started this one, and Node forgets that it had to
    // ignore the signal. So only a command that waits for SIGHUP gets it, such as a server.
    const isIgnored = isHangupIgnored();
    const isMeant = !isIgnored && (isAtTerminal || isatty(1) || isatty(2));
    const isHangup = (): boolean => isMeant || (!isIgnored && this.work !== null && hasHangup(this.work.pid, 'SigCgt'));
    for (const signal of PASSED) {
      process.on(signal, () => void ((signal !== 'SIGHUP' || isHangup()) && this.#receive(signal)));
    }
  }

  async #receive(signal: NodeJS.Signals): Promise<void> {
    const { work } = this;
    if (work === null) return this.beforeStart.abort(signal);
    this.isTerminated ||= signal === 'SIGTERM';
    // `timeout` signals its child, and then the group of its child. That is one signal for the command.
    if (this.#underway.has(signal)) return;
    this.#underway.add(signal);
    const wasSent = await this.watchdog.hasSeen(signal);
    this.#underway.delete(signal);
    // It may have ended meanwhile, and another process may get its id.
    if (this.work !== work) return;
    if (wasSent) work.noteSent(signal);
    else work.pass(signal);
    if (signal === 'SIGTERM') this.stop.abort();
  }
}
