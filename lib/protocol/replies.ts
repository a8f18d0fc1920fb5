/** Helpers for decoding replies. A proxy or an incompatible server may send anything, so no type is taken on trust. */

import { isDenial, MasterError } from './errors';

/** Whether ioredis created this error from an error reply, as opposed to a connection failure. */
export function isErrorReply(error: unknown): error is Error {
  return Error.isError(error) && error.name === 'ReplyError';
}

/** How many characters of an unexpected string reply are quoted in an error. */
const MAX_QUOTED_LENGTH = 80;

/**
 * Returns the integer in a reply, or null if there is none within the bounds. Strings are accepted because scripts
 * return large numbers as strings.
 */
export function parseInteger(reply: unknown, min = 0, max = Number.MAX_SAFE_INTEGER): number | null {
  const isNumber = typeof reply === 'number' || (typeof reply === 'string' && /^-?\d{1,16}$/.test(reply));
  const number = isNumber ? Number(reply) : NaN;
  return Number.isSafeInteger(number) && number >= min && number <= max ? number : null;
}

/** Returns an array as it is, and wraps any other reply in one. */
export function asArray(reply: unknown): readonly unknown[] {
  return Array.isArray(reply) ? (reply as readonly unknown[]) : [reply];
}

/** Splits a flat list into tuples of the given size. An incomplete tuple at the end is dropped. */
export function splitIntoTuples(reply: unknown, size: number): readonly (readonly unknown[])[] {
  const elements = asArray(reply);
  const length = Math.floor(elements.length / size);
  return Array.from({ length }, (_, index) => elements.slice(index * size, (index + 1) * size));
}

export function unexpectedReplyError(address: string, reply: unknown): MasterError {
  return new MasterError(
    address,
    'unexpected',
    `sent an unexpected reply: ${describeReply(reply)}; check that the server is compatible with Redis`,
  );
}

/** Describes a reply briefly. The elements of an array are left out, because it may be large. */
function describeReply(reply: unknown): string {
  if (typeof reply === 'string') return JSON.stringify(reply.slice(0, MAX_QUOTED_LENGTH));
  if (typeof reply === 'number') return String(reply);
  if (Array.isArray(reply)) return 'an array';
  return reply === null || reply === undefined ? 'null' : 'a value of an unknown type';
}

/** Resolves to null if the server denies an optional command. See {@link isDenial}. */
export async function nullIfDenied(reply: Promise<unknown>): Promise<unknown> {
  try {
    return await reply;
  } catch (error) {
    if (isDenial(error)) return null;
    throw error;
  }
}
