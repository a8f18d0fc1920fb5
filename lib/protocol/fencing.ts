/**
 * Encodes and decodes the two ways in which a master records a fencing token. Usually the token is proposed as part of
 * an acquire (`lua/lib/fencing.lua`). If too few masters accept it, the client chooses a higher token and
 * writes it in a second round (`lua/writeFencingToken.lua`).
 */
import { MasterError } from './errors';
import { asArray, unexpectedReplyError, parseInteger } from './replies';
import { type ScriptArgument, defineScript } from './Script';
import { type Abstention, abstentionError } from './abstention';
import { LUA } from './scripts.generated';

export const WRITE_FENCING_TOKEN = defineScript(LUA.writeFencingToken);

/** One master's response to a fencing token. */
export type FencingVerdict =
  /** The master has recorded the token, and will accept only higher proposals from now on. */
  | { readonly kind: 'accepted' }
  /** The proposal was too low, or too far ahead. `highest` is the highest token that the master has accepted. */
  | { readonly kind: 'refused'; readonly highest: number }
  | Abstention;

/** Decodes the two elements that follow the key count in the reply to a granted acquire. */
export function decodeFencingVerdict(address: string, status: unknown, highestText: unknown): FencingVerdict {
  if (status === 'accepted') return { kind: status };
  const highest = parseInteger(highestText);
  if (status === 'refused' && highest !== null) return { kind: status, highest };
  return { kind: 'none', error: unexpectedReplyError(address, status) };
}

export function encodeWriteFencingToken(lockToken: string, fencingToken: number): readonly ScriptArgument[] {
  return [lockToken, fencingToken];
}

export function decodeWriteFencingToken(address: string, reply: unknown): FencingVerdict {
  const [status] = asArray(reply);
  if (status === 'accepted') return { kind: status };
  if (status === 'gone')
    return { kind: 'none', error: new MasterError(address, 'unfenced', 'no longer holds the lock') };
  return { kind: 'none', error: abstentionError(address, status) };
}
