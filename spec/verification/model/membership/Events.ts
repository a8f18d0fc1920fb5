/** The faults of the membership model: restarts and network partitions. */
import type { AddStep } from '../Model';
import { Codes, type MembershipState } from './MembershipState';
import { nameOf } from './ProcessSteps';
import type { MasterRecord } from './View';
import { newRecord, type World } from './World';

const { Field, MasterField, ProcessField } = Codes;

export class Events {
  constructor(private readonly world: World) {}

  add(state: MembershipState, add: AddStep<MembershipState>): void {
    const { masterCount, processes } = this.world;
    if (state.get(Field.restarts) > 0) for (let m = 0; m < masterCount; m++) this.#addRestart(state, m, add);
    for (const p of processes.keys()) this.#addCuts(state, p, add);
  }

  #addRestart(state: MembershipState, member: number, add: AddStep<MembershipState>): void {
    const { world } = this;
    const { restoresSnapshots } = world.scenario;
    const record = world.recordOf(state, member);
    const tokens = state.master(member, MasterField.tokens);
    if (record.admitted === 0 && tokens === 0) return;
    if (world.processes.some(({ isSingle, memberIndices }) => isSingle && memberIndices.includes(member))) return;
    const restarted = restoresSnapshots ? startIncarnation(record) : newRecord(`${record.incarnation}'`);
    for (const survivingTokens of restoresSnapshots ? subsetsOf(tokens) : [0]) {
      add(`${nameOf(member)} RESTARTS ${restoresSnapshots ? 'WITH OLD DATA' : 'EMPTY'}`, (to) => {
        to.set(Field.restarts, state.get(Field.restarts) - 1);
        to.setMaster(member, world.idOf(restarted), survivingTokens);
        for (const [p, { memberIndices }] of world.processes.entries()) {
          if (memberIndices.includes(member)) loseVote(to, p, member);
        }
      });
    }
  }

  #addCuts(state: MembershipState, p: number, add: AddStep<MembershipState>): void {
    const { processes } = this.world;
    const { name, memberIndices } = this.world.process(p);
    const everyProcess = [...processes.keys()];
    for (const member of memberIndices) {
      const isCut = (state.process(p, ProcessField.cut) & (1 << member)) !== 0;
      const cut = (label: string, affected: readonly number[]): void => {
        add(`${label} ${nameOf(member)}`, (next) => {
          if (!isCut) next.set(Field.cuts, state.get(Field.cuts) - 1);
          for (const affectedProcess of affected) {
            const previous = state.process(affectedProcess, ProcessField.cut);
            next.setProcess(
              affectedProcess,
              ProcessField.cut,
              isCut ? previous & ~(1 << member) : previous | (1 << member),
            );
            next.setRead(affectedProcess, member, 0);
          }
        });
      };
      if (isCut) cut(`${name} reaches`, [p]);
      else if (state.get(Field.cuts) > 0) {
        cut(`${name} IS CUT OFF from`, [p]);
        if (p === 0) cut('NOBODY REACHES', everyProcess);
      }
    }
  }
}

/** The process loses its connection to a master. A vote that it already has still counts until its round ends. */
function loseVote(next: MembershipState, p: number, member: number): void {
  const lost = next.process(p, ProcessField.lost) | (next.process(p, ProcessField.votes) & (1 << member));
  next.setProcess(p, ProcessField.lost, lost);
  next.setRead(p, member, 0);
}

/** The record of a server that starts a new incarnation with old data: all of its admissions lapse. */
function startIncarnation(record: MasterRecord): MasterRecord {
  return {
    ...newRecord(`${record.incarnation}'`),
    origin: 'data-loss',
    lapsed: record.admitted | record.lapsed,
    established: record.established,
  };
}

function subsetsOf(set: number): readonly number[] {
  const subsets = [0];
  for (let subset = set; subset > 0; subset = (subset - 1) & set) subsets.push(subset);
  return subsets;
}
