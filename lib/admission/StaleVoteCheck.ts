/**
 * Rule 6 of the crash vectors (see docs/internals/admission.md): a round ignores the vote of a master if this process
 * has learned of a new incarnation of it since the round began. Such a vote may come from the previous server, and the
 * new one may have copied from the others before our request reached them.
 */

/** How often this process has learned of a new incarnation of each master. */
const counts = new WeakMap<object, number>();
const countOf = (master: object): number => counts.get(master) ?? 0;

export const discardVotesInFlight = (master: object): void => void counts.set(master, countOf(master) + 1);

/** Remembers the incarnations of the masters at the start of a round, to tell later which votes still count. */
export class StaleVoteCheck {
  readonly #counts: readonly number[];

  constructor(private readonly masters: readonly object[]) {
    this.#counts = masters.map(countOf);
  }

  /** Whether the vote of the master with this index counts. */
  isCurrent(index: number): boolean {
    return countOf(this.masters[index] as object) === this.#counts[index];
  }

  /** Whether all votes count, as they usually do. This runs for every reply to a release, so it avoids a callback. */
  get areAllCurrent(): boolean {
    for (let index = 0; index < this.#counts.length; index += 1) if (!this.isCurrent(index)) return false;
    return true;
  }
}
