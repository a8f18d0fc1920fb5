/**
 * Stand-ins for hosted services that restrict scripts. Each is a proxy in front of a real Redis 7 or later, and enforces
 * the rules that the vendor documents. Passing on a stand-in does not prove that the service itself works.
 */
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { connect, createServer, type AddressInfo, type Socket } from 'node:net';
import { slotOf } from '../simulation/cluster/slots';
import { freePort } from './freePort';
import { RedisServer } from './RedisServer';
import { encodeCommand, parseReply } from './resp';
import { PATIENT_MS, until } from './until';

type Words = readonly (string | number)[];

interface ScriptCall {
  readonly source: string;
  readonly keys: readonly string[];
}

interface Rules {
  /** Returns the source to run in place of a script, or the error with which the service rejects the call. */
  script(call: ScriptCall): string | Error;
  /** Returns the command to run in place of any other command; null to run it as it is. */
  command?(name: string, args: readonly string[]): Words | null;
}

export class RestrictedServer {
  readonly host = '127.0.0.1';
  readonly #listener = createServer({ noDelay: true }, (client) => this.#serve(client));
  readonly #sockets = new Set<Socket>();
  /** The proxy keeps the script cache itself, because the real server only sees rewritten scripts. */
  readonly #sources = new Map<string, string>();

  private constructor(
    readonly backend: RedisServer,
    private readonly rules: Rules,
  ) {}

