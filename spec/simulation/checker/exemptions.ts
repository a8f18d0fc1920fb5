/**
 * The exemptions for the defects in docs/internals/known-issues.md. Each applies only in the situation that the page
 * describes, and only for as long as it says. `exemptionCases.ts` has schedules on both sides of each condition.
 */
import type { Client } from '../Client';
import { GUARD_MS, type Regions } from '../schedule/Schedule';
import type { MasterSet } from '../server/MasterSet';
import type { Voter } from '../server/Voter';
import type { SimulatedSystem } from '../SimulatedSystem';

/**
 * Until when a client may find no quorum, because it started just after the loss of a master that another application
 * knows under a different address. This is in the past for any other client.
 */
export function aliasWaitEndMs(system: SimulatedSystem, { application, startedMs }: Client): number {
  // In a cluster, the masters are identified by their slots, whatever the addresses.
  if (system.cluster !== null) return -Infinity;
  const withOtherAlias = system.startedApplications.filter(({ alias }) => alias !== application.alias);
  const theirMasters = withOtherAlias.flatMap((other) => system.numbersOf(other));
  const shared = system.numbersOf(application).filter((number) => theirMasters.includes(number));
  return followsDataLoss(system, shared, startedMs) ? startedMs + 2 * SETTLING_TIME_MS : -Infinity;
}

/**
 * Until when an application that starts now may find no quorum, because a master has just lost its data, and the running
 * clients can recover it only for their own key prefixes. This is in the past in any other situation.
 */
export function aclWaitEndMs(system: SimulatedSystem): number {
  const { nowMs } = system.environment;
  const areRestricted = system.clients.every(({ application }) => application.hasRestrictedUser);
  return areRestricted && followsDataLoss(system, system.mainMembership, nowMs) ? nowMs + system.guardMs : -Infinity;
}

/**
 * Whether distant waiters may block each other, because the quorum needs every master. Only their random retries end
 * that, so no bound on a turn holds for every seed.
 */
export function mayBlockEachOther({ roundTripsMs, quorum }: Regions): boolean {
  return quorum === roundTripsMs[0]?.length;
}

/** A master that has failed over can keep the copy of a released lock, until its new server is first admitted. */
export class FailoverExemption {
  /** For each application's masters, the latest takeover of each server that an admission has followed. */
  readonly #admittedTakeoversMs = new Map<MasterSet, Map<Voter, number>>();

  /** Must be called after each event on a server, because a later restart hides that it has been admitted. */
  observe(masters: MasterSet): void {
    for (const voter of masters.voters) {
      if (!this.#awaitsAdmission(masters, voter) || !masters.isAdmitted(voter)) continue;
      this.#admittedTakeoversMs.getOrInsertComputed(masters, () => new Map()).set(voter, voter.server.tookOverMs);
    }
  }

  mayKeepReleasedLock(masters: MasterSet, voter: Voter): boolean {
    return this.#awaitsAdmission(masters, voter) && !masters.isAdmitted(voter);
  }

  #awaitsAdmission(masters: MasterSet, voter: Voter): boolean {
    return voter.server.tookOverMs > (this.#admittedTakeoversMs.get(masters)?.get(voter) ?? -Infinity);
  }
}

/** Whether one of these masters lost its data so shortly before a time that its quarantine could still have been running. */
function followsDataLoss(system: SimulatedSystem, masters: readonly number[], atMs: number): boolean {
  const lossesMs = masters.flatMap((number) => system.voterOf(number).server.dataLossesMs);
  return lossesMs.some((lostMs) => lostMs <= atMs && atMs <= lostMs + NOTICE_MS + system.guardMs);
}

/** The time after which an unused membership expires: the guard, plus two heartbeat intervals of 4 s. */
const SETTLING_TIME_MS = GUARD_MS + 8000;

/** A quarantine begins when a process notices the loss, which can take a cut of 9 s and a heartbeat interval. */
const NOTICE_MS = 15_000;
