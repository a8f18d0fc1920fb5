/**
 * Takes a master that is not admitted, the candidate, towards its admission, one step at a time.
 *
 * Each step reads the peers, asks the pure functions in `admissionRules.ts` and `recoveryPlan.ts` what to do, and then
 * does it: it admits the candidate, or notes its ballot on the peers and then copies locks to it, or reports why it
 * cannot vote and sleeps briefly. All progress is stored in the guard records, so any number of processes can work on
 * the same master, and any of them can crash halfway.
 */
import { isKeySpecific, MasterError, type MasterErrorKind } from '../master/errors';
import type { Master } from '../master/Master';
import { isConnected, isStarting } from '../master/MasterState';
import { ROUND_LIMIT_MS } from '../protocol/constants';
import type { Ballot, GuardState } from '../protocol/guardRecord';
import { Notifier, sleep } from '../time/sleep';
import {
  coversOverlapping,
  decideAdmission,
  type DeferredAdmission,
  hasKeptFencingCounter,
  hasReceivedCopy,
} from './admissionRules';
import type { GuardReading } from './guardReading';
import type { GuardStore } from './GuardStore';
import { type CopyScope, LockCopier } from './LockCopier';
import { blockingSetSize } from './membership';
import { planImmediateAdmission, planRecovery, type RemainingWaits } from './recoveryPlan';

/** How long to sleep between the steps of a recovery. */
const POLL_INTERVAL_MS = 200;
const MIN_POLL_INTERVAL_MS = 20;

/** The same during a quarantine. That can last for minutes, and every process polls. */
const QUARANTINE_POLL_INTERVAL_MS = 1_000;

/** Masters that are started together are expected to come up within this time of each other. */
const STARTUP_SPREAD_MS = 1_000;

const MAY_HAVE_LOST_LOCKS = 'may have lost locks';
const RESTORING = `${MAY_HAVE_LOST_LOCKS}; restoring them from the other masters`;
const NEEDS_MAJORITY =
  'is new or has lost data, and a majority of the masters must be reachable to tell which; check the others';

const WAIT_DESCRIPTIONS: Readonly<Record<DeferredAdmission, string>> = {
  'copy-locks': `${MAY_HAVE_LOST_LOCKS}, and too few masters are ready to restore them`,
  'await-membership-expiry':
    'is waiting for the locks of processes that use a different, overlapping set of masters to expire',
  'await-other-copy':
    'may have lost locks, some of which only processes with an earlier release or a different set of masters can restore',
};

/** What one step has found out before it decides. */
interface Survey {
  readonly candidate: GuardReading;
  /** Fresh readings of the other masters that replied. */
  readonly peers: readonly GuardReading[];
  readonly remaining: RemainingWaits;
  /** Whether this process had seen the membership active before it read the peers. */
  readonly wasSeenActive: boolean;
  /** Whether every peer's guard state was the same as in its previous reading. */
  readonly arePeersUnchanged: boolean;
  /** Whether some other master was unreachable, or still at the start of its own admission. */
  readonly isPeerMissing: boolean;
}

export class Recovery {
  readonly #copier: LockCopier;
  /** Ends the current sleep of each candidate early. */
  readonly #notifier = new Notifier();
  /**
   * How old an incarnation must be before a copy covers the locks of other memberships: W in docs/internals/protocol.md. Their
   * processes do not see our note.
   *
   * Suppose that B grants them a lock and restarts empty while the request to A is still on its way. If we copied from A and
   * C at once, B would miss the lock, and the client could still count the votes of A and B. A vote counts only within
   * the round limit, so after that time every such round has either finished or been given up.
   *
   * The client measures the round limit on its clock, and we measure this delay on ours. If its clock is slow and ours
   * is fast by the drift factor d, we must wait (1 + d) / (1 - d) times as long, which 1 + 3d covers for any d up to a
   * third. The client may have the default d of 0.01 even if ours is lower. The last 4 ms allow for rounding.
   */
  readonly #copyDelayMs: number;
  /** Set once a source has denied our ACL user the keys outside of our `key_prefix`. */
  #isLimitedToPrefix = false;

