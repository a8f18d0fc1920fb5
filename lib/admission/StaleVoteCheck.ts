/**
 * Rule 6 of the crash vectors (see docs/internals/admission.md): a round ignores the vote of a master if this process
 * has learned of a new incarnation of it since the round began. Such a vote may come from the previous server, and the
 * new one may have copied from the others before our request reached them.
 */

/** How often this process has learned of a new incarnation of any master. */
let discardCount = 0;
/** That count at each master's latest new incarnation. */
const discardedAt = new WeakMap<object, number>();

export function discardVotesInFlight(master: object): void {
  discardCount += 1;
  discardedAt.set(master, discardCount);
}

/** Remembers when a round began, to tell later which votes still count. */
export class StaleVoteCheck {
  readonly #startedAt = discardCount;

  constructor(private readonly masters: readonly object[]) {}

  /** Whether the vote of the master with this index counts. */
  isCurrent(index: number): boolean {
    return (discardedAt.get(this.masters[index] as object) ?? 0) <= this.#startedAt;
  }

  /** Whether all votes count, as they usually do. */
  get areAllCurrent(): boolean {
    return discardCount === this.#startedAt || this.masters.every((_, index) => this.isCurrent(index));
  }
}
