/** The scenario of one search, the rules that are in force, and the sizes that follow from them. */
import { blockingSetSize } from '../../../../lib/admission/membership';
import { majority } from '../../../../lib/config/majority';
import type { VectorRule, VectorScenario } from './VectorScenario';
import { NO_BALLOT, type Entry } from './VectorState';

export class Protocol {
  readonly quorum: number;
  /** How many sources a copy needs. */
  readonly sources: number;
  readonly memberships: readonly number[];
  readonly emptyEntry: Entry;

  constructor(
    readonly scenario: VectorScenario,
    private readonly disabledRules: readonly VectorRule[],
  ) {
    const { masters, secondMembership } = scenario;
    this.quorum = majority(masters);
    this.sources = blockingSetSize(masters) - (this.follows('blocking-set') ? 0 : 1);
    this.memberships = secondMembership === 'same' ? [0] : [0, 1];
    const vector = Array.from({ length: masters }, () => NO_BALLOT);
    this.emptyEntry = { vector, isAdmitted: false, isCopied: false, founders: 0 };
  }

  follows(rule: VectorRule): boolean {
    return !this.disabledRules.includes(rule);
  }
}
