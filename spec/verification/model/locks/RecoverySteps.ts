/**
 * The steps of the recoverers. A recoverer detects that a master has lost data, waits for rounds in flight to finish,
 * reads other masters, merges their locks into its target, and admits the target.
 *
 * The model differs from the library in two ways:
 *
 * 1. A master is marked as recovering in the same step in which it loses data. In the library a process marks it later,
 * but until then the master cannot vote and nobody writes locks to it.
 * 2. A recoverer may merge after any read. The library merges after each page of keys.
 */
import type { AddStep } from '../Model';
import { Codes, type LockState } from './LockState';
import type { Rules } from './Rules';
import type { Scenario } from './Scenario';

const { Admission, MasterField, RecovererField, Role } = Codes;

export class RecoverySteps {
  constructor(
    private readonly scenario: Scenario,
    private readonly rules: Rules,
  ) {}

  addTo(state: LockState, add: Add): void {
    for (let r = 0; r < this.scenario.recoverers; r++) {
      if (state.recoverer(r, RecovererField.isBusy) === 0) this.#begin(state, r, add);
      else this.#recover(state, r, state.targetOf(r), add);
    }
    if (this.rules.membershipsAreSeparate) return;
    for (let m = 0; m < this.scenario.masters; m++) {
      if (!state.isAdmitted(m)) add(`a process with another membership admits m${m}`, (next) => admit(next, m));
    }
  }

  #begin(state: LockState, r: number, add: Add): void {
    for (let m = 0; m < this.scenario.masters; m++) {
      if (state.isAdmitted(m)) continue;
      add(`r${r} sees that m${m} has lost data`, (next) => {
        next.setRecoverer(r, RecovererField.isBusy, 1);
        next.setRecoverer(r, RecovererField.isSameIncarnation, 1);
        next.setRole(m, r, Role.target);
      });
    }
  }

  #recover(state: LockState, r: number, target: number, add: Add): void {
    add(`r${r} stops`, (next) => next.resetRecoverer(r));
    const waited = state.recoverer(r, RecovererField.waited);
    if (waited >= this.rules.wait) this.#read(state, r, add);
    if (!this.#mayWrite(state, r, target)) return;
    const hasUnmerged = state.recoverer(r, RecovererField.tokens) !== 0;
    if (hasUnmerged) this.#merge(state, r, target, add);
    else if (state.countSources(r) >= this.rules.sources) {
      add(`r${r} admits m${target}`, (next) => this.#finish(next, r, target));
    }
    if (this.rules.guard > 0 && waited >= this.rules.guard) {
      add(`r${r} admits m${target} after its quarantine`, (next) => this.#finish(next, r, target));
    }
  }

  #mayWrite(state: LockState, r: number, target: number): boolean {
    return (
      (!this.rules.checksState || !state.isAdmitted(target)) &&
      (!this.rules.checksIncarnation || state.recoverer(r, RecovererField.isSameIncarnation) === 1)
    );
  }

  #read(state: LockState, r: number, add: Add): void {
    for (let m = 0; m < this.scenario.masters; m++) {
      if (state.role(m, r) !== Role.none || (this.rules.readNeedsAdmission && !state.isAdmitted(m))) continue;
      for (const { tokens, ttl } of this.#combine(readBy(state, r), contentOf(state, m))) {
        add(`r${r} reads m${m}`, (next) => {
          next.setRole(m, r, Role.source);
          next.setRecoverer(r, RecovererField.tokens, tokens);
          next.setRecoverer(r, RecovererField.ttl, ttl);
        });
      }
    }
  }

  #merge(state: LockState, r: number, target: number, add: Add): void {
    const read = readBy(state, r);
    const merged = this.rules.mergeOnlyAdds ? this.#combine(contentOf(state, target), read) : [read];
    for (const { tokens, ttl } of merged) {
      add(`r${r} merges what it has read into m${target}`, (next) => {
        next.setKey(target, tokens, ttl);
        next.setRecoverer(r, RecovererField.tokens, 0);
        next.setRecoverer(r, RecovererField.ttl, 0);
      });
    }
  }

  /** The possible results of merging two values of the key. */
  #combine(a: Content, b: Content): readonly Content[] {
    if (a.tokens === 0) return [b];
    if (b.tokens === 0) return [a];
    const ttl = this.rules.mergedTtl === 'longest' ? Math.max(a.ttl, b.ttl) : Math.min(a.ttl, b.ttl);
    if (a.tokens === b.tokens || this.rules.keepsTokens === 'all') return [{ tokens: a.tokens | b.tokens, ttl }];
    return this.rules.keepsTokens === 'any' ? [a, b] : [a.ttl >= b.ttl ? a : b];
  }

  #finish(next: LockState, r: number, target: number): void {
    admit(next, target);
    next.resetRecoverer(r);
  }
}

type Add = AddStep<LockState>;

/** The value of the key: a bit for each lock token, and their common TTL. */
interface Content {
  readonly tokens: number;
  readonly ttl: number;
}

function admit(next: LockState, master: number): void {
  next.setMaster(master, MasterField.admission, Admission.admitted);
}

function contentOf(state: LockState, master: number): Content {
  return { tokens: state.master(master, MasterField.tokens), ttl: state.master(master, MasterField.ttl) };
}

/** What a recoverer has read but not yet merged. */
function readBy(state: LockState, r: number): Content {
  return { tokens: state.recoverer(r, RecovererField.tokens), ttl: state.recoverer(r, RecovererField.ttl) };
}
