/**
 * The queries that all steps of the membership model share: which process reaches which master, and what a process
 * concludes from the records that it has read.
 */
import { blockingSetSize, type Membership } from '../../../../lib/admission/membership';
import { majority } from '../../../../lib/config/majority';
import type { MembershipRule, MembershipScenario } from './MembershipScenario';
import { Codes, MembershipState } from './MembershipState';
import { memberIndexOf, View, type MasterRecord } from './View';

const { Field, MasterField, ProcessField, Flag } = Codes;

/** One process of a scenario. */
export interface Process {
  readonly name: string;
  readonly membership: Membership;
  /** The bit of its membership in a record. */
  readonly bit: number;
  /** The indices of its masters (A is 0). */
  readonly memberIndices: readonly number[];
  readonly quorum: number;
  /** Whether it has only one master, which then votes without an admission. */
  readonly isSingle: boolean;
}

export class World {
  readonly processes: readonly Process[];
  /** The number of masters in all memberships together. */
  readonly masterCount: number;
  readonly #memberships: readonly Membership[];
  readonly #records: MasterRecord[] = [];
  readonly #recordIds = new Map<string, number>();
  readonly #views = new Map<string, View>();

  constructor(
    readonly scenario: MembershipScenario,
    readonly disabledRules: readonly MembershipRule[],
  ) {
    const { first, processes } = scenario;
    const names = [...new Set([first, ...processes])].filter((name) => name !== '');
    this.#memberships = names.map((name) => {
      return {
        id: name,
        prefixScopedId: name,
        addressHash: '',
        prefixScopedHash: '',
        keyPrefix: '',
        members: [...name],
        guardMs: 0,
      };
    });
    this.processes = processes.map((name, p) => {
      const index = names.indexOf(name);
      const memberIndices = [...name].map(memberIndexOf);
      const membership = this.#memberships[index] as Membership;
      return {
        name: `P${p} (${processes[p]})`,
        membership,
        bit: 1 << index,
        memberIndices,
        quorum: majority(name.length),
        isSingle: name.length === 1,
      };
    });
    this.masterCount = Math.max(...names.flatMap((name) => [...name].map(memberIndexOf))) + 1;
  }

  get initial(): MembershipState {
    const state = MembershipState.empty(this.masterCount, this.processes.length);
    for (const field of ['restarts', 'cuts', 'guards'] as const) state.set(Field[field], this.scenario[field]);
    for (let member = 0; member < this.masterCount; member++) {
      state.setMaster(member, this.idOf(this.#initialRecord(member)), 0);
    }
    return state;
  }

  #initialRecord(member: number): MasterRecord {
    const { first, hasOldRecord } = this.scenario;
    const record = newRecord(`${member}`);
    if (![...first].map(memberIndexOf).includes(member)) return record;
    if (first.length > 1) return { ...record, hasOutlivedGuard: true, admitted: 1, established: 1 };
    return hasOldRecord ? { ...record, origin: 'data-loss', hasOutlivedGuard: true } : { ...record, hadKeys: true };
  }

  /** Interns a record, so that a state needs to store only its id. Ids start at 1. */
  idOf(record: MasterRecord): number {
    const key = Object.values({ ...newRecord(''), ...record }).join();
    const id = this.#recordIds.get(key) ?? this.#records.push(record);
    this.#recordIds.set(key, id);
    return id;
  }

  recordOf(state: MembershipState, member: number): MasterRecord {
    return this.#record(state.master(member, MasterField.record));
  }

  process(p: number): Process {
    return this.processes[p] as Process;
  }

  /** The members that a process can currently reach. */
  reachableBy(state: MembershipState, p: number): readonly number[] {
    const cut = state.process(p, ProcessField.cut);
    return this.process(p).memberIndices.filter((member) => (cut & (1 << member)) === 0);
  }

  /** The process reads the records of all masters that it can reach. */
  read(next: MembershipState, p: number): void {
    for (const member of this.reachableBy(next, p)) {
      const { admitted, lapsed } = this.recordOf(next, member);
      next.setRead(p, member, next.master(member, MasterField.record));
      if (((admitted | lapsed) & this.process(p).bit) !== 0) next.setFlag(p, Flag.used);
    }
    if (this.disabledRules.includes('check-all-masters') || this.hasCheckedAll(next, p)) next.setFlag(p, Flag.open);
  }

  viewOf(state: MembershipState, p: number): View {
    const { membership, memberIndices, isSingle } = this.process(p);
    const wasSeenActive = state.is(p, Flag.used);
    const read = memberIndices.map((member) => state.read(p, member));
    const key = String.fromCharCode(p, Number(wasSeenActive), ...read);
    const cached = this.#views.get(key);
    if (cached !== undefined) return cached;
    const records = Array.from({ length: this.masterCount }, (_, member) => {
      return state.read(p, member) === 0 ? null : this.#record(state.read(p, member));
    });
    // A single master has neither joint quorums nor copies for overlapping memberships.
    const disabledRules: readonly MembershipRule[] = isSingle
      ? [...this.disabledRules, 'joint-quorum', 'cover-overlapping']
      : this.disabledRules;
    const view = new View(membership, this.#memberships, records, wasSeenActive, disabledRules);
    this.#views.set(key, view);
    return view;
  }

  /** Whether a master would grant a free lock to a process. The master itself checks that it is still admitted. */
  mayVote(state: MembershipState, p: number, member: number): boolean {
    const read = state.read(p, member);
    if (read === 0 || this.process(p).isSingle || this.disabledRules.includes('require-admission')) return read !== 0;
    const current = this.recordOf(state, member);
    if ((this.#record(read).admitted & current.admitted & this.process(p).bit) !== 0) return true;
    return (
      this.disabledRules.includes('record-before-voting') && this.viewOf(state, p).decisionFor(member).kind === 'admit'
    );
  }

  /**
   * The record after admission for the process's membership. The membership counts as established only if a blocking
   * set of masters says so, so that one master with an old entry cannot inflate its age.
   */
  withAdmission(state: MembershipState, p: number, record: MasterRecord): MasterRecord {
    const { bit, memberIndices } = this.process(p);
    const read = memberIndices.map((member) => state.read(p, member)).filter((recordId) => recordId !== 0);
    const isEstablished =
      read.filter((recordId) => (this.#record(recordId).established & bit) !== 0).length >=
      blockingSetSize(memberIndices.length);
    const established = isEstablished ? record.established | bit : record.established & ~bit;
    return { ...record, admitted: record.admitted | bit, lapsed: record.lapsed & ~bit, established };
  }

  /** Whether the process may admit a master without a copy: as a founder, or because its quarantine is over. */
  canAdmitWithoutCopy(state: MembershipState, p: number, member: number): boolean {
    const decision = this.viewOf(state, p).decisionFor(member);
    return (
      decision.kind === 'admit' ||
      (this.#record(state.read(p, member)).hasOutlivedGuard && decision.kind !== 'await-membership-expiry')
    );
  }

  /** Whether the process has read every reachable master, and admitted each one that needs no copy. */
  hasCheckedAll(state: MembershipState, p: number): boolean {
    return this.reachableBy(state, p).every((member) => {
      return (
        state.read(p, member) !== 0 && (this.mayVote(state, p, member) || !this.canAdmitWithoutCopy(state, p, member))
      );
    });
  }

  #record(number: number): MasterRecord {
    return this.#records[number - 1] as MasterRecord;
  }
}

/** The record of a master that nobody has used in this incarnation. */
export function newRecord(incarnation: string): MasterRecord {
  return {
    incarnation,
    origin: 'pristine',
    hadKeys: false,
    hasOutlivedGuard: false,
    admitted: 0,
    lapsed: 0,
    copied: 0,
    established: 0,
    founders: [],
  };
}
