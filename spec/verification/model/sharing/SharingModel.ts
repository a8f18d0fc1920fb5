/**
 * A model of semaphores and read-write locks. Time does not pass, so no lock expires. LockModel covers expiry and
 * delayed commands.
 *
 * Throughout, `m` is the index of a master and `c` is the index of a client.
 */
import { stepsFrom, type AddStep, type Emit, type Model } from '../Model';
import type { SharingRules, SharingScenario } from './SharingScenario';
import { SharingState, countBits } from './SharingState';

export const TOO_MANY_HOLDERS = 'a semaphore has more holders than permits';
export const WRITER_AND_OTHERS = 'a writer holds the key at the same time as another client';

type Add = AddStep<SharingState>;

export class SharingModel implements Model<SharingState> {
  readonly initial: SharingState;
  readonly #masters: readonly number[];
  /** A bit for each client that is a writer. */
  readonly #writers: number;

  constructor(
    private readonly scenario: SharingScenario,
    private readonly rules: SharingRules,
  ) {
    this.initial = SharingState.initial(scenario);
    this.#masters = this.initial.masters.map((_, m) => m);
    this.#writers = scenario.clients.reduce((set, role, c) => (role === 'writer' ? set | (1 << c) : set), 0);
  }

  forEachStep(state: SharingState, emit: Emit<SharingState>): void {
    const add = stepsFrom(state, emit);
    for (const m of this.#masters) {
      if (state.master(m).isAdmitted) this.#loseData(state, m, add);
      else this.#recover(state, m, add);
    }
    for (const c of this.scenario.clients.keys()) this.#addClientSteps(state, c, add);
  }

  findViolation({ clients }: SharingState): string | null {
    const held = clients.reduce((set, { phase }, c) => (phase === 'held' ? set | (1 << c) : set), 0);
    if ((held & this.#writers) !== 0) return countBits(held) > 1 ? WRITER_AND_OTHERS : null;
    const isSemaphore = this.scenario.clients.includes('permit');
    return isSemaphore && countBits(held) > this.scenario.permits ? TOO_MANY_HOLDERS : null;
  }

  keyOf({ masters, clients, remainingLosses }: SharingState): string {
    // Each master's part includes the votes and reads that refer to it, so that the parts can be sorted.
    const masterParts = masters.map(({ isAdmitted, holders }, m) => {
      const votes = clients.map((client) => (client.votes >> m) & 1);
      const readBy = masters.map(({ hasRead }) => (hasRead >> m) & 1);
      return `${isAdmitted ? 's' : '-'}${holders.join()}:${votes.join('')}${readBy.includes(1) ? 'r' : ''}`;
    });
    return [...masterParts.sort(), ...clients.map(({ phase, key }) => phase[0] + String(key)), remainingLosses].join(
      '|',
    );
  }

  describe({ masters, clients }: SharingState): string {
    const formatClients = (set: number): string =>
      clients.flatMap((_, c) => ((set >> c) & 1 ? [`c${c}`] : [])).join('+');
    const masterParts = masters.map(({ isAdmitted, holders }, m) => {
      return `m${m} ${isAdmitted ? 'admitted' : 'recovering'} ${holders.map((set) => formatClients(set) || '-').join(' ')}`;
    });
    const clientParts = clients.map(({ phase, key }, c) => `c${c} ${phase}${phase === 'idle' ? '' : ` key ${key}`}`);
    return `${masterParts.join(' | ')} || ${clientParts.join(', ')}`;
  }

  #addClientSteps(state: SharingState, c: number, add: Add): void {
    const { phase, key, votes } = state.client(c);
    if (phase === 'idle') {
      for (let wanted = 0; wanted < this.scenario.permits; wanted++) {
        add(
          `c${c} requests key ${wanted}`,
          (next) => (next.clients[c] = { phase: 'acquiring', key: wanted, votes: 0 }),
        );
      }
      return;
    }
    // This step also covers a failed attempt: the client rolls back its votes and may then try another permit.
    add(`c${c} releases key ${key}`, (next) => {
      next.clients[c] = { phase: 'idle', key: 0, votes: 0 };
      for (const { holders } of next.masters) holders[key] = (holders[key] ?? 0) & ~(1 << c);
    });
    if (phase === 'held') return;
    for (const m of this.#masters) {
      if ((votes >> m) & 1 || !this.#grants(state, m, c, key)) continue;
      add(`m${m} grants key ${key} to c${c}`, (next) => {
        const { holders } = next.master(m);
        holders[key] = (holders[key] ?? 0) | (1 << c);
        next.client(c).votes |= 1 << m;
      });
    }
    if (countBits(votes) < this.scenario.quorum) return;
    add(`c${c} holds key ${key}`, (next) => (next.clients[c] = { phase: 'held', key, votes: 0 }));
  }

  #grants(state: SharingState, m: number, c: number, key: number): boolean {
    const { isAdmitted, holders } = state.master(m);
    const otherHolders = (holders[key] ?? 0) & ~(1 << c);
    const role = this.scenario.clients[c];
    if (!isAdmitted) return false;
    if (role === 'reader' || (role === 'writer' && !this.rules.writersSeeReaders)) {
      return (otherHolders & this.#writers) === 0;
    }
    if (role === 'writer' || this.rules.semaphore === 'permits') return otherHolders === 0;
    return holders.reduce((count, set) => count + countBits(set & ~(1 << c)), 0) < this.scenario.permits;
  }

  /** Only one master recovers at a time, so that enough admitted masters remain to copy from. */
  #loseData(state: SharingState, m: number, add: Add): void {
    const isLastSource = state.masters.some(({ isAdmitted }) => !isAdmitted);
    if (state.remainingLosses === 0 || isLastSource) return;
    add(`m${m} loses data`, (next) => {
      next.remainingLosses -= 1;
      next.masters[m] = { isAdmitted: false, holders: new Array<number>(this.scenario.permits).fill(0), hasRead: 0 };
    });
  }

  /** The target copies locks from a blocking set: enough masters to intersect every quorum. */
  #recover(state: SharingState, target: number, add: Add): void {
    const { hasRead } = state.master(target);
    const sources = this.scenario.masters - this.scenario.quorum + 1;
    if (countBits(hasRead) >= sources) add(`m${target} is admitted`, (next) => admit(next, target));
    // Copying starts only after every round that counts a vote from before the data loss has finished.
    if (state.clients.some(({ votes }) => (votes >> target) & 1)) return;
    for (const m of this.#masters) {
      if (m === target || (hasRead >> m) & 1) continue;
      add(`m${target} copies the locks of m${m}`, (next) => {
        const master = next.master(target);
        master.hasRead |= 1 << m;
        for (const [key, holders] of next.master(m).holders.entries()) {
          // The lowest set bit selects one of the readers.
          const copied = this.rules.copies === 'one reader' ? holders & -holders : holders;
          master.holders[key] = (master.holders[key] ?? 0) | copied;
        }
      });
    }
  }
}

function admit(next: SharingState, m: number): void {
  const master = next.master(m);
  master.isAdmitted = true;
  master.hasRead = 0;
}
