import { defineScript, type Script } from '../../../lib/protocol/Script';
import { ReplyError } from '../../support/resp';
import { until } from '../../support/until';
import { expectSame } from './expectSame';
import type { Operation, Word } from './Operation';
import type { RealServer } from './RealServer';
import { SimulatedCounterpart } from './SimulatedCounterpart';

/** Runs each operation on a real and on a simulated server, and asserts that the replies match. */
export class ServerPair {
  readonly #simulated = new SimulatedCounterpart();

  constructor(
    private readonly real: RealServer,
    private readonly scripts: ReadonlyMap<string, Script> = new Map(),
  ) {}

  async run(operation: Operation): Promise<void> {
    switch (operation.kind) {
      case 'script': {
        const { name, keys, args } = operation;
        await this.runScript(this.scripts.get(name) as Script, keys, args);
        return;
      }
      case 'command':
        await this.runCommand(operation.words);
        return;
      case 'expire':
        return this.#expire(operation.key);
      case 'reject-writes':
        await this.real.rejectWrites(operation.writeError);
        this.#simulated.rejectWrites(operation.writeError);
        return;
      case 'restrict-keys':
        await this.real.restrictKeys(operation.prefix);
        this.#simulated.restrictKeys(operation.prefix);
    }
  }

  runCommand(words: readonly Word[]): Promise<unknown> {
    return this.runScript(RUN_COMMAND, [], words);
  }

  /** Runs a script with EVALSHA, and falls back to EVAL if the server does not know it. */
  async runScript({ sha, source }: Script, keys: readonly string[], args: readonly Word[]): Promise<unknown> {
    const reply = await this.#send(['EVALSHA', sha, keys.length, ...keys, ...args]);
    if (!(reply instanceof ReplyError) || !reply.message.startsWith('NOSCRIPT')) return reply;
    return this.#send(['EVAL', source, keys.length, ...keys, ...args]);
  }

  /** Asserts that both servers hold the same data. */
  async compareContents(): Promise<void> {
    await this.run({ kind: 'restrict-keys', prefix: null });
    // Any command synchronizes the simulated server's clock with the real one.
    await this.#send(['EVAL', "return 'now'", 0]);
    expectSame(await this.real.contents(), this.#simulated.contents(), 'all keys');
  }

  async #expire(key: string): Promise<void> {
    const isSet = await this.runCommand(['pexpire', key, 1]);
    if (isSet !== 1) return;
    await until(async () => !(await this.real.has(key)), `${key} has expired`);
    // The clock of a virtual machine may go back by 1 or 2 ms, so the simulated server gets a later time.
    const { nowMs } = await this.real.run(['PING']);
    const exists = this.#simulated.run(['EVAL', "return redis.call('exists', KEYS[1])", 1, key], nowMs + 100);
    expectSame(0, exists, `the expired key ${key}`);
  }

  async #send(words: readonly Word[]): Promise<unknown> {
    const { nowMs, reply } = await this.real.run(words);
    expectSame(reply, this.#simulated.run(words, nowMs), JSON.stringify(words));
    return reply;
  }
}

/** Runs one command. It wraps a status reply, which the client could not otherwise tell from a string. */
const RUN_COMMAND = defineScript(`
local reply = redis.pcall(unpack(ARGV))
if type(reply) == 'table' and reply['ok'] then return { 'status', reply['ok'] } end
return reply
`);
