/** The calls that one client makes with one library. Every library gets the same workload. */
import { setTimeout as sleep } from 'node:timers/promises';
import { nowMs } from '../clock';
import { Random } from '../../support/Random';
import type { WorkerLog } from '../WorkerLog';
import { SHARED_KEYS, type ClientEvent, type LibraryName, type Role } from './history';
import type { Grant, WithLock } from './libraries';
import { CLIENTS } from './rules';

const WAIT_MS = 5000;
/** How often a holder checks whether it still has its lock. */
const CHECK_MS = 100;
/** The rivals start late, so that each long lock goes to its own client first. */
const RIVAL_DELAY_MS = 5000;

export class Workload {
  readonly #holds = new Set<Promise<void>>();
  #isStopping = false;
  #onLongLock = (): void => {};

  /** @param say receives the errors of failed calls */
  constructor(
    private readonly client: number,
    private readonly library: LibraryName,
    private readonly withLock: WithLock,
    private readonly log: WorkerLog<ClientEvent>,
    private readonly say: (line: string) => void,
  ) {}

  /** Starts the calls, and resolves when the client holds its long lock. */
  start(): Promise<void> {
    const { client } = this;
    let freeKeys = 0;
    void this.#repeat('free', 400, 600, () => this.#call('free', `free${client}.${(freeKeys += 1)}`, WAIT_MS, 0));
    for (const key of SHARED_KEYS) {
      void this.#repeat(key, 500, 1100, (random) => this.#call('shared', key, WAIT_MS, random.integer(50, 250)));
    }
    void this.#repeat('long', 500, 1000, () => this.#call('long', `long${client}`, WAIT_MS, Infinity));
    const challenge = (): Promise<void> => this.#call('rival', `long${(client + 1) % CLIENTS}`, 0, 200);
    void sleep(RIVAL_DELAY_MS).then(() => this.#repeat('rival', 800, 1600, challenge));
    return new Promise((resolve) => (this.#onLongLock = resolve));
  }

  /** Resolves when the current holds are logged. It does not wait for calls, because those of a peer may hang. */
  async stop(): Promise<void> {
    this.#isStopping = true;
    await Promise.all(this.#holds);
  }

  /** Repeats a call, with a random pause before each one. The pauses are the same for every library. */
  async #repeat(name: string, minMs: number, maxMs: number, call: (random: Random) => Promise<void>): Promise<void> {
    const random = new Random(this.client, name);
    while (!this.#isStopping) {
      await sleep(random.integer(minMs, maxMs));
      await call(random);
    }
  }

  async #call(role: Role, key: string, timeoutMs: number, workMs: number): Promise<void> {
    try {
      await this.withLock(key, timeoutMs, (grant) => {
        if (role === 'long') this.#onLongLock();
        const hold = this.#hold(role, key, workMs, grant).finally(() => this.#holds.delete(hold));
        this.#holds.add(hold);
        return hold;
      });
    } catch (error) {
      if (role !== 'rival') this.say(`${key}: ${String(error)}`);
    }
  }

  /**
   * Works until `workMs` has passed or the library reports a loss. The hold lasts until the last check at which no loss
   * was reported, or for as long as the library promised at that check.
   */
  async #hold(role: Role, key: string, workMs: number, grant: Grant): Promise<void> {
    const fromMs = nowMs();
    let heldUntilMs = fromMs;
    let lostAtMs: number | null = null;
    for (;;) {
      // The clock is read first, so that a stall between these lines cannot lengthen the hold.
      const checkedMs = nowMs();
      const remainingMs = grant.remainingMs();
      if (grant.isLost()) {
        lostAtMs = checkedMs;
        break;
      }
      heldUntilMs = checkedMs + remainingMs;
      if (this.#isStopping || checkedMs >= fromMs + workMs) break;
      await sleep(Math.min(CHECK_MS, fromMs + workMs - checkedMs));
    }
    const { client, library } = this;
    const toMs = Math.min(heldUntilMs, nowMs());
    this.log.write({ kind: 'hold', client, library, role, key, token: grant.token, fromMs, toMs, lostAtMs });
  }
}
