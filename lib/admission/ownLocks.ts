/** The locks that this process could write back to a master, as the write-backs and the checks see them. */
import { kindOf, READER } from '../protocol/lockKinds';
import type { StoredLock } from '../protocol/readLocks';

/** How many locks one script checks or writes. A larger page would delay the master's other clients. */
export const LOCKS_PER_PAGE = 150;

/** One key of a lock. The token is a secret. */
interface OwnKey extends StoredLock {
  readonly ttlMs: number;
  /** When the lock was requested, on the monotonic clock. */
  readonly createdAtMs: number;
}

export interface LeasedLock extends OwnKey {
  readonly isRunMarker: false;
  readonly isRenewed: boolean;
  /** The whole lock. See `QuorumLock`. */
  readonly source: {
    readonly keys: readonly string[];
    readonly isReleased: boolean;
    readonly isReleasedEverywhere: boolean;
    readonly isForeign: boolean;
    readonly keptUntilMs: number;
    onceReleased(master: object, callback: () => void): void;
  };
  readonly lease: { isValid(): boolean; verify(): Promise<void> };
}

/** No lease holds a run marker, and nothing releases it. It expires, or an operator deletes it. */
export interface OwnRunMarker extends OwnKey {
  readonly isRunMarker: true;
  forget(): void;
}

export type OwnLock = LeasedLock | OwnRunMarker;

/** A lock can be released while an earlier page is being written. */
export const isUnreleased = (lock: OwnLock): boolean => lock.isRunMarker || !lock.source.isReleased;

export function* pagesOf<Lock>(locks: readonly Lock[]): Generator<readonly Lock[], void> {
  for (let first = 0; first < locks.length; first += LOCKS_PER_PAGE) yield locks.slice(first, first + LOCKS_PER_PAGE);
}

/**
 * Leaves out each lock that conflicts with a later one. Its key was free in between, even if no check has noticed that
 * yet. If both were written back, the key could keep both tokens, and the later holder could not renew its lock.
 */
export function withoutReplacedLocks(locks: readonly OwnLock[]): readonly OwnLock[] {
  const laterTokens = new Map<string, string>();
  const replacedTokens = new Set<string>();
  for (const { key, token } of locks.toSorted((left, right) => right.createdAtMs - left.createdAtMs)) {
    const laterToken = laterTokens.get(key) ?? token;
    if (laterToken === token) laterTokens.set(key, token);
    else if (kindOf(token) !== READER || kindOf(laterToken) !== READER) replacedTokens.add(token);
    // A writer has also replaced the readers before it, although they could share the key with a later reader.
    if (kindOf(token) !== READER) laterTokens.set(key, token);
  }
  return locks.filter(({ token }) => !replacedTokens.has(token));
}