  /**
   * Like ElastiCache Serverless: a cluster of one node, on which a script needs a key, and may use only the keys and
   * channels of that key's slot. Redis itself checks the slots of a script that begins with `#!lua`. INFO has no uptime
   * for scripts.
   *
   * @param forbidden the commands that scripts may not call, in lower case
   */
  static async sameSlot(forbidden: readonly string[] = []): Promise<RestrictedServer> {
    const check = `
      ${forbid(forbidden)}
      ${hideFromInfo('uptime_in_%a+')}
      local slotCheck = name == 'publish' and server.pcall('exists', first)
      return type(slotCheck) == 'table' and slotCheck`;
    const standIn = await RestrictedServer.#start(await startOneNodeCluster(), {
      script: ({ source, keys }) =>
        keys.length === 0
          ? new Error('ERR Lua scripts without any input keys are not supported.')
          : `#!lua\n${withCommandCheck(check, source)}`,
      command: (name, [subcommand = '']) =>
        name === 'WAIT' || (name === 'CLIENT' && /^(id|info|kill)$/i.test(subcommand))
          ? failWith(`ERR unknown command '${name}'`)
          : null,
    });
    await standIn.backend.command('CONFIG', 'SET', 'cluster-announce-port', standIn.port);
    return standIn;
  }

  /** Like Dragonfly: a script may use only its declared keys, unless its first line has a flag. INFO has no run id. */
  static async declaredKeys(): Promise<RestrictedServer> {
    const keyCheck = `
      if string.find(' time scan publish pubsub ', ' ' .. name .. ' ', 1, true) then return nil end
      for _, key in ipairs(KEYS) do
        if key == first then return nil end
      end
      return { err = 'ERR script tried accessing undeclared key' }`;
    const infoWithoutRunId = "return (string.gsub(redis.call('info', unpack(ARGV)), 'run_id:%w+\\r\\n', ''))";
    return RestrictedServer.#start(await RedisServer.start(), {
      script({ source }) {
        const hasFlag = /^\s*--!df flags=\S*allow-undeclared-keys/.test(source);
        return withCommandCheck(hideFromInfo('run_id') + (hasFlag ? '' : keyCheck), source);
      },
      command: (name, args) => (name === 'INFO' ? ['EVAL', infoWithoutRunId, 0, ...args] : null),
    });
  }

  /**
   * Like Redis Enterprise with two shards behind one address. A script runs on the shard of its declared keys, and
   * looks for any other key there too, without an error. It may not call INFO. Each shard is a database of the real
   * server.
   */
  static async sharded(): Promise<RestrictedServer> {
    return RestrictedServer.#start(await RedisServer.start(), {
      script({ source, keys }) {
        const [slot = 0, ...otherSlots] = new Set(keys.map(slotOf));
        if (otherSlots.length > 0) return new Error("CROSSSLOT Keys in request don't hash to the same slot");
        return `redis.call('select', ${slot < 8192 ? 0 : 1})\n${withCommandCheck(forbid(['info']), source)}`;
      },
    });
  }

  static async #start(backend: RedisServer, rules: Rules): Promise<RestrictedServer> {
    const standIn = new RestrictedServer(backend, rules);
    await once(standIn.#listener.listen(0, standIn.host), 'listening');
    return standIn;
  }

  get port(): number {
    return (this.#listener.address() as AddressInfo).port;
  }

  async stop(): Promise<void> {
    this.#listener.close();
    for (const socket of this.#sockets) socket.destroy();
    await this.backend.stop();
  }

  #serve(client: Socket): void {
    const upstream = connect({ host: this.host, port: this.backend.port, noDelay: true });
    for (const socket of [client, upstream]) {
      this.#sockets.add(socket);
      socket.on('error', () => {});
      socket.on('close', () => {
        this.#sockets.delete(socket);
        client.destroy();
        upstream.destroy();
      });
    }
    upstream.pipe(client);
    let unread = Buffer.alloc(0);
    client.on('data', (chunk: Buffer) => {
      unread = Buffer.concat([unread, chunk]);
      for (let command = parseReply(unread); command !== null; command = parseReply(unread)) {
        unread = unread.subarray(command.end);
        const [name = '', ...args] = command.value as readonly string[];
        upstream.write(encodeCommand(this.#translate(name.toUpperCase(), args)));
      }
    });
  }

  /** Every command becomes exactly one command for the real server, so the replies can pass unchanged. */
  #translate(name: string, args: readonly string[]): Words {
    const [first = '', second = '', ...rest] = args;
    if (name === 'SCRIPT' && /^load$/i.test(first)) return ['EVAL', 'return ARGV[1]', 0, this.#cache(second)];
    if (name !== 'EVAL' && name !== 'EVALSHA') return this.rules.command?.(name, args) ?? [name, ...args];

    const source = this.#sources.get(name === 'EVAL' ? this.#cache(first) : first);
    if (source === undefined) return failWith('NOSCRIPT No matching script. Please use EVAL.');
    const outcome = this.rules.script({ source, keys: rest.slice(0, Number(second)) });
    return outcome instanceof Error ? failWith(outcome.message) : ['EVAL', outcome, second, ...rest];
  }

  #cache(source: string): string {
    const sha = createHash('sha1').update(source).digest('hex');
    this.#sources.set(sha, source);
    return sha;
  }
}

/** Starts a real Redis Cluster whose only node serves all slots. */
export async function startOneNodeCluster(): Promise<RedisServer> {
  const ports = ['--cluster-port', String(await freePort()), '--cluster-announce-ip', '127.0.0.1'];
  const server = await RedisServer.start({ args: ['--cluster-enabled', 'yes', ...ports] });
  await server.command('CLUSTER', 'ADDSLOTSRANGE', 0, 16_383);
  const isUp = async (): Promise<boolean> => String(await server.command('CLUSTER', 'INFO')).includes('state:ok');
  await until(isUp, 'the node serves all slots', PATIENT_MS);
  return server;
}

function failWith(message: string): Words {
  return ['EVAL', 'return redis.error_reply(ARGV[1])', 0, message];
}

/** Returns a part of a check that rejects these commands. */
function forbid(names: readonly string[]): string {
  return `if string.find(' ${names.join(' ')} ', ' ' .. name .. ' ', 1, true) then
    return { err = 'ERR This Redis command is not allowed from script' }
  end`;
}

/** Returns a part of a check that answers INFO without the fields whose names match a Lua pattern. */
function hideFromInfo(field: string): string {
  return `if name == 'info' then return (string.gsub(server.call('info', first), '${field}:%w+\\r\\n', '')) end`;
}

/**
 * Makes a script submit each of its commands to a check.
 *
 * @param check Lua that sees the command's `name` and `first` argument, and may return a reply in its place, such as
 *   an error
 */
function withCommandCheck(check: string, source: string): string {
  return `local server = redis
local function check(name, first) ${check} end
local redis = setmetatable({
  pcall = function(...) return check(...) or server.pcall(...) end,
  call = function(...)
    local reply = check(...)
    if type(reply) == 'table' then error(reply) end
    return reply or server.call(...)
  end,
}, { __index = server })
${source}`;
}
