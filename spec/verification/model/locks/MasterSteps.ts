/**
 * The effect of each client command on a master. A master runs a command atomically. The search tries every order of
 * steps, including those in which a command never runs, so delayed and lost commands need no steps of their own.
 */
import { Codes, type LockState } from './LockState';
import type { Rules } from './Rules';
import type { Scenario } from './Scenario';

const { Command, CommandStatus, MasterField, ReleaseStatus } = Codes;

export class MasterSteps {
  constructor(
    private readonly scenario: Scenario,
    private readonly rules: Rules,
  ) {}

  /** Whether the client tries to adopt the first client's lock, replacing its lock token with its own. */
  isAdopter(client: number): boolean {
    return client >= 1 && client <= this.scenario.adopters;
  }

  /** The lock tokens that represent a client's lock. An adopter also owns the token that it replaces. */
  tokensOf(client: number): number {
    return (1 << client) | (this.isAdopter(client) ? 1 : 0);
  }

  /** Acquiring is idempotent, because a client may send the command twice. */
  acquire(state: LockState, master: number, client: number): void {
    const tokens = state.master(master, MasterField.tokens);
    let reply: number = CommandStatus.denied;
    if (!state.isAdmitted(master) && this.rules.acquireNeedsAdmission) reply = CommandStatus.none;
    else if (tokens === 1 << client) reply = CommandStatus.granted;
    else if (tokens === 0) {
      state.setKey(master, 1 << client, this.scenario.ttl);
      reply = CommandStatus.granted;
    }
    state.setCommand(master, client, Command.acquire, reply);
  }

  adopt(state: LockState, master: number, client: number): void {
    const tokens = state.master(master, MasterField.tokens);
    let reply: number = CommandStatus.denied;
    if (!state.isAdmitted(master) && this.rules.adoptNeedsAdmission) reply = CommandStatus.none;
    else if (tokens === 1 || tokens === 1 << client) {
      state.setKey(master, 1 << client, this.scenario.ttl);
      reply = CommandStatus.granted;
    }
    state.setCommand(master, client, Command.acquire, reply);
  }

  /** A matching lock token is enough to extend, even on a master that restarted with its data and is not admitted. */
  extend(state: LockState, master: number, client: number): void {
    const tokens = state.master(master, MasterField.tokens);
    let reply: number = CommandStatus.denied;
    if (tokens === 1 << client) {
      state.setKey(master, tokens, this.scenario.ttl);
      reply = CommandStatus.granted;
    } else if (!state.isAdmitted(master) && this.rules.lossReportNeedsAdmission) reply = CommandStatus.none;
    else if ((tokens & this.tokensOf(client)) !== 0 && this.rules.abstainsWithSeveralTokens) reply = CommandStatus.none;
    state.setCommand(master, client, Command.extend, reply);
  }

  repair(state: LockState, master: number, client: number): void {
    state.setCommand(master, client, Command.repair, CommandStatus.none);
    if (!state.isAdmitted(master) && this.rules.repairNeedsAdmission) return;
    if (state.master(master, MasterField.tokens) === 0) state.setKey(master, 1 << client, this.scenario.ttl);
  }

  release(state: LockState, master: number, client: number): void {
    const isAdmitted = state.isAdmitted(master);
    const isRetried = !isAdmitted && this.rules.retriesRejectedRelease;
    state.setCommand(master, client, Command.release, isRetried ? ReleaseStatus.failed : ReleaseStatus.none);
    if (isAdmitted) this.#removeTokens(state, master, client);
  }

  /** The release is lost in transit. The client cannot know whether the master ran it. */
  loseRelease(state: LockState, master: number, client: number): void {
    const isRetried =
      this.rules.retriesLostRelease === 'always' ||
      state.command(master, client, Command.acquire) === CommandStatus.granted;
    state.setCommand(master, client, Command.release, isRetried ? ReleaseStatus.failed : ReleaseStatus.none);
  }

  retryRelease(state: LockState, master: number, client: number): void {
    state.setCommand(master, client, Command.release, ReleaseStatus.none);
    this.#removeTokens(state, master, client);
    if (!this.rules.retriesEverywhere) return;
    for (let m = 0; m < this.scenario.masters; m++) {
      if (m !== master && state.command(m, client, Command.release) === ReleaseStatus.none) {
        state.setCommand(m, client, Command.release, ReleaseStatus.sent);
      }
    }
  }

  #removeTokens(state: LockState, master: number, client: number): void {
    const tokens = state.master(master, MasterField.tokens) & ~this.tokensOf(client);
    state.setMaster(master, MasterField.tokens, tokens);
  }
}
