import { StaleVoteCheck } from '../admission/StaleVoteCheck';
import type { Voter } from '../master/Master';
import type { FencingVerdict } from '../protocol/fencing';

/** A fencing token that is proposed to all masters, and their verdicts on it. See `FencingTokens.ts`. */
export class FencingProposal {
  readonly #staleVoteCheck = new StaleVoteCheck();
  readonly #verdicts: (FencingVerdict | null)[];

  constructor(
    readonly fencingToken: number,
    private readonly masters: readonly Voter[],
  ) {
    this.#verdicts = new Array<FencingVerdict | null>(masters.length).fill(null);
  }

  record(index: number, verdict: FencingVerdict): void {
    this.#verdicts[index] = verdict;
  }

  /** Null if the master has not replied, or did not grant the lock. */
  verdictOf(index: number): FencingVerdict | null {
    return this.#verdicts[index] ?? null;
  }

  /** The masters with one of these verdicts. As in `Votes.countedVotes`, a new incarnation voids a verdict. */
  mastersThat(...kinds: readonly FencingVerdict['kind'][]): readonly Voter[] {
    return this.masters.filter((master, index) => {
      return kinds.includes(this.#verdicts[index]?.kind ?? 'none') && this.#staleVoteCheck.isCurrent(master);
    });
  }

  /** The highest fencing token that each master has accepted, for the masters whose verdict reveals it. */
  get highestTokens(): readonly number[] {
    return this.#verdicts.flatMap((verdict) => {
      if (verdict?.kind === 'accepted') return [this.fencingToken];
      return verdict?.kind === 'refused' ? [verdict.highest] : [];
    });
  }
}
