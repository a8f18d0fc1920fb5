/** A Lua script as a connection runs it. */
import { createHash } from 'node:crypto';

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
  /** Whether one command may carry several calls of the script. See `lua/lib/runGroup.lua`. */
  readonly takesGroups: boolean;
}

/** A key or another argument of a script. */
export type ScriptArgument = string | number;

export function defineScript(
  source: string,
  { returnsTokens = false, isTimeCritical = false, takesGroups = false } = {},
): Script {
  const sha = createHash('sha1').update(source).digest('hex');
  return { source, sha, returnsTokens, isTimeCritical, takesGroups };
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
