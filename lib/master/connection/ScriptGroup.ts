/**
 * Calls of one script that follow each other in a batch, and are sent as one command. This process then pays for one
 * command, timeout and reply, and the master for one script and one admission check. Any other call is a group of one.
 * `protocol/lua/lib/runGroup.lua` is the master's side.
 */

import { GUARD_KEY } from '../../protocol/constants';
import type { ScriptArgument } from '../../protocol/Script';
import type { ScriptRequest } from '../ServerConnection';

/** One sending of a script. It keeps what is needed to send the script again after an error reply, such as NOSCRIPT. */
export interface Try {
  readonly request: ScriptRequest;
  /** Whether the script is sent with EVALSHA rather than EVAL. */
  readonly useSha: boolean;
  readonly resolve: (reply: unknown) => void;
  readonly fail: (error: Error) => void;
}

/**
 * All masters usually get the same group. Its arguments are stored on those of its first call, so that they are joined
 * and encoded only once. See `ENCODED` in `ScriptCall.ts`.
 */
const JOINED = Symbol('joined');
type Arguments = readonly ScriptArgument[] & { [JOINED]?: { parts: readonly Arguments[]; args: Arguments } };

export class ScriptGroup {
  readonly tries: Try[];

  constructor(readonly first: Try) {
    this.tries = [first];
  }

  /** Adds a call if it differs from the first only in the values of its key and arguments. Returns whether it did. */
  tryAdd(next: Try): boolean {
    const { script, numKeys, args, proof } = this.first.request;
    const { request } = next;
    const isSameCommand = request.script === script && next.useSha === this.first.useSha && request.proof === proof;
    const isAlike = isSameCommand && request.numKeys === numKeys && request.args.length === args.length;
    if (isAlike) this.tries.push(next);
    return isAlike;
  }

  /** The guard record as the only key, the size of a call, and then all calls. A single call is sent as it is. */
  get args(): readonly ScriptArgument[] {
    const first: Arguments = this.first.request.args;
    if (this.tries.length === 1) return first;
    const parts = this.tries.map(({ request }) => request.args);
    const joined = first[JOINED];
    const isSameGroup = joined?.parts.length === parts.length && joined.parts.every((part, i) => part === parts[i]);
    if (isSameGroup) return joined.args;
    const args: ScriptArgument[] = [GUARD_KEY, first.length];
    for (const part of parts) args.push(...part);
    first[JOINED] = { parts, args };
    return args;
  }

  /** The reply to the call with this index. A master that is not admitted has one reply for the whole group. */
  replyAt(index: number, reply: unknown): unknown {
    const isList = this.tries.length > 1 && Array.isArray(reply) && reply.length === this.tries.length;
    return isList ? reply[index] : reply;
  }
}
