/**
 * The steps of a process in the membership model: it reads guard records, recovers masters, and tries to acquire the
 * lock. It may crash between any two steps.
 */
import { blockingSetSize } from '../../../../lib/admission/membership';
import type { AddStep } from '../Model';
import { Codes, type MembershipState } from './MembershipState';
import type { MasterRecord } from './View';
import type { World } from './World';

const { MasterField, ProcessField, Flag } = Codes;

export class ProcessSteps {
  constructor(private readonly world: World) {}

  add(state: MembershipState, p: number, add: AddStep<MembershipState>): void {
    const { world } = this;
    const reachable = world.reachableBy(state, p);
    const ready = reachable.filter((member) => world.mayVote(state, p, member));
    const hasStaleReading = reachable.some((member) => {
      return state.read(p, member) !== state.master(member, MasterField.record);
    });
    // Reading is a separate step from writing. A process that holds the lock reads only if it has a master to recover.
    if (hasStaleReading && !(state.is(p, Flag.holds) && ready.length === reachable.length)) {
      add(`${world.process(p).name} reads all records`, (next) => world.read(next, p));
    }
    for (const member of reachable) {
      if (ready.includes(member)) this.#addVote(state, p, member, ready, add);
      else if (state.read(p, member) !== 0) this.#addRecovery(state, p, member, ready, add);
    }
    if (world.scenario.releases && state.is(p, Flag.holds)) {
      add(`${world.process(p).name} releases its lock`, (next) => this.#release(next, p));
    }
  }

  #release(next: MembershipState, p: number): void {
    for (const member of this.world.reachableBy(next, p)) {
      next.setTokens(member, next.master(member, MasterField.tokens) & ~(1 << p));
    }
    next.setProcess(p, ProcessField.flags, (next.process(p, ProcessField.flags) & ~Flag.holds) | Flag.released);
  }

