/**
 * The passage of time in the membership model. Time advances by a whole restart guard period, after which every lock
 * that was not renewed and every membership that nobody used has expired.
 */
import type { AddStep } from '../Model';
import { Codes, type MembershipState } from './MembershipState';
import { membersWithLock } from './ProcessSteps';
import { newRecord, type World } from './World';

const { Field, MasterField, ProcessField, Flag } = Codes;

/** What a process does during a guard period. A process that exits may start again afterwards. */
type Fate = 'exits' | 'keeps running' | 'keeps its lock';

export class Guard {
  constructor(private readonly world: World) {}

  add(state: MembershipState, add: AddStep<MembershipState>): void {
    const { scenario, processes } = this.world;
    // A partition that outlasts the restart guard is a known limit of the protocol, so it is not modelled.
    const isAnyCut = processes.some((_, p) => state.process(p, ProcessField.cut) !== 0);
    if (state.get(Field.guards) === 0 || isAnyCut) return;
    let combinations: readonly (readonly Fate[])[] = [[]];
    for (const p of processes.keys()) {
      const possible = this.#fatesOf(state, p);
      combinations = combinations.flatMap((fates) => possible.map((fate) => [...fates, fate]));
    }
    for (const fates of combinations) {
      if (scenario.isSequential && fates[0] !== 'exits' && fates.at(-1) !== 'exits') continue;
      const labels = fates.map((fate, p) => `P${p} ${fate}`);
      add(`A GUARD PERIOD PASSES: ${labels.join(', ')}`, (next) => this.#pass(state, next, fates));
    }
  }

  #fatesOf(state: MembershipState, p: number): readonly Fate[] {
    const { world } = this;
    // To keep running, a process must by then have read all records again.
    const current = state.copy();
    world.read(current, p);
    if (!state.is(p, Flag.open) || !world.hasCheckedAll(current, p)) return ['exits'];
    const canKeepLock = state.is(p, Flag.holds) && membersWithLock(world, state, p).length >= world.process(p).quorum;
    return canKeepLock ? ['exits', 'keeps running', 'keeps its lock'] : ['exits', 'keeps running'];
  }

  #pass(state: MembershipState, next: MembershipState, fates: readonly Fate[]): void {
    const { world } = this;
    next.set(Field.guards, state.get(Field.guards) - 1);
    const running = [...fates.keys()].filter((p) => fates[p] !== 'exits');
    const holding = running.filter((p) => fates[p] === 'keeps its lock');
    for (let member = 0; member < world.masterCount; member++) {
      const users = running.filter((p) => world.process(p).memberIndices.includes(member));
      const inUse = users.reduce((set, p) => set | world.process(p).bit, 0);
      const { origin, hadKeys, admitted, lapsed } = world.recordOf(state, member);
      const remainingEntries = {
        admitted: admitted & inUse,
        lapsed: lapsed & inUse,
        established: (admitted | lapsed) & inUse,
      };
      const tokens = holding.reduce((set, p) => set | (1 << p), 0) & state.master(member, MasterField.tokens);
      next.setMaster(
        member,
        world.idOf({ ...newRecord(`${member}`), ...remainingEntries, origin, hadKeys, hasOutlivedGuard: true }),
        tokens,
      );
    }
    for (const [p, fate] of fates.entries()) {
      const flags = state.process(p, ProcessField.flags) & (fate === 'exits' ? 0 : Flag.open | Flag.used);
      next.setProcess(p, ProcessField.flags, flags | (fate === 'keeps its lock' ? Flag.holds : 0));
      next.endRound(p);
      for (const member of world.process(p).memberIndices) next.setRead(p, member, 0);
      if (fate !== 'exits') world.read(next, p);
    }
    // Each extension repairs the lock on the masters that lack it.
    for (const p of holding) {
      for (const member of world
        .process(p)
        .memberIndices.filter((memberIndex) => world.mayVote(next, p, memberIndex))) {
        if (next.master(member, MasterField.tokens) !== 0) continue;
        next.setTokens(member, 1 << p);
      }
    }
  }
}
