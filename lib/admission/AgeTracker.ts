/**
 * Measures the ages of the things in one master's guard record: its incarnation, its tenure in each membership that has
 * not admitted it yet, the heartbeats, and the claim of the process that is copying locks to it.
 *
 * Quarantines and other waits end by these ages, and a wait that ends too early is unsafe. The clocks of different
 * hosts cannot be compared, so the tracker keeps a lower bound on each age. The bound grows with this process's
 * monotonic clock from the first reading that contained the item, and is raised whenever a reading proves that the item
 * is older.
 *
 * See docs/internals/admission.md, "Measuring time".
 */
import { decodeClaim, type GuardState, type HostTimestamp, type MembershipEntry } from '../protocol/guardRecord';

/**
 * Something whose age is tracked: an incarnation id, a {@link joinItem}, the stored text of a copy claim, or one of the
 * timestamps of a membership entry. Items are identified by their value, so a new heartbeat or a renewed claim is a new
 * item.
 */
type Item = string | HostTimestamp;

/** The times in here are on this process's monotonic clock. */
interface Observation {
  /** The lower bound on the item's age at `observedAtMs`. */
  readonly minAgeMs: number;
  readonly observedAtMs: number;
  /** The time of the last reading without the item; -Infinity if it was there from the first reading on. */
  readonly lastAbsentMs: number;
}

export class AgeTracker {
  readonly #observations = new Map<string, Observation>();
  #lastReadingMs = -Infinity;

  /**
   * Takes in a reading of the guard record. Call this as soon as the reply has arrived: that is the earliest moment at
   * which the items are certain to exist.
   *
   * @param claim the stored text of the copy claim; empty if there is none
   * @param masterClockMs the master's clock at the reading
   */
  observe(state: GuardState, claim: string, masterClockMs: number): void {
    const storedAges = collectStoredAges(state, claim);
    const nowMs = performance.now();
    for (const key of this.#observations.keys()) {
      if (!storedAges.has(key)) this.#observations.delete(key);
    }

    for (const [key, storedAgeMs] of storedAges) {
      const lastAbsentMs = this.#observations.get(key)?.lastAbsentMs ?? this.#lastReadingMs;
      const minAgeMs = Math.max(
        // What this process has measured so far.
        this.minAgeMs(key),
        // What another process has stored.
        storedAgeMs,
        // What the master's clock says, unless we saw the item arrive later than that.
        Math.min(masterClockMs - (this.#masterTimeOf(key, state, claim) ?? masterClockMs), nowMs - lastAbsentMs),
      );
      this.#observations.set(key, { minAgeMs, observedAtMs: nowMs, lastAbsentMs });
    }
    this.#lastReadingMs = nowMs;
  }

  /** A lower bound on the age of an item; 0 if it was not in the last reading. */
  minAgeMs(item: Item): number {
    const observation = this.#observations.get(keyOf(item));
    if (observation === undefined) return 0;
    return observation.minAgeMs + performance.now() - observation.observedAtMs;
  }

  /**
   * An upper bound on the age of a timestamp, provided that wall clocks are right. It is too low if the writer's wall
   * clock is ahead of ours.
   *
   * No quarantine depends on this value. A value that is too low makes a membership that has stopped look as if it were
   * still running, so the joint quorum with it can be relaxed early, but not before ours has been active for a guard
   * period (`haveCoexisted` in `membership.ts`).
   */
  maxAgeMs(timestamp: HostTimestamp): number {
    const lastAbsentMs = this.#observations.get(keyOf(timestamp))?.lastAbsentMs ?? -Infinity;
    const sinceAbsentMs = performance.now() - lastAbsentMs;
    const ageMs = Math.min(sinceAbsentMs, Date.now() - timestamp.wallMs);
    return Math.max(this.minAgeMs(timestamp), ageMs);
  }

  /**
   * The latest time at which an item can have appeared, by the master's clock; undefined if that is unknown or must not
   * be used. That clock can be trusted because it also expires the locks that the item stands for. Without it, each run
   * of a short job would measure every age from zero, and a quarantine might never end.
   */
  #masterTimeOf(key: string, state: GuardState, claim: string): number | undefined {
    if (key === claim) return decodeClaim(claim)?.masterClockMs;
    if (key === state.incarnation) {
      // The start time is provisional until the first heartbeat, which also creates `vectors` (see `startTimeToStoreMs`
      // in `heartbeat.ts`). We use it only in our first reading of the incarnation, so that a later forward jump of the
      // master's clock cannot shorten our quarantine. A process that starts after such a jump has no such protection.
      return state.vectors === undefined || this.#observations.has(key) ? undefined : state.startedAtMs;
    }
    const join = Object.entries(state.joinedAtMs ?? {}).find(([id]) => joinItem(state, id) === key);
    if (join !== undefined) return this.#observations.has(key) ? undefined : join[1];

    const entry = Object.values(state.entries).find(({ lastHeartbeat }) => keyOf(lastHeartbeat) === key);
    return entry === undefined ? undefined : receiptTimeMs(entry);
  }
}

/** The item whose age is the time since the incarnation got its ballot in a membership that has not admitted it yet. */
export function joinItem({ incarnation }: GuardState, membershipId: string): string {
  return `${incarnation} joined ${membershipId}`;
}

function keyOf(item: Item): string {
  return typeof item === 'string' ? item : JSON.stringify(item);
}

/** The items of a reading by their keys, each with the age in ms that is stored for it, or else 0. */
function collectStoredAges(state: GuardState, claim: string): ReadonlyMap<string, number> {
  const storedAges = new Map([[claim, 0]]);
  for (const { lastHeartbeat, activeFor } of Object.values(state.entries)) {
    storedAges.set(keyOf(lastHeartbeat), 0);
    // The age that is tracked for this item is that of the membership.
    storedAges.set(keyOf(activeFor), activeFor.ageMs);
  }
  for (const id of Object.keys(state.joinedAtMs ?? {})) storedAges.set(joinItem(state, id), 0);
  storedAges.set(state.incarnation, state.incarnationAge.ageMs);
  return storedAges;
}

/**
 * The time of the entry's last heartbeat on the master's clock, which the writer stores beside it as a receipt. It is
 * undefined if the receipt is missing or belongs to an earlier heartbeat.
 */
export function receiptTimeMs({ heartbeatReceipt: receipt, lastHeartbeat }: MembershipEntry): number | undefined {
  return receipt.heartbeatUptimeMs === lastHeartbeat.uptimeMs ? receipt.masterClockMs : undefined;
}
