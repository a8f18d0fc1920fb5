/**
 * The steps of the clients, which acquire, extend, hand over and release the key, and the delivery of their commands. A
 * client may crash between any two steps.
 */
import type { AddStep } from '../Model';
import { Codes, type LockState } from './LockState';
import type { MasterSteps } from './MasterSteps';
import type { Rules } from './Rules';
import type { Scenario } from './Scenario';

const { ClientField, Command, CommandStatus, Extension, Phase, ReleaseStatus } = Codes;

export class ClientSteps {
  constructor(
    private readonly scenario: Scenario,
    private readonly rules: Rules,
    private readonly masters: MasterSteps,
  ) {}

  addTo(state: LockState, add: Add): void {
    for (let c = 0; c < this.scenario.clients; c++) {
      const phase = state.client(c, ClientField.phase);
      if (phase === Phase.idle) this.#begin(state, c, add);
      if (phase === Phase.acquiring) this.#endAcquire(state, c, add);
      if (phase === Phase.held) this.#useLock(state, c, add);
      for (let m = 0; m < this.scenario.masters; m++) this.#runCommand(state, m, c, add);
    }
  }

  #begin(state: LockState, c: number, add: Add): void {
    const isAdopter = this.masters.isAdopter(c);
    if (isAdopter && state.client(0, ClientField.phase) !== Phase.handedOver) return;
    add(isAdopter ? `c${c} begins to adopt the lock of c0` : `c${c} begins to acquire`, (next) => {
      next.setClient(c, ClientField.phase, Phase.acquiring);
      this.#sendToAll(next, c, Command.acquire);
    });
  }

  #endAcquire(state: LockState, c: number, add: Add): void {
    const age = state.client(c, ClientField.age);
    const isInTime = age < this.rules.roundLimit;
    const granted = state.countCommands(c, Command.acquire, CommandStatus.granted);
    if (granted >= this.scenario.quorum && isInTime) {
      add(`c${c} counts ${granted} grants and holds the lock`, (next) => {
        next.setClient(c, ClientField.phase, Phase.held);
        next.setClient(c, ClientField.validity, this.scenario.ttl - age);
      });
    }
    if (this.scenario.releases && (this.scenario.property === 'exclusion' || isInTime)) {
      add(`c${c} gives up`, (next) => this.#release(next, c));
    }
  }

  #useLock(state: LockState, c: number, add: Add): void {
    if (this.scenario.releases) add(`c${c} releases`, (next) => this.#release(next, c));
    if (this.scenario.adopters > 0 && c === 0) {
      add('c0 hands its lock over', (next) => next.setClient(c, ClientField.phase, Phase.handedOver));
    }
    const remainingExtensions = state.client(c, ClientField.remainingExtensions);
    if (state.client(c, ClientField.extension) === Extension.running) this.#endExtension(state, c, add);
    else if (remainingExtensions > 0 && state.client(c, ClientField.validity) > 0) {
      add(`c${c} begins to extend`, (next) => {
        next.setClient(c, ClientField.extension, Extension.running);
        next.setClient(c, ClientField.extensionAge, 0);
        next.setClient(c, ClientField.remainingExtensions, remainingExtensions - 1);
        this.#sendToAll(next, c, Command.extend);
      });
    }
  }

  #endExtension(state: LockState, c: number, add: Add): void {
    const age = state.client(c, ClientField.extensionAge);
    const granted = state.countCommands(c, Command.extend, CommandStatus.granted);
    if (granted >= this.scenario.quorum && age < this.rules.roundLimit) {
      add(`c${c} counts ${granted} extensions`, (next) => {
        next.setClient(c, ClientField.extension, Extension.succeeded);
        const validity = Math.max(state.client(c, ClientField.validity), this.scenario.ttl - age);
        next.setClient(c, ClientField.validity, validity);
        if (this.scenario.repairs) this.#sendRepair(next, c);
      });
    }
    const denied = state.countCommands(c, Command.extend, CommandStatus.denied);
    const mayRepair = this.scenario.repairs && state.client(c, ClientField.validity) > 0 && granted > 0 && denied > 0;
    if (mayRepair) {
      add(`c${c} finds no quorum for its extension, and repairs`, (next) => {
        next.setClient(c, ClientField.extension, Extension.none);
        this.#sendRepair(next, c);
      });
    }
    add(`c${c} gives up its extension`, (next) => next.setClient(c, ClientField.extension, Extension.none));
  }

  /** A master runs the commands of one client in the order in which they were sent. */
  #runCommand(state: LockState, m: number, c: number, add: Add): void {
    const release = state.command(m, c, Command.release);
    if (state.isSent(m, c, Command.acquire)) {
      if (this.masters.isAdopter(c)) add(`m${m} runs the adoption of c${c}`, (next) => this.masters.adopt(next, m, c));
      else add(`m${m} runs the acquire of c${c}`, (next) => this.masters.acquire(next, m, c));
    } else if (state.isSent(m, c, Command.extend) || state.isSent(m, c, Command.repair)) {
      this.#runExtensionOrRepair(state, m, c, add);
    } else if (release === ReleaseStatus.sent) {
      add(`m${m} runs the release of c${c}`, (next) => this.masters.release(next, m, c));
      if (this.scenario.losesReleases) {
        add(`the release of c${c} to m${m} is lost`, (next) => this.masters.loseRelease(next, m, c));
      }
    } else if (release === ReleaseStatus.failed && state.isAdmitted(m)) {
      add(`m${m} runs the retried release of c${c}`, (next) => this.masters.retryRelease(next, m, c));
    }
  }

  /** An extension usually runs after the repair that preceded it, but overtakes one that has to be resent. */
  #runExtensionOrRepair(state: LockState, m: number, c: number, add: Add): void {
    if (state.isSent(m, c, Command.extend)) {
      add(`m${m} runs the extension of c${c}`, (next) => this.masters.extend(next, m, c));
    }
    if (state.isSent(m, c, Command.repair)) {
      add(`m${m} runs the repair of c${c}`, (next) => this.masters.repair(next, m, c));
    }
  }

  #release(next: LockState, c: number): void {
    next.setClient(c, ClientField.phase, Phase.finished);
    next.setClient(c, ClientField.extension, Extension.none);
    for (let m = 0; m < this.scenario.masters; m++) {
      const wasDenied = next.command(m, c, Command.acquire) === CommandStatus.denied;
      if (this.rules.releasesEverywhere || !wasDenied) next.setCommand(m, c, Command.release, ReleaseStatus.sent);
    }
  }

  #sendRepair(next: LockState, c: number): void {
    for (let m = 0; m < this.scenario.masters; m++) {
      const wasDenied = next.command(m, c, Command.extend) === CommandStatus.denied;
      if (wasDenied) next.setCommand(m, c, Command.repair, CommandStatus.sent);
    }
  }

  #sendToAll(next: LockState, c: number, command: 0 | 1): void {
    for (let m = 0; m < this.scenario.masters; m++) next.setCommand(m, c, command, CommandStatus.sent);
  }
}

type Add = AddStep<LockState>;
