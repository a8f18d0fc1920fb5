/** The steps that no process controls: time passes, and masters lose data. */
import type { AddStep } from '../Model';
import { Codes, type LockState } from './LockState';
import type { Rules } from './Rules';
import type { Scenario } from './Scenario';

const { ClientField, Command, Admission, MasterField, Phase, RecovererField, ReleaseStatus, Role } = Codes;

export class EnvironmentSteps {
  /** Waiting longer than this does not change what a recoverer may do, so the counter stops here. */
  readonly #maxWait: number;

  constructor(
    private readonly scenario: Scenario,
    private readonly rules: Rules,
  ) {
    this.#maxWait = Math.max(rules.wait, rules.guard);
  }

  addTo(state: LockState, add: AddStep<LockState>): void {
    if (this.scenario.property === 'exclusion' || !this.#hasPendingRelease(state)) {
      add('a tick passes', (next) => this.#tick(next));
    }
    if (state.remainingLosses === 0) return;
    for (let m = 0; m < this.scenario.masters; m++) this.#loseData(state, m, add);
  }

  #tick(next: LockState): void {
    const { masters, clients, recoverers, ttl } = this.scenario;
    for (let m = 0; m < masters; m++) {
      next.setMaster(m, MasterField.ttl, Math.max(0, next.master(m, MasterField.ttl) - 1));
    }
    for (let c = 0; c < clients; c++) {
      next.setClient(c, ClientField.age, Math.min(ttl, next.client(c, ClientField.age) + 1));
      next.setClient(c, ClientField.validity, Math.max(0, next.client(c, ClientField.validity) - 1));
      next.setClient(c, ClientField.extensionAge, Math.min(ttl, next.client(c, ClientField.extensionAge) + 1));
    }
    for (let r = 0; r < recoverers; r++) {
      const waited = next.recoverer(r, RecovererField.waited) + next.recoverer(r, RecovererField.isBusy);
      next.setRecoverer(r, RecovererField.waited, Math.min(this.#maxWait, waited));
    }
  }

  #loseData(state: LockState, m: number, add: AddStep<LockState>): void {
    const isSource = state.isAdmitted(m) && this.#countAdmittedPeers(state, m) < this.rules.sources;
    if (isSource && !this.scenario.mayLoseSources) return;
    const restartWith = (tokens: number, ttl: number) => (next: LockState) => {
      next.remainingLosses -= 1;
      next.setMaster(m, MasterField.admission, Admission.recovering);
      next.setKey(m, tokens, ttl);
      for (let r = 0; r < this.scenario.recoverers; r++) {
        if (next.role(m, r) === Role.target) next.setRecoverer(r, RecovererField.isSameIncarnation, 0);
      }
    };
    add(`m${m} loses data`, restartWith(0, 0));
    if (!this.scenario.restoresSnapshots) return;
    for (let c = 0; c < this.scenario.clients; c++) {
      if (state.client(c, ClientField.phase) === Phase.idle) continue;
      for (const ttl of [1, this.scenario.ttl]) {
        add(`m${m} restarts from a snapshot: c${c} for ${ttl}`, restartWith(1 << c, ttl));
      }
    }
  }

  #countAdmittedPeers(state: LockState, master: number): number {
    let count = 0;
    for (let m = 0; m < this.scenario.masters; m++) if (m !== master && state.isAdmitted(m)) count++;
    return count;
  }

  /** Whether a master must still run a release in the current tick. */
  #hasPendingRelease(state: LockState): boolean {
    for (let m = 0; m < this.scenario.masters; m++) {
      for (let c = 0; c < this.scenario.clients; c++) {
        const release = state.command(m, c, Command.release);
        if (release === ReleaseStatus.sent || (release === ReleaseStatus.failed && state.isAdmitted(m))) return true;
      }
    }
    return false;
  }
}
