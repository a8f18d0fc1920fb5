import { KEPT } from '../protocol/lockValue';
import type { Answer } from '../round/Votes';

/** The holders that each master has named last. Masters may differ for good, and one alone may have had another attempt. */
export class Holders {
  /** By the address of the master, for each key. */
  readonly #named = new Map<string, readonly string[]>();
  /** The numbers of the keys that have gone on since all of them last had. */
  readonly #changed = new Set<number>();

  /** Whether the lock has gone on, each of its keys: to another holder, or one of several has come or gone. */
  haveChanged(answers: readonly Answer[]): boolean {
    const votes: number[] = [];
    let compared = 0;
    for (const { address, vote } of answers) {
      if (vote?.kind !== 'taken') continue;
      const [former, named] = [this.#named.get(address), vote.sharers?.split(',') ?? [vote.mark ?? '']];
      this.#named.set(address, named);
      if (former === undefined) continue;
      compared += 1;
      // Between two holders, a key is kept for the next one. A caller may meet that moment each time.
      for (const [key, name] of named.entries())
        votes[key] = (votes[key] ?? 0) + Number(name === KEPT || name !== former[key]);
    }
    for (const [key, count] of votes.entries()) if (2 * count >= compared) this.#changed.add(key);
    if (compared === 0 || this.#changed.size < votes.length) return false;
    this.#changed.clear();
    return true;
  }
}

/**
 * Whether a place of a semaphore has no holder: so many masters name it as free that the others are no quorum. Each master
 * alone may lack a holder for good.
 */
export function showFreePlace(answers: readonly Answer[], quorum: number): boolean {
  const named = answers.flatMap(({ vote }) => (vote?.kind === 'taken' && vote.semaphore?.free) || []);
  return named.some((place) => named.filter((other) => other === place).length > answers.length - quorum);
}
