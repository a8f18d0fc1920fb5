/** The faults that the demo injects into its masters while the workers write. */
import { nowMs } from '../../spec/chaos/clock';
import type { Master } from '../../spec/support/Master';

/** A state change of one master. */
export interface Change {
  /** `up` means that a hang is over. `back` means that the master has restarted without its data. */
  readonly state: 'hung' | 'up' | 'dead' | 'back';
  /** How many lines had been written. */
  readonly atLine: number;
  /** On the machine's monotonic clock. */
  readonly atMs: number;
}

/**
 * Injects faults as the ledger grows. First master 2 hangs for a while. After half of the lines, masters 1 and 2 are
 * killed. Later, master 1 restarts without its data.
 */
export class Outage {
  /** The changes of each master, in order. */
  readonly changes: readonly Change[][];
  readonly #total: number;
  readonly #log: (text: string) => void;
  #line = 0;
  #injected: Promise<void> = Promise.resolve();

  /**
   * @param total the number of lines that the workers will write
   * @param log prints a message about each fault
   */
  constructor(
    private readonly masters: readonly Master[],
    total: number,
    log: (text: string) => void,
  ) {
    this.changes = masters.map(() => []);
    this.#total = total;
    this.#log = log;
  }

  /** Counts a written line, and injects the next fault if it is due. */
  advance(): void {
    this.#line += 1;
    if (this.masters.length === 0) return;
    if (this.#line === Math.ceil(this.#total * 0.2)) this.#inject(() => this.#hang());
    if (this.#line === Math.ceil(this.#total * 0.3)) this.#inject(() => this.#resume());
    if (this.#line === Math.ceil(this.#total * 0.5)) this.#inject(() => this.#kill());
    if (this.#line === Math.ceil(this.#total * 0.6)) this.#inject(() => this.#restart());
  }

  /**
   * Waits for the faults that are still being injected.
   *
   * @throws Error if a fault could not be injected
   */
  async settled(): Promise<void> {
    await this.#injected;
  }

  #inject(act: () => Promise<void>): void {
    this.#injected = this.#injected.then(act);
    // `settled` reports the error.
    this.#injected.catch(() => {});
  }

  /** Master 2 is killed later, so the run does not depend on when the workers see it as ready again. */
  async #hang(): Promise<void> {
    await this.masters[1]?.pause();
    this.#record(1, 'hung');
    this.#log(`master 2 hangs after line ${this.#line}: it keeps its connections open but does not reply`);
  }

  async #resume(): Promise<void> {
    await this.masters[1]?.resume();
    this.#record(1, 'up');
    this.#log(`master 2 resumes after line ${this.#line}`);
  }

  async #kill(): Promise<void> {
    const atLine = this.#line;
    // Kill the first masters, which would expose a lock that depends on the first master in its configuration.
    await Promise.all(this.masters.slice(0, 2).map((master) => master.kill()));
    for (const index of [0, 1]) this.#record(index, 'dead', atLine);
    const remaining = this.masters.length - 2;
    this.#log(`masters 1 and 2 killed after line ${atLine}: ${remaining} of ${this.masters.length} are left`);
  }

  async #restart(): Promise<void> {
    await this.masters[0]?.restartEmpty();
    this.#record(0, 'back');
    this.#log(`master 1 is back after line ${this.#line} without its data; master 2 stays dead`);
  }

  #record(index: number, state: Change['state'], atLine = this.#line): void {
    this.changes[index]?.push({ state, atLine, atMs: nowMs() });
  }
}
