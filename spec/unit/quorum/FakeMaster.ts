import { MasterError } from '../../../lib/protocol/errors';
import type { Script, ScriptArgument } from '../../../lib/protocol/Script';
import { NOT_ADMITTED_REPLY } from '../../../lib/protocol/constants';
import { EXTEND } from '../../../lib/protocol/extend';
import { ACQUIRE_MULTI, ACQUIRE_MUTEX, ACQUIRE_PERMIT } from '../../../lib/protocol/lockKinds';
import { RELEASE } from '../../../lib/protocol/release';
import { REPAIR } from '../../../lib/protocol/repair';
import { VERIFY } from '../../../lib/protocol/verify';
import { FakeVoter } from './FakeVoter';

/** The scripts that a FakeMaster understands. */
export type Command = 'acquire' | 'extend' | 'release' | 'repair' | 'verify';

const COMMANDS: ReadonlyMap<string, Command> = new Map([
  [ACQUIRE_MUTEX.sha, 'acquire'],
  [ACQUIRE_MULTI.sha, 'acquire'],
  [ACQUIRE_PERMIT.sha, 'acquire'],
  [EXTEND.sha, 'extend'],
  [RELEASE.sha, 'release'],
  [REPAIR.sha, 'repair'],
  [VERIFY.sha, 'verify'],
]);

/** A stand-in for `Master` that keeps its locks in a Map, and can fail in several ways. */
export class FakeMaster extends FakeVoter {
  readonly tokens = new Map<string, string>();
  readonly commands: Command[] = [];
  /**
   * A `cut` master runs each script but loses the reply. A `late` master holds its replies until {@link sendReplies}.
   */
  state: 'ready' | 'unavailable' | 'cut' | 'late' = 'ready';
  isAdmitted = true;
  #delayedReplies: (() => void)[] = [];

  get orphanNames(): readonly string[] {
    return this.addedOrphans.map(({ token, ttlMs }) => `${token} for ${ttlMs} ms`);
  }

  async run({ sha }: Script, numKeys: number, args: readonly ScriptArgument[]): Promise<unknown> {
    const command = COMMANDS.get(sha);
    if (command === undefined) throw new Error('an unknown script');
    if (this.state === 'unavailable') throw new MasterError(this.address, 'unreachable', 'refused');
    this.commands.push(command);
    const [token, ...rest] = args.slice(numKeys).map(String);
    const previousToken = (command === 'extend' ? rest[5] : command === 'verify' ? rest[0] : '') ?? '';
    const isLeaseValid = command === 'extend' && rest[1] === '1';
    const reply = this.#reply(command, args.slice(0, numKeys).map(String), String(token), previousToken, isLeaseValid);
    if (this.state === 'cut') throw new MasterError(this.address, 'unreachable', 'reset', { mayHaveRun: true });
    if (this.state === 'late') await new Promise<void>((resolve) => this.#delayedReplies.push(resolve));
    return reply;
  }

  /** Sends the delayed replies, and stops delaying new ones. */
  sendReplies(): void {
    this.state = 'ready';
    for (const send of this.#delayedReplies.splice(0)) send();
  }

  #reply(
    command: Command,
    keys: readonly string[],
    token: string,
    previousToken: string,
    isLeaseValid: boolean,
  ): unknown {
    // An adoption replaces the previous holder's token.
    for (const key of keys)
      if (previousToken !== '' && this.tokens.get(key) === previousToken) this.tokens.set(key, token);
    const isOurs = keys.every((key) => this.tokens.get(key) === token);
    // A master that restarted with its data may confirm a valid lock even before it is admitted again.
    const canConfirm = isOurs && (isLeaseValid || command === 'verify');
    if (!this.isAdmitted && !canConfirm) return [NOT_ADMITTED_REPLY];
    switch (command) {
      // A key holds only one token here, so a repair cannot add its own beside another.
      case 'repair':
      case 'acquire':
        if (!isOurs && keys.some((key) => this.tokens.has(key))) return ['taken', 500, -1];
        for (const key of keys) this.tokens.set(key, token);
        return keys.length;
      case 'extend':
        return isOurs ? keys.length : 0;
      case 'release':
        if (isOurs) for (const key of keys) this.tokens.delete(key);
        return isOurs ? keys.length : 0;
      case 'verify':
        return isOurs ? 1 : 0;
    }
  }
}
