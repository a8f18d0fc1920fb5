/** The rules of the fencing token protocol. A search that changes one rule shows whether the protocol needs it. */

export interface FencingRules {
  /** How many ticks a recoverer waits, after it detects the data loss, before it reads its sources. */
  readonly wait: number;
  /** How many other masters a recoverer reads. */
  readonly sources: number;
  /** A recovered master receives the highest fencing token of its sources. */
  readonly copiesHighest: boolean;
  /** A recovered master keeps its own highest fencing token if that is higher than the copied one. */
  readonly keepsOwnHighest: boolean;
  /** The restart guard: a master's quarantine ends this many ticks after its data loss. 0 disables quarantine. */
  readonly guard: number;
  /** How far ahead of its clock a fencing token may be for a master to accept it, in ticks. */
  readonly maxAhead: number;
  /** Where the fencing counter resumes after a quarantine: `maxAhead` above the clock, at the clock, or at 0. */
  readonly resumesAt: 'above clock' | 'clock' | 'zero';
}

/** The rules that the library follows. */
export function fencingRulesFor(masters: number): FencingRules {
  return {
    wait: 1,
    sources: masters - Math.floor(masters / 2),
    copiesHighest: true,
    keepsOwnHighest: true,
    guard: 0,
    maxAhead: 1,
    resumesAt: 'above clock',
  };
}
