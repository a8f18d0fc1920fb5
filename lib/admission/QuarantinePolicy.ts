/**
 * Decides how long a quarantine lasts: the time after which every lock that a master may have lost has expired.
 *
 * In the simple case that is `options.restart_guard`. But the first process to end a quarantine ends it for all, and
 * processes can disagree about the guard. `redlock status` without the service's configuration, for example, must not
 * admit a master after the default 60 s while the service still holds ten-minute locks. So a process waits for the
 * longest guard that it knows of, including the one that the masters have stored.
 *
 * See docs/internals/admission.md, "Three ways to be admitted".
 */
import type { GuardReading } from './guardReading';
import type { Membership } from './membership';

/** How long a primary that is cut off from its cluster keeps accepting writes: the default `cluster-node-timeout`. */
const CLUSTER_FAILOVER_GRACE_MS = 15_000;

export class QuarantinePolicy {
  /** The longest guard of the memberships that this process used before discovery named new addresses; 0 if none. */
  #previousGuardMs = 0;

  /** @param configuredGuardMs this process's `options.restart_guard` */
  constructor(private readonly configuredGuardMs: number) {}

  /** Keeps honouring the guard of the previous membership, whose locks may still be held. */
  continueFrom(previous: QuarantinePolicy, previousMembership: Membership): void {
    this.#previousGuardMs = Math.max(previousMembership.guardMs, previous.#previousGuardMs);
  }

  /**
   * The length of a quarantine, counted from the start of the master's tenure.
   *
   * @param membership our membership, with the guard that is stored on the masters
   * @param readings the last readings of all connected masters
   */
  lengthMs(membership: Membership, readings: readonly GuardReading[]): number {
    const awaitedGuardMs = longestAwaitedGuardMs(membership, readings);
    const guardMs = Math.max(this.configuredGuardMs, membership.guardMs, this.#previousGuardMs, awaitedGuardMs);
    // In a cluster, the masters are hash slots. A slot's old primary can go on granting locks after a failover, and
    // those expire correspondingly later.
    const isCluster = readings.some(({ master }) => master.connection.hashTag !== '');
    return isCluster ? guardMs + CLUSTER_FAILOVER_GRACE_MS : guardMs;
  }
}

/**
 * The longest guard in the entries with which other processes of our membership wait for an admission; 0 if there is
 * none. If no master shows the membership as active, these entries are the only place that has its guard.
 */
function longestAwaitedGuardMs({ id }: Membership, readings: readonly GuardReading[]): number {
  const guardsMs = readings.map(({ guardState: { entries }, record }) => {
    const entry = entries[id];
    return entry === undefined || entry.status === 'admitted' ? 0 : (record.guardMs ?? entry.guardMs);
  });
  return Math.max(0, ...guardsMs);
}
