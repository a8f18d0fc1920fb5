/**
 * An ioredis command that runs a script without exposing lock tokens.
 *
 * Anyone who knows a token can release its lock. ioredis attaches a command's `args` to errors and publishes them on
 * its `ioredis:command` tracing channel, and tracing tools also read `promise`. So this class encodes the command
 * itself, and leaves only the script and its keys in `args`.
 */

import { Command } from 'ioredis';
import { type ScriptArgument, type Script, withHashTag, tagKeys } from '../Script';

/** Stands for the arguments and replies that are hidden. */
const MASK = '?';

/** Encodes a command in RESP. */
function encode(words: readonly string[]): string {
  // Fast path: assume ASCII, in which the length of a word is its size in bytes.
  const header = `*${words.length}\r\n`;
  let resp = header;
  for (const word of words) resp += `$${word.length}\r\n${word}\r\n`;
  if (Buffer.byteLength(resp) === resp.length) return resp;
  return header + words.map((word) => `$${Buffer.byteLength(word)}\r\n${word}\r\n`).join('');
}

/** @internal Its type belongs to ioredis. */
export class ScriptCall extends Command {
  readonly #resp: string;
  readonly #returnsTokens: boolean;
  /** The real reply, if `promise` resolves to the mask instead. */
  #reply: unknown;

  /**
   * @param hashTag the prefix for the keys if the master is a voting slot; otherwise empty
   * @param useSha whether to send EVALSHA rather than EVAL
   * @param proof the master's admission proof, which is appended to the arguments; null for none
   */
  constructor(
    hashTag: string,
    script: Script,
    useSha: boolean,
    numKeys: number,
    args: readonly ScriptArgument[],
    proof: string | null = null,
  ) {
    const { sha, source, returnsTokens } = withHashTag(script, hashTag);
    const name = useSha ? 'evalsha' : 'eval';
    const taggedArgs = tagKeys(hashTag, numKeys, args);
    // In a cluster, `tagKeys` adds a routing key to a script that has no keys.
    const taggedNumKeys = hashTag === '' ? numKeys : Math.max(1, numKeys);
    const words = [name, useSha ? sha : source, String(taggedNumKeys)];
    for (const arg of taggedArgs) words.push(String(arg));
    if (proof !== null) words.push(proof);

    super(name, [], { replyEncoding: 'utf8' });
    // Keep the script, the number of keys, and the keys.
    this.args = words.slice(1, taggedNumKeys + 3);
    this.args.push(MASK);
    this.#resp = encode(words);
    this.#returnsTokens = returnsTokens;
    if (!returnsTokens) return;
    this.promise = this.promise.then((reply: unknown) => {
      this.#reply = reply;
      return MASK;
    });
  }

  override toWritable(): string {
    return this.#resp;
  }

  /** Takes the promise that `sendCommand` returned for this call, and returns one for the real reply. */
  unmaskReply(masked: Promise<unknown>): Promise<unknown> {
    return this.#returnsTokens ? masked.then(() => this.#reply) : masked;
  }
}
