/** The size of a search of the lock model, and the events that may occur in it. Time passes in ticks. */

export interface Scenario {
  readonly masters: number;
  readonly quorum: number;
  /** Each client tries to acquire the key once, with its own lock token. */
  readonly clients: number;
  /** The number of processes that recover masters. Each works on one master at a time. */
  readonly recoverers: number;
  /** How many data losses may occur in total. */
  readonly losses: number;
  /** Whether a master may lose data even if too few admitted masters would remain to copy from. */
  readonly mayLoseSources: boolean;
  /** Whether a master may restart from an old snapshot. */
  readonly restoresSnapshots: boolean;
  readonly ttl: number;
  /** How many times each holder extends its lock. */
  readonly extensions: number;
  /**
   * Whether a holder rewrites its lock to the masters on which an extension did not find it. It does so after a quorum,
   * and also without one if its lock is valid and some master has confirmed it.
   */
  readonly repairs: boolean;
  /** The first client hands its lock over, and this many of the following clients try to adopt it. */
  readonly adopters: number;
  /** Whether clients release their locks and roll back failed attempts. */
  readonly releases: boolean;
  /** Whether a master may run a command that arrives too late to count, which can leave an orphaned lock token. */
  readonly lateCommands: boolean;
  /** Whether a release may be lost in transit. */
  readonly losesReleases: boolean;
  readonly property: Property;
}

/**
 * The property that a search checks.
 *
 * - exclusion: There are never two holders, and no holder is told that its valid lock is lost.
 * - no orphans: A lock that was released on all masters remains on none. For this property, masters run a release in
 * the tick in which it was sent.
 */
export type Property = 'exclusion' | 'no orphans';

export const DEFAULT_SCENARIO: Scenario = {
  masters: 3,
  quorum: 2,
  clients: 2,
  recoverers: 1,
  losses: 1,
  mayLoseSources: false,
  restoresSnapshots: false,
  ttl: 3,
  extensions: 0,
  repairs: false,
  adopters: 0,
  releases: true,
  lateCommands: false,
  losesReleases: false,
  property: 'exclusion',
};
