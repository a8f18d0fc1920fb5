import { forEachScript } from '../../support/scriptCalls';
import type { Environment } from '../environment/Environment';
import type { Connection } from './Connections';
import { decode, encode } from './resp';
import { SimulatedServer } from './SimulatedServer';

/**
 * Redis reads 16 kB from one connection before it turns to the next, which is about this many scripts. Counting bytes would
 * make a run depend on the host's name and the process ID, which are part of each token.
 */
const COMMANDS_PER_READ = 72;

/**
 * What SCRIPT LOAD costs for a script of average length. A cost that followed the length would let every edit of the Lua
 * shift all later events, and so change the results of the overload table.
 */
const LOAD_COST_IN_SCRIPTS = 1.5;

/** How often a hung server checks whether it may continue. */
const HANG_POLL_MS = 5;

/** What a client has sent, and the server has not read yet. */
interface Input {
  readonly commands: (readonly string[])[];
  /** The client has closed the connection. The server notices that when it replies, and discards the rest. */
  isClosed: boolean;
}

/**
 * A simulated server with a finite capacity. Like Redis, it serves its connections in turn, and sends the replies after
 * each pass over them. Requests that arrive faster than it can run them therefore queue up.
 */
export class LimitedServer extends SimulatedServer {
  readonly #environment: Environment;
  readonly #scriptMs: number;
  readonly #inputs = new Map<Connection, Input>();
  /** The replies of the current pass, by the function that sends them. Null while the server is idle. */
  #replies: Map<(text: string) => void, string> | null = null;

  /** @param locksPerSecond how many pairs of an acquire and a release the server can run */
  constructor(environment: Environment, name: string, locksPerSecond: number) {
    super(environment, name, 1);
    this.hasReplica = false;
    this.#environment = environment;
    this.#scriptMs = 1000 / (2 * locksPerSecond);
  }

  override accept(send: (text: string) => void, onEnd: () => void): Connection {
    const connection = super.accept(
      (text) => this.#replies?.set(send, (this.#replies.get(send) ?? '') + text),
      () => {
        this.#inputs.delete(connection);
        onEnd();
      },
    );
    return connection;
  }

  override disconnect(connection: Connection): void {
    const input = this.#inputs.get(connection);
    if (input === undefined) super.disconnect(connection);
    else input.isClosed = true;
  }

  override receive(connection: Connection, text: string): void {
    const input = this.#inputs.get(connection) ?? { commands: [], isClosed: false };
    input.commands.push(...decode(text));
    this.#inputs.set(connection, input);
    if (this.#replies === null) this.#runPass();
  }

  #runPass(): void {
    const replies = new Map<(text: string) => void, string>();
    this.#replies = replies;
    let passMs = 0;
    if (this.isRunning) for (const [connection, input] of this.#inputs) passMs += this.#serve(connection, input);
    else passMs = HANG_POLL_MS;

    this.#environment.schedule(this.#environment.nowMs + passMs, () => {
      for (const [send, text] of replies) send(text);
      this.#replies = null;
      if (this.#inputs.size > 0) this.#runPass();
    });
  }

  /** Runs one read's worth of commands, and returns how long they took. */
  #serve(connection: Connection, { commands, isClosed }: Input): number {
    let scripts = 0;
    for (const words of commands.splice(0, COMMANDS_PER_READ)) {
      const text = encode([...words]);
      super.receive(connection, text);
      scripts += costInScripts(words);
      // A group costs as much as its calls would alone, so that the capacity does not depend on how they are sent.
      forEachScript(text, (callCount) => (scripts += callCount - 1));
    }
    if (isClosed) super.disconnect(connection);
    if (isClosed || commands.length === 0) this.#inputs.delete(connection);
    return scripts * this.#scriptMs;
  }
}

/** A rough model in which all scripts cost the same. HELLO also stands for accepting the connection. */
function costInScripts([name = '', subcommand = '']: readonly string[]): number {
  if (/^(eval|hello|info)/i.test(name)) return 1;
  return /^load$/i.test(subcommand) ? LOAD_COST_IN_SCRIPTS : 0.15;
}