  /** @param startupDeadlineMs until this time on the monotonic clock, masters that are missing may just be starting */
  constructor(
    private readonly masters: readonly Master[],
    private readonly store: GuardStore,
    driftFactor: number,
    private readonly startupDeadlineMs: number,
  ) {
    this.#copier = new LockCopier(masters);
    this.#copyDelayMs = ROUND_LIMIT_MS * (1 + 3 * Math.max(0.01, driftFactor)) + 4;
  }

  /** Ends all sleeps, because some master's state has changed and a decision may now be possible. */
  wake(): void {
    this.#notifier.notifyAll();
  }

  /**
   * Takes one step. The caller then reads the candidate's guard record again, and repeats until the candidate is
   * admitted. That is also how a lost compare-and-set is retried.
   *
   * @throws MasterError if the candidate fails, or the signal's reason if its connection is lost
   */
  async step(candidate: GuardReading): Promise<void> {
    const remaining = this.#remainingWaits(candidate);
    // Once the quarantine is over, the admission needs no copy, so another process's claim must not delay it.
    if (remaining.quarantineMs > 0 && this.#copier.isClaimedByOther(candidate)) {
      // Most copies are over within milliseconds, so the polls start short and grow with the time spent waiting.
      const delayMs = Math.min(
        POLL_INTERVAL_MS,
        MIN_POLL_INTERVAL_MS + (performance.now() - candidate.connectedAtMs) / 2,
      );
      const message = `${MAY_HAVE_LOST_LOCKS}; another process is restoring them`;
      return this.#reportAndSleep(candidate, 'recovering', message, delayMs);
    }
    // A master that is still connecting may complete a majority of new masters, or be the only one that knows of
    // another membership. Its connection will soon succeed or fail, so wait for that.
    if (this.#isAnyPeerUnread(candidate)) return this.#sleep(candidate, POLL_INTERVAL_MS);

    const survey = await this.#survey(candidate, remaining);
    // Nothing may be sent after the lock has been closed.
    candidate.signal.throwIfAborted();
    return this.#admitOrRecover(survey);
  }

  // Reading

  #remainingWaits({ guardState, ageTracker }: GuardReading): RemainingWaits {
    const incarnationAgeMs = ageTracker.minAgeMs(guardState.incarnation);
    return {
      copyDelayMs: this.#copyDelayMs - incarnationAgeMs,
      quarantineMs: Math.max(this.#copyDelayMs, this.store.quarantineLengthMs) - incarnationAgeMs,
    };
  }

  #isAnyPeerUnread(candidate: GuardReading): boolean {
    const readMasters = [candidate, ...this.store.readings].map(({ master }) => master);
    return this.masters.some((master) => isStarting(master.state) && !readMasters.includes(master));
  }

  async #survey(candidate: GuardReading, remaining: RemainingWaits): Promise<Survey> {
    // Taken before the peers are read, because this process may admit another founder meanwhile. That makes the
    // membership active, but does not mean that the candidate has lost data.
    const { wasSeenActive } = this.store;
    // Also taken before. A peer that is admitted meanwhile may be too late to be a source in this step, and must then
    // count as missing. Otherwise we would report a quarantine just before the copy becomes possible.
    const isPeerMissing = this.masters.some((master) => master !== candidate.master && !isConnected(master.state));
    const previousStates = new Set(this.store.readings.map(({ record }) => record.stateText));

