/**
 * A Lua script as a connection runs it, and the adjustments that a script needs in a Redis Cluster.
 *
 * In a cluster, three voting slots act as masters. Every key of one voting slot begins with that slot's hash tag. Only
 * the connection and the scripts see the tag: the functions here add it on the way out and remove it on the way back.
 */
import { createHash } from 'node:crypto';
import { GUARD_KEY, ROUTING_KEY } from './constants';

export interface Script {
  readonly source: string;
  readonly sha: string;
  /** Whether the reply contains whole lock tokens. Those are secrets, so such a reply must not be logged or traced. */
  readonly returnsTokens: boolean;
  /**
   * Whether the script is written by the end of its tick, and not of its turn. In a process that computes in chunks, a
   * renewal would otherwise wait for one chunk and its reply for the next, which can lose the lock.
   */
  readonly isTimeCritical: boolean;
}

/** A key or another argument of a script. */
export type ScriptArgument = string | number;

export function defineScript(source: string, { returnsTokens = false, isTimeCritical = false } = {}): Script {
  return { source, sha: createHash('sha1').update(source).digest('hex'), returnsTokens, isTimeCritical };
}

/** The results of {@link withHashTag}, by hash tag and SHA-1 of the original. */
const taggedScripts = new Map<string, Script>();

/**
 * Returns the variant of a script for one voting slot. It uses the guard record of that slot, and has the tag in the
 * variable of `lua/lib/hashTag.lua`.
 */
export function withHashTag(script: Script, hashTag: string): Script {
  if (hashTag === '') return script;
  const cached = taggedScripts.get(hashTag + script.sha);
  if (cached !== undefined) return cached;

  const source = script.source
    .replaceAll(`'${GUARD_KEY}'`, `'${hashTag}${GUARD_KEY}'`)
    .replace("local hashTag = ''", `local hashTag = '${hashTag}'`);
  const tagged = defineScript(source, script);
  taggedScripts.set(hashTag + script.sha, tagged);
  return tagged;
}

/**
 * Adds the hash tag to the keys among the arguments of a script.
 *
 * A script without keys gets {@link ROUTING_KEY}. Otherwise any node would run it, including one that no longer serves
 * the slot. That key never exists, so a node that is migrating the slot, and may have only some of its locks, replies
 * ASK.
 */
export function tagKeys(hashTag: string, numKeys: number, args: readonly ScriptArgument[]): readonly ScriptArgument[] {
  if (hashTag === '') return args;
  if (numKeys === 0) return [hashTag + ROUTING_KEY, ...args];
  return args.map((arg, index) => (index < numKeys ? `${hashTag}${arg}` : arg));
}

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

/** Returns a Redis glob pattern that matches only this text. */
export function escapeGlob(text: string): string {
  return text.replace(/[\\*?[\]]/g, '\\$&');
}

/** Runs a script whatever the master's state, and without an admission proof. The admission itself needs this. */
export type RunScript = (script: Script, keys: readonly string[], args: readonly ScriptArgument[]) => Promise<unknown>;

/**
 * Concatenates two lists of script arguments. It uses a loop because every acquire and release calls it: `concat` is
 * slower on such short arrays, and spreading both would allocate room for elements that are never added.
 */
export function joinArguments(
  first: readonly ScriptArgument[],
  rest: readonly ScriptArgument[],
): readonly ScriptArgument[] {
  const joined = new Array<ScriptArgument>(first.length + rest.length);
  for (let index = 0; index < joined.length; index += 1)
    joined[index] = (index < first.length ? first[index] : rest[index - first.length]) as ScriptArgument;
  return joined;
}
