/**
 * A model of the lock protocol for one key. Clients acquire the key while masters lose data and other processes, the
 * recoverers, copy locks back to them.
 *
 * A recoverer here waits for the round limit before it copies, as the library does if another membership is active.
 * The crash vector model covers the note, which takes the place of that wait within one membership.
 *
 * In this folder, `m`, `c` and `r` are the indices of a master, a client and a recoverer. Traces print them as m0, c0
 * and r0.
 */
import { stepsFrom, type Emit, type Model } from '../Model';
import { ClientSteps } from './ClientSteps';
import { EnvironmentSteps } from './EnvironmentSteps';
import { Codes, LockState } from './LockState';
import { MasterSteps } from './MasterSteps';
import { Normalization } from './Normalization';
import { RecoverySteps } from './RecoverySteps';
import type { Rules } from './Rules';
import type { Scenario } from './Scenario';
import { SymmetryReduction } from './SymmetryReduction';

const { ClientField, Command, CommandStatus, MasterField, Phase, ReleaseStatus } = Codes;

export class LockModel implements Model<LockState> {
  readonly initial: LockState;
  readonly #masters: MasterSteps;
  readonly #steps: readonly [EnvironmentSteps, ClientSteps, RecoverySteps];
  readonly #normalization: Normalization;
  readonly #symmetry: SymmetryReduction;

  constructor(
    private readonly scenario: Scenario,
    rules: Rules,
  ) {
    this.initial = LockState.initial(scenario);
    this.#masters = new MasterSteps(scenario, rules);
    this.#steps = [
      new EnvironmentSteps(scenario, rules),
      new ClientSteps(scenario, rules, this.#masters),
      new RecoverySteps(scenario, rules),
    ];
    this.#normalization = new Normalization(scenario, rules, this.#masters);
    this.#symmetry = new SymmetryReduction(scenario);
  }

  forEachStep(state: LockState, emit: Emit<LockState>): void {
    const add = stepsFrom(state, (label, next: LockState) => {
      this.#normalization.apply(next);
      emit(label, next);
    });
    for (const steps of this.#steps) steps.addTo(state, add);
  }

  findViolation(state: LockState): string | null {
    if (this.scenario.property === 'exclusion') return this.#exclusionViolation(state);
    return this.#hasOrphan(state) ? ORPHAN : null;
  }

  keyOf(state: LockState): string {
    return this.#symmetry.keyOf(state);
  }

  describe(state: LockState): string {
    const masters = numbersBelow(this.scenario.masters).map((m) => {
      const holders = this.#clients().filter((c) => (state.master(m, MasterField.tokens) & (1 << c)) !== 0);
      const key = holders.map((c) => `c${c}`).join('+');
      const ttl = state.master(m, MasterField.ttl);
      return `m${m} ${state.isAdmitted(m) ? 'admitted' : 'recovering'} ${key === '' ? '-' : `${key}(${ttl})`}`;
    });
    const clients = this.#clients().map((c) => {
      const phase = state.client(c, ClientField.phase);
      const validity = phase === Phase.held ? `(${state.client(c, ClientField.validity)})` : '';
      return `c${c} ${PHASES[phase]}${validity}`;
    });
    return `${masters.join(' | ')} || ${clients.join(', ')}`;
  }

  #clients(): readonly number[] {
    return numbersBelow(this.scenario.clients);
  }

  #exclusionViolation(state: LockState): string | null {
    let holders = 0;
    for (let c = 0; c < this.scenario.clients; c++) {
      const isHeld = state.client(c, ClientField.phase) === Phase.held;
      if (!isHeld || state.client(c, ClientField.validity) === 0) continue;
      holders += 1;
      const denied = state.countCommands(c, Command.extend, CommandStatus.denied);
      if (denied > this.scenario.masters - this.scenario.quorum) return FALSE_LOSS;
    }
    return holders > 1 ? TWO_HOLDERS : null;
  }

  #hasOrphan(state: LockState): boolean {
    for (let c = 0; c < this.scenario.clients; c++) {
      if (state.client(c, ClientField.phase) !== Phase.finished || this.#hasPendingCommand(state, c)) continue;
      const tokens = this.#masters.tokensOf(c);
      for (let m = 0; m < this.scenario.masters; m++) {
        if (state.isAdmitted(m) && (state.master(m, MasterField.tokens) & tokens) !== 0) return true;
      }
    }
    return false;
  }

  #hasPendingCommand(state: LockState, c: number): boolean {
    for (let m = 0; m < this.scenario.masters; m++) {
      if (state.command(m, c, Command.release) !== ReleaseStatus.none) return true;
      for (const command of [Command.acquire, Command.extend, Command.repair]) {
        if (state.isSent(m, c, command)) return true;
      }
    }
    return false;
  }
}

export const TWO_HOLDERS = 'two clients hold the lock';
export const FALSE_LOSS = 'a holder is told that its valid lock is lost';
export const ORPHAN = 'a released lock remains on a master';

const PHASES = ['idle', 'acquiring', 'held', 'finished', 'handed over'];

function numbersBelow(count: number): readonly number[] {
  return [...new Array<number>(count).keys()];
}