  /**
   * A founder's copy may fail, so the founder can also be admitted without it. That is the worst case for mutual exclusion,
   * and the copy matters only where a lock is released.
   */
  #addCopyToFounder(state: MembershipState, p: number, member: number, add: AddStep<MembershipState>): void {
    const view = this.world.viewOf(state, p);
    if (!this.world.scenario.releases || !view.isFounderAfterCopy(member)) return;
    for (const source of view.lockSourcesOfFounder(member)) {
      add(
        `${this.world.process(p).name} copies locks from ${nameOf(source)} to the founder ${nameOf(member)}`,
        (next) =>
          next.setTokens(member, next.master(member, MasterField.tokens) | next.master(source, MasterField.tokens)),
      );
    }
  }

  /** Adds the next recovery step for a master that is not admitted for the process's membership. */
  #addRecovery(
    state: MembershipState,
    p: number,
    member: number,
    ready: readonly number[],
    add: AddStep<MembershipState>,
  ): void {
    const { world } = this;
    const { name, membership, bit } = world.process(p);
    const record = world.recordOf(state, member);
    const decision = world.viewOf(state, p).decisionFor(member);
    // Compare-and-set: the record is written only if it has not changed since it was read.
    const mayWrite = state.read(p, member) === state.master(member, MasterField.record);
    if (world.canAdmitWithoutCopy(state, p, member)) {
      const newFounders =
        decision.kind === 'admit' ? decision.founders.map((incarnation) => `${membership.id} ${incarnation}`) : [];
      const founders = [...new Set([...record.founders, ...newFounders])].toSorted();
      const admittedRecord = world.withAdmission(state, p, { ...record, founders });
      if (mayWrite) add(`${name} admits ${nameOf(member)}`, (next) => this.#write(next, p, member, admittedRecord));
      return this.#addCopyToFounder(state, p, member, add);
    }
    if (decision.kind !== 'copy-locks') return;
    const copied = state.master(member, MasterField.copier) === p + 1 ? state.master(member, MasterField.copied) : 0;
    const sources = world.process(p).memberIndices.filter((candidate) => (copied & (1 << candidate)) !== 0);
    const unreadSources = ready.filter((candidate) => !sources.includes(candidate));
    const needed = blockingSetSize(membership.members.length);
    if (sources.length + unreadSources.length < needed) return;
    const coversAll = world.viewOf(state, p).coversOverlapping(member, sources);
    if (mayWrite && sources.length >= needed && (coversAll || unreadSources.length === 0)) {
      // If the copy does not cover an overlapping membership, that membership's processes must copy the rest.
      const afterCopy = { ...record, copied: record.copied | bit };
      const next = coversAll ? world.withAdmission(state, p, afterCopy) : afterCopy;
      add(`${name} finishes copying to ${nameOf(member)}`, (to) => this.#write(to, p, member, next));
    }
    for (const source of unreadSources) {
      add(`${name} copies locks from ${nameOf(source)} to ${nameOf(member)}`, (next) => {
        if (!world.disabledRules.includes('delay-copy')) this.#endRounds(next, member);
        const tokens = next.master(member, MasterField.tokens) | next.master(source, MasterField.tokens);
        next.setMaster(member, next.master(member, MasterField.record), tokens, p + 1, copied | (1 << source));
        // The library reads the records again after the last copy.
        world.read(next, p);
      });
    }
  }

  /**
   * By the time of a copy, no round can count a vote that the master has lost. The note ensures that within one
   * membership, and the delay before the copy does so for the others.
   */
  #endRounds(next: MembershipState, member: number): void {
    for (const r of this.world.processes.keys()) {
      if ((next.process(r, ProcessField.lost) & (1 << member)) !== 0) next.endRound(r);
    }
  }

  #write(next: MembershipState, p: number, member: number, record: MasterRecord): void {
    const { world } = this;
    const [tokens, copier] = [next.master(member, MasterField.tokens), next.master(member, MasterField.copier)];
    // A copy by another process is not affected.
    const copies = copier === p + 1 ? [] : [copier, next.master(member, MasterField.copied)];
    next.setMaster(member, world.idOf(record), tokens, ...copies);
    next.setRead(p, member, next.master(member, MasterField.record));
    next.setFlag(p, Flag.used);
    if (world.hasCheckedAll(next, p)) next.setFlag(p, Flag.open);
  }

  #addVote(
    state: MembershipState,
    p: number,
    member: number,
    ready: readonly number[],
    add: AddStep<MembershipState>,
  ): void {
    const { world } = this;
    const { name, quorum } = world.process(p);
    const tokens = state.master(member, MasterField.tokens);
    if ((tokens & ~(1 << p)) !== 0 || !state.is(p, Flag.open) || state.is(p, Flag.released)) return;
    if (state.is(p, Flag.holds)) {
      if (tokens !== 0 || membersWithLock(world, state, p).length < quorum) return;
      return add(`${name} repairs its lock on ${nameOf(member)}`, (next) => next.setTokens(member, 1 << p));
    }
    const votes = state.process(p, ProcessField.votes);
    if ((votes & (1 << member)) !== 0) return;
    const granting = votes | (1 << member);
    const responding = ready.reduce((set, candidate) => set | (1 << candidate), granting);
    const isHeld = world.viewOf(state, p).isQuorum(granting, responding);
    add(`${nameOf(member)} votes for ${name}${isHeld ? ', which HAS THE LOCK' : ''}`, (next) => {
      next.setTokens(member, 1 << p);
      next.setProcess(p, ProcessField.votes, granting);
      if (!isHeld) return;
      next.endRound(p);
      next.setFlag(p, Flag.holds);
    });
  }
}

/** The members that have a process's lock. They count for an extension even if they are not admitted. */
export function membersWithLock(world: World, state: MembershipState, p: number): readonly number[] {
  return world.reachableBy(state, p).filter((member) => {
    return (state.master(member, MasterField.tokens) & (1 << p)) !== 0;
  });
}

export const nameOf = (member: number): string => String.fromCharCode(65 + member);
