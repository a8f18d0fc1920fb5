/**
 * The kinds of lock. Each is one object that supplies whatever differs between them, so other code need not know the
 * list.
 *
 * | Lock                    | Script              | Keys                                | In the waiter id |
 * | ----------------------- | ------------------- | ----------------------------------- | ---------------- |
 * | exclusive, one key      | `acquireMutex.lua`  | the user's key                      |                  |
 * | exclusive, several keys | `acquireMulti.lua`  | the user's keys                     |                  |
 * | reader                  | `acquireReader.lua` | the user's key, shared with writers | `~`              |
 * | semaphore               | `acquirePermit.lua` | one key for each permit             | `=`              |
 *
 * A writer is an exclusive lock. All kinds use the same scripts to extend, repair, verify and release.
 */
import { defineScript, type Script, type ScriptArgument } from './Script';
import { PERMIT_INFIX, PERMIT_WAITER, READER_WAITER } from './constants';
import { LUA } from './scripts.generated';
import { KIND_LENGTH, KIND_OFFSET, READER_KIND, SHARED_KIND_PREFIX } from './token';
import type { QueueEntry } from './waitQueue';

export interface LockKind {
  readonly name: 'exclusive' | 'reader' | 'semaphore';
  /** How many calls can hold the lock at once. */
  readonly maxHolders: number;
  /**
   * Whether several holders can have the same Redis key. That is true only of readers, since each permit has its own
   * key.
   */
  readonly sharesKey: boolean;
  /** How many permit keys the lock has (see {@link permitKey}), or null if it is stored under the user's own keys. */
  readonly permitCount: number | null;
  /** What follows the instance id in a waiter id, so that scripts can tell what each waiter in a queue wants. */
  readonly queuePrefix: string;
  /** The digits that record the kind in a lock token, or null if the token keeps those of its random UUID. */
  readonly tokenDigits: string | null;
  acquireScript(keyCount: number): Script;
  /** The arguments that the acquire script takes from a waiting caller, after those that all kinds have in common. */
  waiterArguments(entry: QueueEntry, keyCount: number): readonly ScriptArgument[];
}

/** A lock token has three digits for the size of its semaphore. */
export const MAX_PERMITS = 1000;

export const ACQUIRE_MUTEX = defineScript(LUA.acquireMutex, { takesGroups: true });
export const ACQUIRE_MULTI = defineScript(LUA.acquireMulti);
export const ACQUIRE_READER = defineScript(LUA.acquireReader);
export const ACQUIRE_PERMIT = defineScript(LUA.acquirePermit);

/** A mutex, or the writer of a read-write lock. It is the only kind that may have several keys. */
export const EXCLUSIVE: LockKind = {
  name: 'exclusive',
  maxHolders: 1,
  sharesKey: false,
  permitCount: null,
  queuePrefix: '',
  tokenDigits: null,
  acquireScript: (keyCount) => (keyCount === 1 ? ACQUIRE_MUTEX : ACQUIRE_MULTI),
  waiterArguments: (entry, keyCount) => {
    if (keyCount > 1) return listArguments(entry);
    return entry.isNew === true ? [] : [mustYield(entry)];
  },
};

export const READER: LockKind = {
  name: 'reader',
  maxHolders: Infinity,
  sharesKey: true,
  permitCount: null,
  queuePrefix: READER_WAITER,
  tokenDigits: READER_KIND,
  acquireScript: () => ACQUIRE_READER,
  waiterArguments: () => [],
};

export function semaphoreOf(permitCount: number): LockKind {
  return {
    name: 'semaphore',
    maxHolders: permitCount,
    sharesKey: false,
    permitCount,
    queuePrefix: PERMIT_WAITER,
    tokenDigits: SHARED_KIND_PREFIX + String(permitCount - 1).padStart(KIND_LENGTH - 1, '0'),
    acquireScript: () => ACQUIRE_PERMIT,
    // A caller for which a permit has been reserved was first in line, so it has nobody to yield to.
    waiterArguments: (entry) => (entry.takesAnyReservation === true ? ['', '1'] : [mustYield(entry), '']),
  };
}

function listArguments(entry: QueueEntry): readonly ScriptArgument[] {
  const { reserveMs, slowHolderId, localWaitMs = 0 } = entry;
  const required = [mustYield(entry), reserveMs, slowHolderId];
  return localWaitMs === 0 ? required : [...required, localWaitMs];
}

/** The argument that makes a master give a free lock to an earlier waiter instead. A call yields only once. */
function mustYield({ hasYielded }: QueueEntry): string {
  return hasYielded === true ? '' : '1';
}

/** The kind of lock that a token was created for. A value that is not one of our tokens counts as an exclusive lock. */
export function kindOf(token: string): LockKind {
  if (token[KIND_OFFSET] !== SHARED_KIND_PREFIX) return EXCLUSIVE;
  const digits = token.slice(KIND_OFFSET, KIND_OFFSET + KIND_LENGTH);
  return digits === READER_KIND ? READER : semaphoreOf(Number(digits.slice(1)) + 1);
}

/** Whether the same name leads to the same Redis keys for both kinds. A semaphore and a mutex are different locks. */
export function haveSameKeys(first: LockKind, second: LockKind): boolean {
  return (first.permitCount === null) === (second.permitCount === null);
}

/**
 * Whether one holder is enough to make a call for the same name wait. Readers do not block each other, and a caller of
 * a semaphore may get its permit from any other holder.
 */
export function blocks(held: LockKind, wanted: LockKind): boolean {
  return held.permitCount === null && wanted.permitCount === null && !(held.sharesKey && wanted.sharesKey);
}

/** The key of one permit of a semaphore. Permits are numbered from 1. */
export function permitKey(semaphore: string, permit: number): string {
  return `${semaphore}${PERMIT_INFIX}${permit}`;
}

/** The number of the permit that a key stands for, or null if it is not the key of a permit. */
export function permitNumberOf(key: string): number | null {
  const [, permit] = key.split(PERMIT_INFIX);
  return permit === undefined ? null : Number(permit);
}

/** The name of the semaphore for the key of a permit. Any other key is returned unchanged. */
export function lockNameOf(key: string): string {
  const infixAt = key.indexOf(PERMIT_INFIX);
  return infixAt < 0 ? key : key.slice(0, infixAt);
}

/**
 * Appends the permit that a lock holds to the name by which the user knows the lock. The names of any other kind of
 * lock are returned unchanged.
 *
 * @param heldKeys the keys of the lock on the masters, which include the key prefix
 */
export function withHeldPermit(names: readonly string[], heldKeys: readonly string[]): readonly string[] {
  if (names.length > 1) return names;
  const [heldKey = ''] = heldKeys;
  const permitSuffix = heldKey.slice(lockNameOf(heldKey).length);
  return names.map((name) => lockNameOf(name) + permitSuffix);
}
