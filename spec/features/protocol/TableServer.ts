import { expect } from 'chai';
import { Redis } from 'ioredis';
import { defineScript, type RunScript } from '../../../lib/protocol/Script';
import { channelName } from '../../../lib/protocol/waitQueue';
import { LUA } from '../../../lib/protocol/scripts.generated';
import { MasterConnection } from '../../support/MasterConnection';
import { RedisServer } from '../../support/RedisServer';
import { ReplyError } from '../../support/resp';
import { argumentsOf } from './calls';
import { SUBSCRIBED_INSTANCES } from './fixtures/waiters';
import { readKeys, replaceKeys } from './keyspace';
import type { Row } from './Row';
import { withStoppedClock } from './stoppedClock';

export type ScriptName = keyof typeof LUA;

type Situation = Omit<Row, 'rule' | 'reply'>;
type Outcome = Readonly<Record<'reply' | 'after' | 'messages' | 'commands', unknown>>;

/** For each state of a server, the command that begins it and the command that ends it. */
const STATE_COMMANDS = {
  full: ['CONFIG SET maxmemory 1', 'CONFIG SET maxmemory 0'],
  // Nothing can listen on port 0, so the replica keeps its data.
  replica: ['REPLICAOF 127.0.0.1 0', 'REPLICAOF NO ONE'],
} as const;

/** A real server that checks the rows of the scripts' tables, one at a time. */
export class TableServer {
  readonly #caller: MasterConnection;
  /** Prepares and reads the keys. It is another ACL user, because a row may restrict the caller. */
  readonly #admin: MasterConnection;
  readonly #subscriber: Redis;
  #messages: (readonly [string, string])[] = [];

  private constructor(private readonly server: RedisServer) {
    const { host, port } = server;
    this.#caller = new MasterConnection({ host, port });
    this.#admin = new MasterConnection({ host, port, username: 'admin', password: 'secret' });
    this.#subscriber = new Redis({ host, port, connectTimeout: 0 });
    this.#subscriber.on('pmessage', (_pattern: string, channel: string, text: string) => {
      // Scripts publish an empty message to test their permission.
      if (text !== '') this.#messages.push([channel, text]);
    });
  }

  static async start(): Promise<TableServer> {
    const args = ['--user', 'admin', 'on', '>secret', '~*', '+@all'];
    const started = new TableServer(await RedisServer.start({ args }));
    await started.#subscriber.subscribe(...SUBSCRIBED_INSTANCES.map(channelName));
    // The pattern also stands for a monitoring tool, which no script may take for a waiter.
    await started.#subscriber.psubscribe('*');
    return started;
  }

  async stop(): Promise<void> {
    this.#caller.close();
    this.#admin.close();
    this.#subscriber.disconnect();
    await this.server.stop();
  }

  /**
   * @param source what to run in place of the script, such as a mutant of it
   * @throws AssertionError if the script breaks the rule
   */
  async check(name: ScriptName, row: Row, source: string = LUA[name]): Promise<void> {
    const { before = {}, after = before, messages = [] } = row;
    const outcome = await this.run(name, row, source);

    expect(outcome.reply, 'the reply').to.eql(row.reply);
    expect(outcome.after, 'the keys').to.eql(after);
    expect(outcome.messages, 'the messages').to.eql(messages);
    expect(outcome.commands, 'the commands').to.eql(row.commands);
  }

  /** Makes the call of a row, and returns what has happened. */
  async run(name: ScriptName, row: Situation, source: string = LUA[name]): Promise<Outcome> {
    this.#messages = [];
    await replaceKeys(this.#admin, row.before ?? {});
    if (row.commands) await this.#admin.call('CONFIG', 'RESETSTAT');

    const reply = await this.#whileRestricted(row, () => this.#call(name, row, source));

    const commands = row.commands && (await this.#countCommands());
    // The reply to PING follows all messages that the script has published.
    const [keys] = await Promise.all([readKeys(this.#admin), this.#subscriber.ping()]);
    return { reply: withErrorCodes(reply), after: keys, messages: this.#messages, commands };
  }

  async #whileRestricted({ server, acl }: Situation, action: () => Promise<unknown>): Promise<unknown> {
    const switches: (readonly [string, string])[] = server === undefined ? [] : [STATE_COMMANDS[server]];
    if (acl !== undefined) switches.push([`ACL SETUSER default ${acl}`, 'ACL SETUSER default resetkeys ~* +@all']);
    try {
      for (const [begin] of switches) await this.#admin.call(...begin.split(' '));
      return await action();
    } finally {
      for (const [, end] of switches) await this.#admin.call(...end.split(' '));
    }
  }

  /**
   * Returns the reply, which may be an error. Any other failure is thrown, because it says nothing about the script.
   */
  async #call(name: ScriptName, { call, adapt }: Situation, source: string): Promise<unknown> {
    const adapted = withStoppedClock(adapt?.(defineScript(source)).source ?? source);
    const run: RunScript = (script, keys, args) => {
      if (script.source !== LUA[name]) throw new Error(`The row calls another script than ${name}`);
      return this.#caller.call('EVAL', adapted, keys.length, ...keys, ...args);
    };
    try {
      if (typeof call !== 'function') return await run(call.script, call.keys, argumentsOf(call));
      const info = String(await this.#admin.call('INFO', 'replication'));
      return await call(run, /master_replid:(\w+)/.exec(info)?.[1] ?? '');
    } catch (error) {
      const reply = (error as Error).cause ?? error;
      if (reply instanceof ReplyError) return reply;
      throw error;
    }
  }

  async #countCommands(): Promise<Record<string, number>> {
    const stats = String(await this.#admin.call('INFO', 'commandstats'));
    const counts = [...stats.matchAll(/^cmdstat_(?!acl|config|eval)(\w+)[^:]*:calls=([1-9]\d*)/gm)];
    return Object.fromEntries(counts.map(([, command = '', calls]) => [command, Number(calls)]));
  }
}

/** Replaces each known error message in a reply with its code. */
function withErrorCodes(reply: unknown): unknown {
  if (reply instanceof ReplyError) return { error: withErrorCodes(reply.message) };
  if (Array.isArray(reply)) return reply.map(withErrorCodes);
  if (typeof reply !== 'string') return reply;
  if (/NOPERM|ACL failure|The user executing the script/.test(reply)) return 'NOPERM';
  return /^(OUTDATED|REPLACED)\b|\b(OOM|READONLY)\b/.exec(reply)?.[0] ?? reply;
}
