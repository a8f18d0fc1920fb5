/**
 * A model of membership changes: processes with different sets of masters compete for one key. The library's own
 * admission rules decide which master votes for which membership (see View.ts).
 *
 * In this folder, `p` is the index of a process. A `member` is the index of a master in the configuration (A is 0).
 * Each master has one server at a time. The crash vector model covers servers that are replaced while they run.
 */
import { blockingSetSize } from '../../../../lib/admission/membership';
import { TWO_HOLDERS } from '../locks/LockModel';
import { stepsFrom, type Emit, type Model } from '../Model';
import { Events } from './Events';
import { Guard } from './Guard';
import type { MembershipRule, MembershipScenario } from './MembershipScenario';
import { Codes, type MembershipState } from './MembershipState';
import { nameOf, ProcessSteps } from './ProcessSteps';
import { World } from './World';

const { MasterField, Flag } = Codes;

export const STAYS_TAKEN = 'a released lock blocks every quorum';

export class MembershipModel implements Model<MembershipState> {
  readonly initial: MembershipState;
  readonly #world: World;
  readonly #steps: ProcessSteps;
  readonly #events: Events;
  readonly #guard: Guard;

  constructor(scenario: MembershipScenario, disabledRules: readonly MembershipRule[]) {
    this.#world = new World(scenario, disabledRules);
    this.initial = this.#world.initial;
    this.#steps = new ProcessSteps(this.#world);
    this.#events = new Events(this.#world);
    this.#guard = new Guard(this.#world);
  }

  forEachStep(state: MembershipState, emit: Emit<MembershipState>): void {
    const add = stepsFrom(state, emit);
    for (const p of this.#world.processes.keys()) if (this.#mayRun(state, p)) this.#steps.add(state, p, add);
    this.#events.add(state, add);
    this.#guard.add(state, add);
  }

  findViolation(state: MembershipState): string | null {
    const { processes } = this.#world;
    if (processes.filter((_, p) => state.is(p, Flag.holds)).length > 1) return TWO_HOLDERS;
    return processes.some((_, p) => state.is(p, Flag.released) && this.#blocksAnyProcess(state, p))
      ? STAYS_TAKEN
      : null;
  }

  /** Whether the tokens of one process leave some process without a quorum. */
  #blocksAnyProcess(state: MembershipState, p: number): boolean {
    const hasToken = (member: number): boolean => (state.master(member, MasterField.tokens) & (1 << p)) !== 0;
    return this.#world.processes.some(({ memberIndices }) => {
      return memberIndices.filter(hasToken).length >= blockingSetSize(memberIndices.length);
    });
  }

  keyOf(state: MembershipState): string {
    return state.key;
  }

  /** Shows each master, the memberships for which it is admitted, and the processes whose locks it has. */
  describe(state: MembershipState): string {
    const { masterCount, processes } = this.#world;
    const masters = Array.from({ length: masterCount }, (_, member) => {
      const { admitted, hasOutlivedGuard } = this.#world.recordOf(state, member);
      const memberships = new Set(
        processes.filter(({ bit }) => (admitted & bit) !== 0).map(({ membership }) => membership.id),
      );
      const locks = processes.filter((_, p) => (state.master(member, MasterField.tokens) & (1 << p)) !== 0);
      return `${nameOf(member)}${hasOutlivedGuard ? '' : "'"}:${[...memberships].join('+')}${locks.map(({ name }) => `*${name.slice(0, 2)}`).join('')}`;
    });
    return masters.join(' ');
  }

  #mayRun(state: MembershipState, p: number): boolean {
    const { scenario, processes } = this.#world;
    if (!(scenario.isSequential || scenario.waitsToSettle) || state.is(p, Flag.open)) return true;
    const mustBeOpen = (peer: number): boolean => (scenario.waitsToSettle ? peer === p - 1 : peer < p);
    return processes.every((_, peer) => peer === p || state.is(peer, Flag.open) === mustBeOpen(peer));
  }
}
