import { RUN_MARKER_SUFFIX } from '../../../lib/protocol/constants';
import type { Client } from '../Client';
import type { Environment } from '../environment/Environment';
import type { SimulatedProcess } from '../environment/SimulatedProcess';
import { tokensAt } from '../server/MasterSet';
import type { Servers } from '../server/Servers';
import type { Voter } from '../server/Voter';
import type { Conditions } from './Conditions';
import type { Violations } from './Violations';

/** Checks that the library cleans up: no released lock or empty wait queue stays behind, and every lock expires. */
export class RemainingLockChecker {
  /** The tokens of locks that were handed over or retained. Such a lock may remain until its TTL expires. */
  readonly #handedOverTokens = new Set<string>();

  constructor(
    private readonly environment: Environment,
    private readonly servers: Servers,
    private readonly clients: readonly Client[],
    private readonly conditions: Conditions,
    private readonly violations: Violations,
  ) {}

  onHandedOver(token: string): void {
    this.#handedOverTokens.add(token);
  }

  /**
   * Once every lease has been released, no wait queue and no lock of a live process may remain.
   *
   * @param abandonedTokens the tokens of clients that closed their lock, and therefore stopped cleaning up
   */
  checkOrphans(abandonedTokens: ReadonlySet<string>): void {
    // A master whose clock was set back keeps its keys for longer.
    if (this.conditions.mayHaveTwoHolders) return;
    for (const voter of this.#voters) {
      const { server } = voter;
      for (const key of keysWithoutMarkers(voter)) {
        for (const token of tokensAt(voter, key)) {
          const owner = this.environment.tokenOwners.get(token);
          if (owner?.isAlive !== true || abandonedTokens.has(token) || this.#mayRemain(voter, token, owner)) continue;
          this.violations.add('orphan', `${server.name} holds ${key} with a released token of ${owner.name}`);
        }
        // Three prefixes mark a reader index, which may remain until its readers' TTLs expire.
        const isQueue = /^(redlock:waiting:){1,2}(?!redlock:waiting:)/.test(key);
        if (isQueue) this.violations.add('orphaned queue', `${server.name} has ${key}`);
      }
    }
  }

  /** Once the longest TTL has passed, no lock of any process may remain. */
  checkLocksExpired(): void {
    if (this.conditions.mayHaveTwoHolders) return;
    for (const voter of this.#voters) {
      const { server } = voter;
      for (const key of keysWithoutMarkers(voter)) {
        const [owner] = tokensAt(voter, key).map((token) => this.environment.tokenOwners.get(token));
        if (owner === undefined) continue;
        this.violations.add('unexpired lock', `${server.name} holds ${key} with a token of ${owner?.name ?? 'nobody'}`);
      }
    }
  }

  /** Whether any master has a lock of a simulated process. */
  get hasLocks(): boolean {
    const isOurs = (token: string): boolean => this.environment.tokenOwners.has(token);
    return this.#voters.some((voter) => keysWithoutMarkers(voter).some((key) => tokensAt(voter, key).some(isOurs)));
  }

  get #voters(): readonly Voter[] {
    return this.servers.current.flatMap(({ voters }) => voters);
  }

  #mayRemain(voter: Voter, token: string, owner: SimulatedProcess): boolean {
    const masters = this.clients.find(({ process }) => process === owner)?.masters;
    const { server } = voter;
    return (
      // If neither the acquire nor the release reached a master, the client does not retry the release there. That
      // master may still have copied the lock during its recovery.
      (server.mayRecover && this.conditions.hadOutage) ||
      // Another application may have copied the lock while the release was in flight.
      (server.mayRecover && this.conditions.hasSeveralSets) ||
      this.#handedOverTokens.has(token) ||
      this.servers.current.some(({ restoredTokens }) => restoredTokens.has(token)) ||
      masters?.isAdmitted(voter) !== true ||
      // The name was pointed back at an old server. Its locks expire before it can vote again.
      masters.isSuperseded(voter)
    );
  }
}

/** A run marker is meant to stay behind. `PeriodChecker` notices one that keeps a job from running. */
function keysWithoutMarkers(voter: Voter): readonly string[] {
  return voter.keys().filter((key) => !key.endsWith(RUN_MARKER_SUFFIX));
}
