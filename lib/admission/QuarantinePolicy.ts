/**
 * Decides how long a quarantine lasts: the time after which every lock that a master may have lost has expired.
 *
 * In the simple case that is `options.restart_guard`. But the first process to end a quarantine ends it for all, and
 * processes can disagree about the guard. `redlock status` without the service's configuration, for example, must not
 * admit a master after the default 60 s while the service still holds ten-minute locks. So a process waits for the
 * longest guard that it knows of, and stores its own for the others to see.
 *
 * See docs/internals/protocol.md, "Three ways to be admitted".
 */
import { SAFETY_DEFAULTS } from '../config/LockOptions';
import type { Master } from '../master/Master';
import type { MembershipEntry } from '../protocol/guardRecord';
import type { GuardReading } from './guardReading';
import { majority, type Membership, type MembershipId } from './membership';

/** How long a primary that is cut off from its cluster keeps accepting writes: the default `cluster-node-timeout`. */
const CLUSTER_FAILOVER_GRACE_MS = 15_000;

export class QuarantinePolicy {
  /** The longest guard of the memberships that this process used before discovery named new addresses; 0 if none. */
  #previousGuardMs = 0;
  /** The masters that this process has seen admitted at some time. */
  readonly #seenAdmitted = new Set<Master>();

  /** @param configuredGuardMs this process's `options.restart_guard` */
  constructor(private readonly configuredGuardMs: number) {}

  /** Keeps honouring the guard of the previous membership, whose locks may still be held. */
  continueFrom(previous: QuarantinePolicy, previousMembership: Membership): void {
    this.#previousGuardMs = Math.max(previousMembership.guardMs, previous.#previousGuardMs);
  }

  onSeenAdmitted(master: Master): void {
    this.#seenAdmitted.add(master);
  }

  /**
   * The length of a quarantine, counted from the start of the master's tenure.
   *
   * @param membership our membership, with the guard that is stored on the masters
   * @param readings the last readings of all connected masters
   */
  lengthMs(membership: Membership, readings: readonly GuardReading[]): number {
    const awaitedGuardMs = this.#longestAwaitedGuardMs(membership, readings);
    const guardMs = Math.max(this.configuredGuardMs, membership.guardMs, this.#previousGuardMs, awaitedGuardMs);
    // In a cluster, the masters are hash slots. A slot's old primary can go on granting locks after a failover, and
    // those expire correspondingly later.
    const isCluster = readings.some(({ server }) => server.isVotingSlot);
    return isCluster ? guardMs + CLUSTER_FAILOVER_GRACE_MS : guardMs;
  }

  /**
   * The `quarantineMs` for an entry that is not admitted; undefined if no waiting process needs more than the
   * membership's guard. The default guard is never stored. An unconfigured process waits that long anyway, and must not
   * make a service with a shorter guard wait for it.
   *
   * @param guardMs the membership's guard, as it will be stored in the entry
   */
  lengthToStoreMs(entry: MembershipEntry | undefined, guardMs: number): number | undefined {
    const ownGuardMs = this.configuredGuardMs === SAFETY_DEFAULTS.restart_guard ? 0 : this.configuredGuardMs;
    const longestMs = Math.max(ownGuardMs, this.#previousGuardMs, entry?.quarantineMs ?? 0);
    return longestMs > guardMs ? longestMs : undefined;
  }

  /** The longest guard that other processes are waiting out on these masters; 0 if there is none. */
  #longestAwaitedGuardMs(membership: Membership, readings: readonly GuardReading[]): number {
    let longestMs = 0;
    for (const { master, guardState, record } of readings) {
      for (const [id, entry] of Object.entries(guardState.entries)) {
        if (entry.status === 'admitted' || !mayBeSameService(id, membership, readings)) continue;
        // The reading includes an operator's override for our own membership only.
        const overrideMs = id === membership.id || id === membership.legacyId ? record.guardMs : null;
        // `quarantineMs` binds only processes that arrive during the quarantine. Those that were running before keep
        // the membership's guard, so that one misconfigured process cannot stop them for days.
        const quarantineMs = this.#seenAdmitted.has(master) ? 0 : (entry.quarantineMs ?? 0);
        longestMs = Math.max(longestMs, overrideMs ?? entry.guardMs, quarantineMs);
      }
    }
    return longestMs;
  }
}

/**
 * A membership that has entries on a majority of our masters may be the same servers under other addresses. An
 * unrelated service that shares only a few masters does not prolong our quarantine.
 */
function mayBeSameService(id: MembershipId, own: Membership, readings: readonly GuardReading[]): boolean {
  if (id === own.id || id === own.legacyId) return true;
  return readings.filter(({ guardState }) => id in guardState.entries).length >= majority(own.members.length);
}
