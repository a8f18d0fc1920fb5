/** The scenarios and rules of the crash vector model. */

/** The size of a search, and the events that may occur in it. */
export interface VectorScenario {
  readonly masters: number;
  /** How many times a master may get a new server, or an entry may expire. */
  readonly losses: number;
  /** The ways in which a master may get a new server. */
  readonly replacements: readonly Replacement[];
  /** Whether a new server may start with the locks of the old one. */
  readonly keepsLocks: boolean;
  /** Whether the entry of a running server may expire, after which the server starts a new incarnation. */
  readonly expiresEntries: boolean;
  /** How many processes may be recovering a server at once. Each may crash at any step. */
  readonly recoverers: number;
  /** The membership of client 1. Another one has the same masters as that of client 0. */
  readonly secondMembership: 'same' | 'other';
  /** Whether a server may be admitted for one membership because the copy covers the other one too. */
  readonly usesShortcut: boolean;
  /** Whether the masters are new, so that the search includes the bootstrap. */
  readonly isNew: boolean;
  /** Whether a process that cannot reach the admitted founders may choose others. */
  readonly hasRacingBootstraps: boolean;
  /** Whether a new server's clock may be so far behind that its ballot is lower than that of the first server. */
  readonly hasSlowClocks: boolean;
  /** Whether client 0 may extend its lock once, and whether a server that is not admitted may vote for that. */
  readonly extension: 'none' | 'with proof' | 'token only';
  /** Whether client 1 must see the fencing token of client 0, once the lock of client 0 has expired. */
  readonly checksFencing: boolean;
  readonly hasQuarantine: boolean;
  /** Whether a heartbeat may merge the vector of any server into that of any other. */
  readonly spreadsVectors: boolean;
  /**
   * Restricts the interleavings, to keep a search with two losses small. With `recovery first`, the clients start only
   * after all losses, when nothing is being recovered. With `during extension`, all losses and recoveries take place
   * while client 0 extends its lock, and client 1 starts afterwards.
   */
  readonly order: 'any' | 'recovery first' | 'during extension';
}

/**
 * - `restart`: the old server stops.
 * - `move`: the name moves, and the old server keeps running. The new server looks like a restarted one.
 * - `promotion`: the old server keeps running, and the new one is known to be a promoted replica.
 */
export type Replacement = 'restart' | 'move' | 'promotion';

export const DEFAULT_VECTOR_SCENARIO: VectorScenario = {
  masters: 3,
  losses: 1,
  // A stopped server behaves like a running one that nobody reaches, so a move usually covers a restart.
  replacements: ['move'],
  keepsLocks: false,
  expiresEntries: false,
  recoverers: 1,
  secondMembership: 'same',
  usesShortcut: false,
  isNew: false,
  hasRacingBootstraps: false,
  hasSlowClocks: false,
  extension: 'none',
  checksFencing: false,
  hasQuarantine: false,
  spreadsVectors: false,
  order: 'any',
};

/** A rule that a search may disable. The names of those searches in cases.ts say what happens without it. */
export type VectorRule =
  | 'note'
  | 'note-before-copy'
  | 'note-all-before-copy'
  | 'blocking-set'
  | 'check-sources'
  | 'inherit'
  | 'inherit-after-quarantine'
  | 'keep-vector'
  | 'prove-acquire'
  | 'prove-extension'
  | 'same-connection'
  | 'discard-votes'
  | 'leave-superseded'
  | 'await-other-membership'
  | 'shortcut-delay'
  | 'no-shortcut-after-promotion'
  | 'full-quarantine'
  | 'copy-fencing-token'
  | 'store-founders-ballots'
  | 'bootstrap-majority'
  | Assumption;

/** An assumption about the deployment. A search that disables one shows a known limit. */
type Assumption = 'quarantine-reaches-newest' | 'one-server-for-token-votes' | 'one-server-at-bootstrap';