    const peers = await this.store.readPeers(candidate);
    const arePeersUnchanged = peers.every(({ record }) => previousStates.has(record.stateText));
    return { candidate, peers, remaining, wasSeenActive, arePeersUnchanged, isPeerMissing };
  }

  /**
   * The peers from which the candidate can get the locks that it lacks; null if there are too few.
   *
   * @param noted the peers that have the note. Any quorum with the candidate's previous server includes a source. That
   *   source has voted either before the note, and then the lock is copied, or after it, and then the previous server's
   *   vote was not counted
   */
  #chooseSources(
    candidate: GuardReading,
    noted: readonly GuardReading[],
    reason: DeferredAdmission,
  ): readonly GuardReading[] | null {
    const { store } = this;
    const { membership, overlapping } = store;
    // A peer that is admitted only for our key prefix is good enough only for a copy of that prefix.
    const usableIds = [membership.id, this.#copyScope.entryId];
    const usable = noted
      .filter((peer) => peer.master.state.kind === 'ready' && usableIds.includes(store.admittedIdOf(peer) ?? ''))
      // The order is random, so that a source that cannot be read is not chosen again and again.
      .toSorted(() => Math.random() - 0.5);

    // A blocking set intersects the quorum of every live lock of our membership.
    const needed = blockingSetSize(membership.members.length);
    if (usable.length < needed) return null;
    const blockingSet = usable.slice(0, needed);
    // If that leaves out locks of an overlapping membership, all usable peers together may have them.
    const covering = [blockingSet, usable].find((sources) =>
      coversOverlapping(store.viewsOf(sources), store.viewOf(candidate), overlapping),
    );
    return covering ?? (reason === 'copy-locks' ? blockingSet : null);
  }

  /** Normally the locks under all key prefixes are copied, so that one copy serves every process of the membership. */
  get #copyScope(): CopyScope {
    const { id, prefixScopedId, keyPrefix } = this.store.membership;
    return this.#isLimitedToPrefix ? { entryId: prefixScopedId, keyPrefix } : { entryId: id, keyPrefix: '' };
  }

  // Planning and executing

  /** Admits the candidate if the guard records allow it, and otherwise continues with its recovery. */
  async #admitOrRecover(survey: Survey): Promise<void> {
    const { candidate, peers, wasSeenActive, arePeersUnchanged } = survey;
    const { store } = this;
    const { membership } = store;
    const plan = planImmediateAdmission({
      decision: decideAdmission(membership, store.viewOf(candidate), store.viewsOf(peers), wasSeenActive),
      ballot: store.vectors.ballotOf(candidate),
      wasSeenActive,
      arePeersUnchanged,
      // Format 1 does not notice that a server has been replaced for a while.
      isAdmittedInFormat1: candidate.record.isAdmittedInFormat1 && candidate.guardState.origin !== 'promotion',
    });

    switch (plan.kind) {
      case 'admit':
        return this.#admit(survey, plan.founders, plan.isFounder);
      case 'admit-for-prefix':
        await store.markAdmitted(candidate, membership.prefixScopedId, [], store.fencingFloorFrom(peers));
        return;
      case 'read-again':
        return;
      case 'recover':
        return this.#recover(survey, plan.reason);
    }
  }

  /** Admits a founder, or a candidate whose copy is complete. */
  async #admit({ candidate, peers }: Survey, founders: readonly Ballot[], isFounder: boolean): Promise<void> {
    const { store } = this;
    const { id, prefixScopedId } = store.membership;
    const hasAllPrefixes = isFounder || hasReceivedCopy(store.viewOf(candidate), id);
    const founderViews = store.viewsOf([candidate, ...peers]).filter(({ ballot }) => founders.includes(ballot));
    const hasCounter = isFounder && hasKeptFencingCounter(store.viewOf(candidate));
    const fencingFloor = hasCounter ? undefined : store.fencingFloorFrom(peers);
    await store.markAdmitted(candidate, hasAllPrefixes ? id : prefixScopedId, founderViews, fencingFloor);
  }

  async #recover(survey: Survey, reason: DeferredAdmission): Promise<void> {
    const { candidate, peers, remaining } = survey;
    const { store } = this;
    // The heartbeat gives the candidate its ballot, and shows other memberships that ours is waiting.
    const guardState = this.#withKnownDataLoss(survey);
    if (!(await store.writeHeartbeat({ ...candidate, guardState }, store.membership.id))) return;
    // A quarantine needs the note too. It keeps clients from counting a previous server that is still running. A
    // quarantine ends even if the note has reached too few peers, which docs/guarantees.md lists as a limit.
    const noted = await store.note(candidate, peers);

    const mayBeNew = guardState.origin === 'pristine';
    const plan = planRecovery({
      reason,
      remaining,
      mayBeNew,
      reachableCount: 1 + peers.length,
      membershipSize: store.membership.members.length,
      sources: this.#chooseSources(candidate, noted, reason),
    });

    switch (plan.kind) {
      case 'await-majority':
        return this.#reportAndSleep(candidate, mayBeNew ? 'unadmitted' : 'recovering', NEEDS_MAJORITY);
      case 'await-membership-expiry':
        return this.#reportWait(survey, reason, Math.max(0, ...store.overlapping.map((other) => other.maxWaitMs)));
      case 'await-copy-delay':
        return this.#awaitCopyDelay(survey);
      case 'copy':
        return this.#copyOrFallBack(survey, plan.sources);
      case 'end-quarantine':
        return this.#endQuarantine(survey);
      case 'stay-quarantined':
        return this.#reportWait(survey, reason, remaining.quarantineMs);
    }
  }

  /**
   * The candidate's guard state, corrected if the candidate looks new although this process knows that it is not.
   * Storing that keeps a process that starts later from bootstrapping the membership while locks are still held.
   * `writeHeartbeat` never skips a write that has this correction.
   */
  #withKnownDataLoss({ candidate: { guardState }, wasSeenActive }: Survey): GuardState {
    const wasUsed = wasSeenActive || this.store.followsActiveMembership;
    return wasUsed && guardState.origin === 'pristine' ? { ...guardState, origin: 'data-loss' } : guardState;
  }

  /** A copy that keeps failing must not block the candidate for longer than a quarantine would. */
  async #copyOrFallBack(survey: Survey, sources: readonly GuardReading[]): Promise<void> {
    const { candidate, remaining } = survey;
    try {
      if (await this.#copyAndAdmit(survey, sources)) return;
    } catch (error) {
      this.#handleCopyError(candidate, error);
    }
    if (remaining.quarantineMs <= 0) return this.#endQuarantine(survey);
    return this.#sleep(candidate, Math.min(POLL_INTERVAL_MS, remaining.quarantineMs));
  }

  /** Returns whether the copy is complete, and the candidate's guard record says so. */
  async #copyAndAdmit({ candidate, remaining }: Survey, sources: readonly GuardReading[]): Promise<boolean> {
    const { store } = this;
    const sourceMasters = sources.map(({ master }) => master);
    // A running process reports the data loss. One that is just opening waits for the copy, which is usually quick.
    if (candidate.master.state.kind !== 'connecting') report(candidate, 'recovering', RESTORING);
    const onProgress = (count: number): void => report(candidate, 'recovering', `${RESTORING}, ${count} so far`);
    if (!(await this.#copier.copy(candidate, this.#copyScope, sourceMasters, onProgress))) return false;

    // The copy took time. Meanwhile the candidate may have lost data again, or another membership may have appeared.
    const peers = await store.readPeers(candidate);
    const current = await store.read(candidate);
    if (current.guardState.incarnation !== candidate.guardState.incarnation) return false;
    if (!store.areSourcesCurrent(sources)) return false;

    // The sources were read after the note, so they have every fencing token that the previous server helped to issue.
    const fencingFloor = store.fencingFloorFrom(peers, sources);
    const { entryId } = this.#copyScope;
    const coveringSources = remaining.copyDelayMs <= 0 ? store.viewsOf(sources) : [];
    return coversOverlapping(coveringSources, store.viewOf(current), store.overlapping)
      ? store.markAdmitted(current, entryId, [], fencingFloor)
      : store.markCopied(current, entryId, fencingFloor);
  }

  /** Reports an error after which the copy can be retried, and rethrows any other. */
  #handleCopyError(candidate: GuardReading, error: unknown): void {
    if (!(error instanceof MasterError)) throw error;
    const isFromSource = error.address !== candidate.master.address;
    // If the candidate itself fails, its `Master` must reconnect. A key that holds other data is no reason for that:
    // the key may expire or be deleted.
    if (!isFromSource && error.kind !== 'foreign-key') throw error;
    if (isFromSource && error.kind === 'no-permission' && isKeySpecific(error.message)) this.#isLimitedToPrefix = true;

    const failure = `restoring them failed and will be retried: ${error.address}: ${error.message}`;
    report(candidate, 'recovering', `${MAY_HAVE_LOST_LOCKS}; ${failure}`);
  }

  /** Admits a candidate whose lost locks have all expired. */
  async #endQuarantine({ candidate, peers }: Survey): Promise<void> {
    const { store } = this;
    // Locks whose TTL exceeds the guard may still be held. Copy what the ready peers have, but do not depend on it.
    const readyPeers = peers.map(({ master }) => master).filter(({ state }) => state.kind === 'ready');
    await Promise.allSettled(readyPeers.map((peer) => this.#copier.copy(candidate, this.#copyScope, [peer])));

    const current = await store.read(candidate);
    if (current.guardState.incarnation !== candidate.guardState.incarnation) return;
    // Fencing tokens do not expire, and the candidate may have been the last master to know the highest one. So its
    // counter continues from ahead of its clock, for the reason given at `canRecoverFencingToken`.
    const fencingFloor = { ...store.fencingFloorFrom(peers), isAboveClock: true };
    await store.markAdmitted(current, this.#copyScope.entryId, [], fencingFloor);
  }

  // Waiting

  #awaitCopyDelay({ candidate, remaining: { copyDelayMs } }: Survey): Promise<void> {
    const message = `${RESTORING} starts in ${Math.ceil(copyDelayMs)} ms`;
    // The other membership's own processes may finish their copy sooner.
    return this.#reportAndSleep(candidate, 'recovering', message, Math.min(POLL_INTERVAL_MS, copyDelayMs));
  }

  /** Reports a long wait, and sleeps for a small part of it. */
  #reportWait(survey: Survey, reason: DeferredAdmission, remainingMs: number): Promise<void> {
    const kind = this.#stateDuringWait(survey, reason);
    const message = `${WAIT_DESCRIPTIONS[reason]}; rejoins within ${Math.ceil(remainingMs / 1000)} s`;
    const intervalMs = kind === 'quarantined' ? QUARANTINE_POLL_INTERVAL_MS : POLL_INTERVAL_MS;
    return this.#reportAndSleep(survey.candidate, kind, message, Math.min(intervalMs, remainingMs));
  }

  /** This choice only affects what callers and operators see. The candidate cannot vote in any of these states. */
  #stateDuringWait({ isPeerMissing }: Survey, reason: DeferredAdmission): MasterErrorKind {
    // Masters that are started together come up one by one, and the next one may make the wait unnecessary. While the
    // state is `unadmitted`, `open` keeps waiting, and nobody is warned of a quarantine.
    const lastConnectionMs = Math.max(...this.store.readings.map(({ connectedAtMs }) => connectedAtMs));
    const deadlineMs = Math.min(this.startupDeadlineMs, lastConnectionMs + STARTUP_SPREAD_MS);
    if (isPeerMissing && performance.now() < deadlineMs) return 'unadmitted';
    return reason === 'await-other-copy' ? 'recovering' : 'quarantined';
  }

  #reportAndSleep(
    candidate: GuardReading,
    kind: MasterErrorKind,
    message: string,
    delayMs = POLL_INTERVAL_MS,
  ): Promise<void> {
    report(candidate, kind, message);
    return this.#sleep(candidate, delayMs);
  }

  #sleep({ signal }: GuardReading, delayMs: number): Promise<void> {
    return sleep(delayMs, signal, this.#notifier);
  }
}

/** Sets the master's state, and the reason that appears in `status` and in errors. */
function report({ master }: GuardReading, kind: MasterErrorKind, message: string): void {
  master.reportNotVoting(new MasterError(master.address, kind, message));
}
