/** The size of a search of the fencing model, and the events that may occur in it. */

export interface FencingScenario {
  readonly masters: number;
  readonly quorum: number;
  /** How many data losses may occur in total. */
  readonly losses: number;
  /** Whether a master may lose data even if too few admitted masters would remain to copy from. */
  readonly mayLoseSources: boolean;
  /** Clients propose any fencing token from 1 to this value. */
  readonly highestProposal: number;
  /** The masters' clocks stop at this tick, which bounds the search. With 0, tokens do not depend on clocks. */
  readonly lastTick: number;
  /**
   * Whether the clients use only the first master. That master then starts out recovering for the membership of all
   * masters.
   */
  readonly usesFirstOnly: boolean;
}

export const DEFAULT_FENCING_SCENARIO: FencingScenario = {
  masters: 3,
  quorum: 2,
  losses: 1,
  mayLoseSources: false,
  highestProposal: 2,
  lastTick: 0,
  usesFirstOnly: false,
};
