/**
 * Rewrites scripts and their keys for two kinds of master:
 *
 * - In a Redis Cluster, three voting slots act as masters. Every key of a voting slot, including its guard record,
 *   begins with that slot's hash tag. Only the connection and the scripts see the tag.
 * - Some hosted services confine each script to one hash slot or shard. The user then puts a hash tag in `key_prefix`.
 *   Wait queues, permits and reader indexes contain the lock's key, so they are in its slot already.
 *
 * Such a service may also put the guard record, the pub/sub channels or the clock out of a script's reach. Each of
 * those is replaced only if it cannot work as it is, so that it stays shared with processes that use the standard name.
 * `connection/restrictions.ts` finds out which those are.
 */
import { CHANNEL_PREFIX, CLOCK_KEY, GUARD_KEY, ROUTING_KEY, VOTING_HASH_TAGS } from '../protocol/constants';
import { defineScript, type Script, type ScriptArgument } from '../protocol/Script';

export interface Replacements {
  /** Whether the guard record is stored under the prefix. It then vouches only for the locks with that prefix. */
  readonly guard: boolean;
  /** Whether the names of the channels contain the prefix. */
  readonly channel: boolean;
  /** Whether scripts read the clock without the TIME command. */
  readonly clock: boolean;
}

/** Whether all keys that begin with this text are in one hash slot. */
export function hasHashTag(prefix: string): boolean {
  return /^[^{]*\{[^}]+\}/.test(prefix);
}

export class ScriptAdapter {
  /** The adapted scripts, by the SHA-1 of the original. */
  readonly #scripts = new Map<string, Script>();

  /**
   * @param prefix begins the key of every lock on this master, and contains a hash tag
   * @param isVotingSlot whether the prefix is the hash tag of a voting slot, which the keys of a call still lack
   */
  constructor(
    private readonly prefix: string,
    private readonly replacements: Replacements = { guard: false, channel: false, clock: false },
    private readonly isVotingSlot = false,
  ) {}

  /** Returns this adapter if it makes those replacements already, so that a reconnection hashes no script again. */
  with({ guard, channel, clock }: Replacements): ScriptAdapter {
    const current = this.replacements;
    if (guard === current.guard && channel === current.channel && clock === current.clock) return this;
    return new ScriptAdapter(this.prefix, { guard, channel, clock }, this.isVotingSlot);
  }

  get guardKey(): string {
    return this.isVotingSlot || this.replacements.guard ? this.prefix + GUARD_KEY : GUARD_KEY;
  }

  script(original: Script): Script {
    let adapted = this.#scripts.get(original.sha);
    if (adapted === undefined) {
      adapted = defineScript(this.#rewrite(original.source), original);
      this.#scripts.set(original.sha, adapted);
    }
    return adapted;
  }

  /**
   * Adapts the keys of a call. A script without keys gets one, or it would be rejected, or run on a node or shard that
   * does not serve the slot. That key never exists, so a node that is migrating the slot, and may have only some of its
   * locks, replies ASK.
   */
  call(numKeys: number, args: readonly ScriptArgument[]): readonly [numKeys: number, args: readonly ScriptArgument[]] {
    if (numKeys === 0) return [1, [this.prefix + ROUTING_KEY, ...args]];
    if (this.isVotingSlot) return [numKeys, args.map((arg, index) => (index < numKeys ? `${this.prefix}${arg}` : arg))];
    if (!this.replacements.guard) return [numKeys, args];
    return [numKeys, args.map((arg, index) => (index < numKeys && arg === GUARD_KEY ? this.guardKey : arg))];
  }

  channel(name: string): string {
    return this.replacements.channel ? CHANNEL_PREFIX + this.prefix + name.slice(CHANNEL_PREFIX.length) : name;
  }

  /** Few scripts contain each text, so a miss is no error. `ScriptAdapter.spec.ts` checks that none is overlooked. */
  #rewrite(original: string): string {
    const { guard, channel, clock } = this.replacements;
    let source = original.replaceAll(`'${GUARD_KEY}'`, luaString(this.guardKey));
    if (this.isVotingSlot) source = source.replace("local hashTag = ''", `local hashTag = ${luaString(this.prefix)}`);
    if (guard) source = source.replace("local guardedPrefix = ''", `local guardedPrefix = ${luaString(this.prefix)}`);
    if (channel) source = source.replaceAll(`'${CHANNEL_PREFIX}'`, luaString(this.channel(CHANNEL_PREFIX)));
    if (clock) {
      // The first line has to stay first, because it holds Dragonfly's flags.
      source = source
        .replace(/(redis\.p?call)\('time'\)/g, 'timeFromKey($1)')
        .replace('\n', `\n${timeFromKey(this.prefix + CLOCK_KEY)}\n`);
    }
    return source;
  }
}

/** The adapters by hash tag. All locks of a process share them, so that each script is hashed only once. */
export const VOTING_SLOT_ADAPTERS: ReadonlyMap<string, ScriptAdapter> = new Map(
  VOTING_HASH_TAGS.map((hashTag) => [hashTag, new ScriptAdapter(hashTag, undefined, true)]),
);

/**
 * Removes the hash tag from the key in a pub/sub message, which has the form `<waiter>:<key>`. Returns null if the
 * message is about another voting slot: a cluster delivers every message to the subscribers of every node.
 */
export function untagMessage(hashTag: string, message: string): string | null {
  if (hashTag === '') return message;
  const keyOffset = message.indexOf(':') + 1;
  return message.startsWith(hashTag, keyOffset)
    ? message.slice(0, keyOffset) + message.slice(keyOffset + hashTag.length)
    : null;
}

/**
 * Returns a Lua function that replies as TIME does, in whole milliseconds: the expiry of a key minus its TTL is the
 * server's time. Its argument is `redis.call` or `redis.pcall`, which decides whether an error is raised or returned.
 */
function timeFromKey(clockKey: string): string {
  return `local function timeFromKey(call)
  local key = ${luaString(clockKey)}
  local ttlMs = call('pttl', key)
  if type(ttlMs) == 'table' then return ttlMs end
  if ttlMs < 1000 then
    local reply = call('set', key, '', 'PX', 60000)
    if reply.err then return reply end
  end
  local expiryMs = call('pexpiretime', key)
  if type(expiryMs) == 'table' then return expiryMs end
  local ms = expiryMs - call('pttl', key)
  return { math.floor(ms / 1000), ms % 1000 * 1000 }
end`;
}

/** Returns a Lua string literal. It has no `$` either, which is special in the replacement text of `String.replace`. */
function luaString(text: string): string {
  const escape = (byte: number): string => `\\${String(byte).padStart(3, '0')}`;
  return `'${text.replace(/[^\w{}:]+/g, (run) => [...Buffer.from(run)].map(escape).join(''))}'`;
}
