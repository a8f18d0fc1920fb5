/**
 * How many may hold a key at once. The token of each holder says it, so a master needs no other record of it. A random
 * UUID has a `4` where the tokens of shared locks have an `8`.
 *
 * - `exclusive`: one
 * - `reader`: any number of readers, and nobody else
 * - a number: that many. Each place of a semaphore is a key of its own, and an exclusive lock
 */
export type LockKind = 'exclusive' | 'reader' | number;

/** The most places of a semaphore. Their number has three digits in a token, and a master looks at each for a free one. */
export const MOST_PLACES = 1000;

/** Where a token says its kind, from 0. */
const AT = 14;
const READER = '8fff';

/** Makes a random UUID the secret part of a token. */
export function withKind(uuid: string, kind: LockKind): string {
  if (kind === 'exclusive') return uuid;
  const digits = kind === 'reader' ? READER : `8${String(kind - 1).padStart(3, '0')}`;
  return uuid.slice(0, AT) + digits + uuid.slice(AT + digits.length);
}

export function kindOf(token: string): LockKind {
  const digits = token.slice(AT, AT + READER.length);
  if (digits === READER) return 'reader';
  return digits.startsWith('8') ? Number(digits.slice(1)) + 1 : 'exclusive';
}

/** What stands between the name of a semaphore and the number of a place. */
export const PLACE = ' redlock:place:';

/** The key for a place of a semaphore. The places have the numbers from 1 on. */
export const placeOf = (semaphore: string, place: number): string => `${semaphore}${PLACE}${place}`;

/** The number of the place in a key; null where it has none. */
export function placeIn(key: string): number | null {
  const [, place] = key.split(PLACE);
  return place === undefined ? null : Number(place);
}

/** Adds the place in a key of a semaphore to its name. Other keys stay as they are. */
export function withPlaces(names: readonly string[], [key = '']: readonly string[]): readonly string[] {
  return names.length > 1 ? names : names.map((name) => nameOf(name) + key.slice(nameOf(key).length));
}

/** The name of the semaphore that a key belongs to; the key itself where it is none of a semaphore. */
export const nameOf = (key: string): string => (key.includes(PLACE) ? key.slice(0, key.indexOf(PLACE)) : key);

/** Begins the names of keys beside a lock. They need the rights to the queues. No lock has such a name, no queue, and no semaphore. */
export const BESIDE_LOCK = 'redlock:waiting:'.repeat(3);

/** For scripts: the queue for a key. All places of a semaphore have one. */
export const QUEUE_OF = `
local function queueOf(key)
  local place = string.find(key, '${PLACE}', 1, true)
  return 'redlock:waiting:' .. (place and string.sub(key, 1, place - 1) or key)
end
`;

/** For scripts: whether the caller wants a place of a semaphore, or is a reader. */
export const IS_SHARING = `string.sub(ARGV[1], ${AT + 1}, ${AT + 1}) == '8'`;

/** Where {@link IS_SHARING}: the number of places less one; nil for a reader. */
export const LAST_PLACE = `tonumber(string.sub(ARGV[1], ${AT + 2}, ${AT + READER.length}))`;

/** For scripts: what the kind of a token is. */
export const KIND_OF = `
-- The token may stand within a text.
local function isReader(text, at)
  at = (at or 1) + ${AT}
  return string.sub(text, at, at + ${READER.length - 1}) == '${READER}'
end
-- How many places the semaphore has; nil for another lock.
local function placesOf(token)
  local places = string.sub(token, ${AT + 1}, ${AT + 1}) == '8' and tonumber(string.sub(token, ${AT + 2}, ${AT + READER.length}))
  return places and places + 1 or nil
end
`;
