/**
 * Encodes the arguments and decodes the replies of `lua/verify.lua`, which checks a lock without extending it.
 */
import type { MasterError } from './errors';
import { asArray } from './replies';
import { type ScriptArgument, defineScript } from './Script';
import { abstentionError } from './abstention';
import { LUA } from './scripts.generated';

export const VERIFY = defineScript(LUA.verify);

/** @param previousTokens the tokens that an adopted lock had before (see `README.md`), which a master may still have */
export function encodeVerify(token: string, previousTokens: readonly string[]): readonly ScriptArgument[] {
  return [token, ...previousTokens];
}

/** Returns whether the master has the lock, or the reason why it cannot say. */
export function decodeVerify(address: string, reply: unknown): boolean | MasterError {
  return reply === 1 || reply === 0 ? reply === 1 : abstentionError(address, asArray(reply)[0]);
}
