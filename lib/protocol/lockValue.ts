import { randomUUID } from 'node:crypto';
import { LONGEST_OWNER } from '../config/LockOptions';
import { MasterError, unsound } from '../master/MasterError';
import { unreadable } from '../master/replies';
import { withKind, type LockKind } from './lockKind';
import { UNSOUND } from './record';

/**
 * What a key of a lock holds, format 1: the token of its holder. That is a secret UUID, and after a space the owner and the
 * time of the acquire. So `redis-cli GET` shows who holds a lock. `tokensOfKey.ts` and {@link KEPT} say what else may
 * be there.
 */

/** The length of the secret part of a token. */
export const SECRET_LENGTH = 36;

/** The length of a mark: enough of a token to tell it from others, and too little to release a lock. */
export const MARK_LENGTH = 8;

/** The mark by which masters name the holder of a token. */
export const markOf = (token: string): string => token.slice(0, MARK_LENGTH);

/** The rest of a token: a space, the owner, a space and a time. Anything else may be a secret, and is not shown. */
const PUBLIC_PART = new RegExp(`^ ([\\w./-]{1,${LONGEST_OWNER}}) (\\d{4}-\\d\\d-\\d\\dT\\d\\d:\\d\\d:\\d\\dZ)$`);

/** The length of the longest token. */
export const LONGEST_TOKEN = SECRET_LENGTH + LONGEST_OWNER + ' '.length + ' 2026-12-31T23:59:59Z'.length;

/** The beginning of a value that shows whether the rest has to be read. */
export const HEAD_LENGTH = SECRET_LENGTH + 1;

/** The length of ` 2026-12-31T23:59:59Z`. */
const TIME_LENGTH = 21;

/**
 * For scripts: whether a value is a token. Applications store their own data beside the locks, such as a UUID with the
 * name of a user. So each part of the form counts.
 */
export const IS_TOKEN = `
local function beginsLikeToken(head)
  local isUuid = string.sub(head, 9, 9) == '-' and string.sub(head, 24, 24) == '-'
  return isUuid and string.sub(head, ${HEAD_LENGTH}, ${HEAD_LENGTH}) == ' '
end
local function isToken(value)
  local length = #value
  if length > ${LONGEST_TOKEN} or length <= ${HEAD_LENGTH + TIME_LENGTH} or not beginsLikeToken(value) then return false end
  local time = string.sub(value, length - ${TIME_LENGTH - 1})
  local isTime = string.sub(time, 1, 1) == ' ' and string.sub(time, 12, 12) == 'T' and string.sub(time, ${TIME_LENGTH}) == 'Z'
  return isTime and string.find(value, ' ', ${HEAD_LENGTH + 1}, true) == length - ${TIME_LENGTH - 1}
end
`;

/** A released key that is kept for a waiter has this, and the waiter's name, in place of a token. */
export const KEPT = 'next:';

/** The public part of a token. */
export interface Owner {
  /** `options.owner` of the lock that has acquired it. */
  readonly owner: string;
  /** When it was acquired, by the clock of the owner, as an ISO 8601 text. */
  readonly since: string;
}

/** Returns a function that makes new tokens for one owner. */
export function tokensFor(owner: string): (kind?: LockKind) => string {
  let suffix = '';
  let second = -1;
  return (kind = 'exclusive') => {
    const now = Math.floor(Date.now() / 1000);
    if (now !== second) {
      second = now;
      suffix = ` ${owner} ${new Date(now * 1000).toISOString().replace('.000', '')}`;
    }
    return withKind(randomUUID(), kind) + suffix;
  };
}

/** Reads the text after the secret of a token; null where there is none. */
export function ownerIn(text: string): Owner | null {
  const [, owner, since] = PUBLIC_PART.exec(text) ?? [];
  return owner === undefined || since === undefined ? null : { owner, since };
}

/** Why a master could not do what was asked of it, by the first word of its reply. */
export function refusalIn(address: string, kind: unknown): MasterError {
  if (kind === UNSOUND) return unsound(address);
  if (kind === 'unclear') return new MasterError(address, kind, 'has several tokens for the key since its recovery');
  return unreadable(address, kind);
}
