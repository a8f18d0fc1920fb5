/**
 * Notices a program whose locks are freed with DEL, or by another library.
 *
 * Such a release leaves no revocation. So after a restart, even a server that has kept all its data cannot tell a lock
 * that was freed from one that it has lost, and the holder would write back all those that no check has noticed yet.
 * One deletion may be an operator's, and must not cost the other locks their protection. A second shows a habit.
 */
import { kindOf, READER } from '../protocol/lockKinds';
import type { LeasedLock } from './ownLocks';

/** For how long checks must find no deletion before the earlier ones are forgotten. */
export const DELETIONS_REMEMBERED_MS = 60_000;

export class Deletions {
  #latest: { readonly id: string; readonly isHabit: boolean } | null = null;
  #quietMs = 0;

  get isHabit(): boolean {
    return this.#latest?.isHabit === true;
  }

  /** Records a lock that has left the server, although no call of this library has ended it. */
  onDeleted({ key, token }: Pick<LeasedLock, 'key' | 'token'>): void {
    // One DEL ends all readers of a key, and a lock with several keys is found once for each of them.
    const id = kindOf(token) === READER ? key : token;
    const previousId = this.#latest?.id ?? id;
    this.#latest = { id, isHabit: this.isHabit || id !== previousId };
    this.#quietMs = 0;
  }

  /** Only checks make time pass here, or a program would be trusted again after each minute without a lock. */
  onQuietCheck(intervalMs: number): void {
    this.#quietMs += intervalMs;
    if (this.#quietMs >= DELETIONS_REMEMBERED_MS) this.#latest = null;
  }
}
