/** The scenarios and rules of the membership model. */

/**
 * The memberships in use, and the events that may occur. `ABC` is a membership of three masters. `abc` names the same
 * masters by different addresses. A process with a single master, such as `A`, ignores the guard records.
 */
export interface MembershipScenario {
  /** The membership that has long been in use, or empty if all masters are new. */
  readonly first: string;
  /** The membership of each process. */
  readonly processes: readonly string[];
  /**
   * Each process starts only once the previous one can vote, and the first membership is dropped within a guard period.
   */
  readonly isSequential: boolean;
  /** Each process starts beside the previous one, and a guard period after all others have stopped, as the manual says. */
  readonly waitsToSettle: boolean;
  /** Whether a single first master still has a guard record from long ago. */
  readonly hasOldRecord: boolean;
  /** Whether a holder may release its lock, which must then be free. */
  readonly releases: boolean;
  /** How many times a master may restart. The only master of a process does not, because nothing protects its locks. */
  readonly restarts: number;
  /** Whether a master restarts with an old guard record and some of its locks, rather than empty. */
  readonly restoresSnapshots: boolean;
  /** How many times a master may become unreachable, for one process or for all. */
  readonly cuts: number;
  /** How many restart guard periods may pass. */
  readonly guards: number;
}

export const DEFAULT_MEMBERSHIP_SCENARIO: MembershipScenario = {
  first: 'ABC',
  processes: ['ABC', 'ABD'],
  isSequential: false,
  waitsToSettle: false,
  hasOldRecord: false,
  releases: false,
  restarts: 0,
  restoresSnapshots: false,
  cuts: 0,
  guards: 0,
};

/** A rule that a search may disable. The names of those searches in cases.ts say what happens without it. */
export type MembershipRule =
  | 'require-admission'
  | 'record-before-voting'
  | 'check-all-masters'
  | 'joint-quorum'
  | 'await-membership-expiry'
  | 'cover-overlapping'
  | 'delay-copy'
  | 'bootstrap-majority'
  | 'both-masters-found'
  | 'founder-skips-locks';
