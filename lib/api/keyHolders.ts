/** Reads who holds a key from every master, and merges their replies. */
import type { MasterError } from '../protocol/errors';
import { MAX_PERMITS, permitKey, permitNumberOf } from '../protocol/lockKinds';
import { type KeyReading, type PermitLookup, readKey } from '../protocol/readKey';
import { parseOwner, SECRET_LENGTH } from '../protocol/token';
import { describeMasterError, lockNoQuorumError } from '../quorum/noQuorum';
import type { Session } from './session/Session';

/** A holder of a lock, as recorded on the masters. */
export interface LockHolder {
  /**
   * The holder's `options.owner`, which by default identifies its host and process. Null if the key was not written by
   * this library, for example if it is another library's lock.
   */
  readonly owner: string | null;
  /** When the holder acquired the lock, by its own clock, in ISO 8601 format. Null if `owner` is null. */
  readonly since: string | null;
  /**
   * Milliseconds until the lock expires unless it is renewed. If the masters differ, this is the longest time. Null if
   * the key has no expiry.
   */
  readonly remainingMs: number | null;
  /** The addresses of the masters that record this holder. It holds the lock only if they form a quorum. */
  readonly masters: readonly string[];
  /** The number of the holder's permit, counted from 1. Only the holder of a semaphore has one. */
  readonly permit?: number | undefined;
}

/** A holder with its lock token, which is a secret and must not reach the caller. Null for data that is not a lock. */
export type TokenHolder = readonly [token: string | null, LockHolder];

/** One key and its holders, the most widely held first. A semaphore consists of one such key for each permit. */
export interface KeyHolders {
  /** Without the key prefix. */
  readonly key: string;
  readonly holders: readonly TokenHolder[];
  /** Whether a quorum records the first holder. */
  readonly hasQuorum: boolean;
}

export type Readings = readonly PromiseSettledResult<KeyReading>[];

/** The tokens that one master has under one key. */
type TokenReply = Pick<KeyReading, 'master' | 'tokens'>;

export function readFromAll(
  session: Session,
  key: string,
  permitCount: number,
  lookup?: PermitLookup,
): Promise<Readings> {
  const [name = key] = session.redisKeys([key]);
  return Promise.allSettled(session.masterSet.masters.map((master) => readKey(master, name, permitCount, lookup)));
}

/**
 * Only the tokens record the size of a semaphore, so the masters have to look for every possible permit. A master on
 * which the key itself is locked skips that. If its lock turns out to have no quorum, as a leftover has not, the name
 * may still stand for a semaphore, whose permits on that master count.
 */
export async function readName(session: Session, name: string): Promise<Readings> {
  const readings = await readFromAll(session, name, MAX_PERMITS, 'unless-locked');
  const plainKey = findPlainKey(session, name, readings);
  const lacksPermits = !isLocked(plainKey) && plainKey.holders.some(([token]) => token !== null);
  return lacksPermits ? readFromAll(session, name, MAX_PERMITS) : readings;
}

/**
 * Decides what a name stands for: the key itself, or the permits of a semaphore. A mutex and a semaphore with the same
 * name are independent locks. If both are held, the name stands for the mutex, so that releasing it does not break the
 * semaphore.
 */
export function findKeysOfName(session: Session, name: string, readings: Readings): readonly KeyHolders[] {
  const plainKey = findPlainKey(session, name, readings);
  const permits = isLocked(plainKey) ? [] : findPermits(session, name, readings);
  return permits.length === 0 ? [plainKey] : permits;
}

/** Whether a quorum records a lock, and not other data. */
const isLocked = ({ hasQuorum, holders }: KeyHolders): boolean => hasQuorum && holders[0]?.[0] !== null;

function toKeyHolders(session: Session, key: string, replies: readonly TokenReply[]): KeyHolders {
  const holders = mergeHolders(replies, permitNumberOf(key));
  return { key, holders, hasQuorum: (holders[0]?.[1].masters.length ?? 0) >= session.masterSet.quorum };
}

export function findPlainKey(session: Session, key: string, readings: Readings): KeyHolders {
  return toKeyHolders(session, key, repliesOf(readings));
}

/** The permits that at least one master records, in the order of their numbers. */
export function findPermits(session: Session, name: string, readings: Readings): readonly KeyHolders[] {
  const repliesByPermit = new Map<number, TokenReply[]>();
  for (const { master, permits } of repliesOf(readings)) {
    for (const { key, token, ttlMs } of permits) {
      const permit = permitNumberOf(key) ?? 0;
      const reply = { master, tokens: [{ token, remainingMs: ttlMs }] };
      repliesByPermit.getOrInsert(permit, []).push(reply);
    }
  }
  return [...repliesByPermit]
    .sort(([a], [b]) => a - b)
    .map(([permit, permitReplies]) => toKeyHolders(session, permitKey(name, permit), permitReplies));
}

/**
 * Groups the masters' replies by lock token, most widely held first. All data that is not a lock forms one group.
 *
 * @param permit the number of the permit that the key stands for, if any
 */
function mergeHolders(replies: readonly TokenReply[], permit: number | null): readonly TokenHolder[] {
  const holders = new Map<string | null, LockHolder>();
  for (const { master, tokens } of replies) {
    for (const { token, remainingMs } of tokens) {
      const { owner = null, since = null } = parseOwner(token?.slice(SECRET_LENGTH) ?? '') ?? {};
      const merged = holders.get(token) ?? { remainingMs: 0, masters: [] };
      const neverExpires = remainingMs === null || merged.remainingMs === null;
      holders.set(token, {
        owner,
        since,
        remainingMs: neverExpires ? null : Math.max(remainingMs, merged.remainingMs),
        masters: [...merged.masters, master.address],
        ...(permit !== null && token !== null && { permit }),
      });
    }
  }
  return [...holders].sort(([, a], [, b]) => b.masters.length - a.masters.length);
}

/**
 * Every held lock is on at least one master of any quorum. With fewer replies one could be missed, so throw NO_QUORUM.
 */
export function requireQuorum(session: Session, key: string, errors: readonly MasterError[]): void {
  const { masters, quorum } = session.masterSet;
  if (masters.length - errors.length >= quorum) return;
  const reports = masters.map(({ address }) => {
    const error = errors.find((candidate) => candidate.address === address) ?? null;
    return {
      address,
      description: error === null ? 'answered' : describeMasterError(error),
      error,
      couldVote: error === null,
    };
  });
  throw lockNoQuorumError(null, 'inspect', [key], session.masterSet, reports);
}

export function repliesOf(readings: Readings): readonly KeyReading[] {
  return readings.flatMap((result) => (result.status === 'fulfilled' ? [result.value] : []));
}

export function errorsOf(settled: readonly PromiseSettledResult<unknown>[]): readonly MasterError[] {
  return settled.flatMap((result) => (result.status === 'rejected' ? [result.reason as MasterError] : []));
}
