/**
 * The lock token: the value that a holder stores in the keys of its lock.
 *
 *     3f2b8c1e-9d4a-4c7b-a1e0-5b6f7a8c9d0e billing/412/1 2026-12-31T23:59:59Z
 *     \______/      \__/                   \___________/ \__________________/
 *     holder id     kind                   owner         time of the acquire
 *     \______________ secret ____________/
 *
 * Whoever knows the secret can release the lock, so it is never shown. The owner and the time let an operator see who
 * holds a lock with `redis-cli GET`.
 *
 * The kind is the third group of the UUID, so a master needs no other record of it:
 *
 * - `4xxx`, as in any random UUID: an exclusive lock
 * - `8fff`: a reader
 * - `8NNN`: a permit of a semaphore that has NNN + 1 permits, in decimal
 *
 * Other releases read this layout, so it must never change. The Lua build inlines the constants of this file.
 */
import { randomUUID } from 'node:crypto';

/** The maximum length of `options.owner`. It is limited because the owner is sent with every lock token. */
export const MAX_OWNER_LENGTH = 100;

export const SECRET_LENGTH = 36;

/** A holder id is enough of a token to tell holders apart, but too little to release the lock. */
export const HOLDER_ID_LENGTH = 8;

/** The zero-based offset of the kind in a token. */
export const KIND_OFFSET = 14;
export const KIND_LENGTH = 4;
export const SHARED_KIND_PREFIX = '8';
export const READER_KIND = '8fff';

/** The length of the time, with the space before it. */
export const TIMESTAMP_LENGTH = ' 2026-12-31T23:59:59Z'.length;
export const MAX_TOKEN_LENGTH = SECRET_LENGTH + ' '.length + MAX_OWNER_LENGTH + TIMESTAMP_LENGTH;

const PUBLIC_PART = new RegExp(`^ ([\\w./-]{1,${MAX_OWNER_LENGTH}}) (\\d{4}-\\d\\d-\\d\\dT\\d\\d:\\d\\d:\\d\\dZ)$`);

/** What a token says about its holder. */
export interface TokenOwner {
  /** The `options.owner` of the instance that acquired the lock. */
  readonly owner: string;
  /** When the lock was acquired, by the owner's clock, in ISO 8601 format. */
  readonly since: string;
}

/**
 * Returns a function that creates the lock tokens of one owner, for the given `LockKind` or else for an exclusive lock.
 */
export function tokenFactory(owner: string): (kind?: { readonly tokenDigits: string | null }) => string {
  // Formatting a date is slow compared with the rest of an acquire, so the public part is reused within a second.
  let publicPart = '';
  let formattedSecond = -1;
  return (kind) => {
    const second = Math.floor(Date.now() / 1000);
    if (second !== formattedSecond) {
      formattedSecond = second;
      publicPart = ` ${owner} ${new Date(second * 1000).toISOString().replace('.000', '')}`;
    }
    return newSecret(kind?.tokenDigits ?? null) + publicPart;
  };
}

function newSecret(kindDigits: string | null): string {
  const uuid = randomUUID();
  return kindDigits === null ? uuid : uuid.slice(0, KIND_OFFSET) + kindDigits + uuid.slice(KIND_OFFSET + KIND_LENGTH);
}

export function holderIdOf(token: string): string {
  return token.slice(0, HOLDER_ID_LENGTH);
}

/**
 * Parses the part of a token that follows the secret. Returns null for any other text, which may be another
 * application's secret and must not be shown.
 */
export function parseOwner(publicPart: string): TokenOwner | null {
  const [, owner, since] = PUBLIC_PART.exec(publicPart) ?? [];
  return owner === undefined || since === undefined ? null : { owner, since };
}
