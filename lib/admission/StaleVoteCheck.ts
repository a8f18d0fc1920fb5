/**
 * Rule 6 of the crash vectors (see docs/internals/admission.md): a round ignores the vote of a master if this process
 * has learned of a new incarnation of it since the round began. Such a vote may come from the previous server, and the
 * new one may have copied from the others before our request reached them.
 */
import { incarnationClock } from '../master/KnownIncarnation';
import type { Voter } from '../master/Master';

/** Remembers when a round began, to tell later which votes still count. */
export class StaleVoteCheck {
  readonly #startedAt = incarnationClock();

  /** Whether the vote of this master counts. */
  isCurrent({ incarnation }: Pick<Voter, 'incarnation'>): boolean {
    return incarnation.changedAt <= this.#startedAt;
  }

  /** False if no master in this process has a new incarnation, as is usual. All votes then count without a check. */
  get mayFindStaleVotes(): boolean {
    return incarnationClock() !== this.#startedAt;
  }
}
