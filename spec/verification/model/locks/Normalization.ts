/** Clears the parts of a state that cannot affect any later step, so that the search visits fewer states. */
import { Codes, type LockState } from './LockState';
import type { MasterSteps } from './MasterSteps';
import type { Rules } from './Rules';
import type { Scenario } from './Scenario';

const { ClientField, Command, CommandStatus, Extension, MasterField, Phase, RecovererField, ReleaseStatus } = Codes;

export class Normalization {
  constructor(
    private readonly scenario: Scenario,
    private readonly rules: Rules,
    private readonly masters: MasterSteps,
  ) {}

  /** Modifies `state` in place. */
  apply(state: LockState): void {
    const { masters, clients, recoverers } = this.scenario;
    for (let m = 0; m < masters; m++) {
      const isFree = state.master(m, MasterField.tokens) === 0 || state.master(m, MasterField.ttl) === 0;
      if (isFree) state.setKey(m, 0, 0);
    }
    for (let c = 0; c < clients; c++) this.#normalizeClient(state, c);
    for (let r = 0; r < recoverers; r++) if (this.#isRejected(state, r)) state.resetRecoverer(r);
    for (let c = 0; c < clients; c++) if (this.#isGone(state, c)) this.#resetCommands(state, c);
  }

  #normalizeClient(state: LockState, c: number): void {
    const phase = state.client(c, ClientField.phase);
    if (phase >= Phase.finished) {
      state.setClient(c, ClientField.validity, 0);
      state.setClient(c, ClientField.extension, Extension.none);
      state.setClient(c, ClientField.remainingExtensions, 0);
    }
    const isAcquiring = phase === Phase.acquiring;
    if (!isAcquiring) state.setClient(c, ClientField.age, 0);
    const isExtending = state.client(c, ClientField.extension) === Extension.running;
    if (!isExtending) state.setClient(c, ClientField.extensionAge, 0);
    const acquireCounts = isAcquiring && state.client(c, ClientField.age) < this.rules.roundLimit;
    const extensionCounts = isExtending && state.client(c, ClientField.extensionAge) < this.rules.roundLimit;
    for (let m = 0; m < this.scenario.masters; m++) {
      const needsReply = isAcquiring || this.#releaseNeedsReply(state, m, c);
      this.#normalizeCommand(state, m, c, Command.acquire, acquireCounts, needsReply);
      this.#normalizeCommand(state, m, c, Command.extend, extensionCounts, isExtending);
    }
  }

  /**
   * @param counts whether the command can still count towards the client's quorum
   * @param needsReply whether the client can still use the reply
   */
  #normalizeCommand(
    state: LockState,
    m: number,
    c: number,
    command: 0 | 1,
    counts: boolean,
    needsReply: boolean,
  ): void {
    const isSent = state.isSent(m, c, command);
    const isNeeded = isSent ? counts || this.scenario.lateCommands : needsReply;
    if (!isNeeded) state.setCommand(m, c, command, CommandStatus.none);
  }

  /** Whether the reply to an acquire determines where the release is sent or retried. */
  #releaseNeedsReply(state: LockState, m: number, c: number): boolean {
    const isHeld = state.client(c, ClientField.phase) === Phase.held;
    if (this.scenario.losesReleases) return isHeld || state.command(m, c, Command.release) === ReleaseStatus.sent;
    return isHeld && !this.rules.releasesEverywhere;
  }

  /** Whether the target would reject every step of a recoverer. */
  #isRejected(state: LockState, r: number): boolean {
    if (state.recoverer(r, RecovererField.isBusy) === 0) return false;
    if (this.rules.checksIncarnation && state.recoverer(r, RecovererField.isSameIncarnation) === 0) return true;
    return this.rules.checksState && state.isAdmitted(state.targetOf(r));
  }

  /** Whether a client has finished, and no master has its lock token or can still receive it. */
  #isGone(state: LockState, c: number): boolean {
    if (state.client(c, ClientField.phase) !== Phase.finished) return false;
    if (this.scenario.restoresSnapshots && state.remainingLosses > 0) return false;
    const tokens = this.masters.tokensOf(c);
    for (let m = 0; m < this.scenario.masters; m++) {
      if ((state.master(m, MasterField.tokens) & tokens) !== 0) return false;
      if (state.isSent(m, c, Command.acquire)) return false;
      if (state.isSent(m, c, Command.repair)) return false;
    }
    for (let r = 0; r < this.scenario.recoverers; r++) {
      if ((state.recoverer(r, RecovererField.tokens) & tokens) !== 0) return false;
    }
    return true;
  }

  #resetCommands(state: LockState, c: number): void {
    for (let m = 0; m < this.scenario.masters; m++) {
      for (const command of Object.values(Command)) state.setCommand(m, c, command, 0);
    }
  }
}
