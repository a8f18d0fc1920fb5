/** Applies faults to one master, one at a time, and tracks whether it has recovered from a data loss. */
import { admissionOf } from '../support/guardRecords';
import type { Master } from '../support/Master';
import { sendCommand } from '../support/MasterConnection';
import type { Action } from './Action';
import { KEY_PREFIX } from './keys';
import type { Leftover } from './checker';

type MasterAct = Extract<Action, { on: 'master' }>['act'];

const COMMAND_TIMEOUT_MS = 300;

/** Every master persists its data, so that a kill loses nothing unless the schedule restarts it empty. */
export const PERSISTENT_ARGS: readonly string[] = ['--appendonly', 'yes', '--appendfsync', 'no'];

export class FaultyMaster {
  /** Whether the master has lost its data and may not have recovered yet. */
  #hasLostData = false;
  #last: Promise<unknown> = Promise.resolve();

  constructor(
    private readonly index: number,
    private readonly master: Master,
  ) {}

  /**
   * Runs an action once the previous one has finished. Resolves to whether it went as planned.
   *
   * @param mayLoseData called before a data loss; if it returns false, the master restarts with its data instead
   */
  act(act: MasterAct, mayLoseData: () => Promise<boolean> = () => Promise.resolve(false)): Promise<boolean> {
    const done = this.#last.then(() => this.#act(act, mayLoseData));
    this.#last = done.catch(() => {});
    return done;
  }

  /** Starts or resumes the master with its data. */
  async endFaults(): Promise<void> {
    await this.act('resume');
    await this.act('start');
  }

  /** Whether the master has lost its data and has not been seen admitted since. */
  async hasLostData(): Promise<boolean> {
    if (this.#hasLostData && (await this.#isAdmitted())) this.#hasLostData = false;
    return this.#hasLostData;
  }

  /** The locks on this master. */
  async locks(): Promise<readonly Leftover[]> {
    const keys = (await this.master.command('KEYS', `${KEY_PREFIX}*`)) as readonly string[];
    return Promise.all(
      keys.map(async (key) => {
        const remainingMs = Number(await this.master.command('PTTL', key));
        return { master: `master ${this.index}`, key, remainingMs };
      }),
    );
  }

  async #act(act: MasterAct, mayLoseData: () => Promise<boolean>): Promise<boolean> {
    switch (act) {
      case 'pause':
        await this.master.pause();
        return true;
      case 'resume':
        await this.master.resume();
        return true;
      case 'kill':
        await this.master.kill();
        return true;
      case 'start':
        await this.master.start();
        return true;
      case 'start-empty':
        return this.#loseData(
          mayLoseData,
          () => this.master.restartEmpty(),
          () => this.master.start(),
        );
      case 'flush':
        return this.#loseData(
          mayLoseData,
          () => this.master.command('FLUSHALL'),
          () => this.master.restart(),
        );
    }
  }

  async #loseData(
    mayLoseData: () => Promise<boolean>,
    loseData: () => Promise<unknown>,
    keepData: () => Promise<unknown>,
  ): Promise<boolean> {
    const isAllowed = await mayLoseData();
    this.#hasLostData ||= isAllowed;
    await (isAllowed ? loseData() : keepData());
    return isAllowed;
  }

  /** Whether the master is admitted again. Its guard record was lost with its data, so this shows that it recovered. */
  async #isAdmitted(): Promise<boolean> {
    try {
      return (await admissionOf({ command: (...args) => this.#send(...args) })) === 'admitted';
    } catch {
      return false;
    }
  }

  #send(...args: readonly (string | number)[]): Promise<unknown> {
    return sendCommand({ host: this.master.host, port: this.master.port }, args, COMMAND_TIMEOUT_MS);
  }
}
