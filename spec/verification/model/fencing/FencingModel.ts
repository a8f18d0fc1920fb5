/**
 * A model of the fencing token protocol, in which two clients acquire the same key.
 *
 * A client proposes a fencing token with its acquire. If too few masters accept the proposal because they have seen a
 * higher token, the client writes a token above theirs in a second round. The property is that each holder's token is
 * higher than the previous holder's.
 *
 * As in the lock model, a recoverer waits for the round limit. The crash vector model covers recovery without that wait.
 *
 * Throughout, `m` is the index of a master and `c` is the index of a client.
 */
import { stepsFrom, type AddStep, type Emit, type Model } from '../Model';
import type { FencingRules } from './FencingRules';
import type { FencingScenario } from './FencingScenario';
import { FencingState, idleRecoverer, newClient, type FencingClient } from './FencingState';

export class FencingModel implements Model<FencingState> {
  readonly initial: FencingState;
  readonly #indices: readonly number[];

  constructor(
    private readonly scenario: FencingScenario,
    private readonly rules: FencingRules,
  ) {
    this.initial = FencingState.initial(scenario);
    this.#indices = this.initial.masters.map((_, m) => m);
  }

  forEachStep(state: FencingState, emit: Emit<FencingState>): void {
    const add = stepsFrom(state, emit);
    const { lastTick } = this.scenario;
    if (lastTick === 0 || state.now < lastTick) add('a tick passes', (next) => this.#tick(next));
    if (state.remainingLosses > 0) for (const m of this.#indices) this.#loseData(state, m, add);
    for (const c of [0, 1]) this.#addClientSteps(state, c, add);
    this.#recover(state, add);
    this.#endQuarantine(state, add);
  }

  findViolation(state: FencingState): string | null {
    return state.isOutOfOrder ? NOT_HIGHER : null;
  }

  keyOf({ masters, clients, recoverer, remainingLosses, now, isOutOfOrder }: FencingState): string {
    const masterParts = masters.map(({ isAdmitted, highest, holders, lostFor }, m) => {
      const clientParts = clients.map(
        ({ replies, reported, writes }) => `${replies[m]?.[0]}${reported[m]}${writes[m]?.[0]}`,
      );
      const role = recoverer.target === m ? 't' : recoverer.hasRead[m] ? 'r' : '-';
      return `${isAdmitted ? 's' : '-'}${highest},${holders},${lostFor}${clientParts.join('')}${role}`;
    });
    if (!this.scenario.usesFirstOnly) masterParts.sort();
    const clientParts = clients.map(
      ({ phase, age, proposed, written, writtenAge, fencingToken }) =>
        `${phase[0]}${age},${proposed},${written},${writtenAge},${fencingToken}`,
    );
    const recovererPart = recoverer.target < 0 ? '' : `${recoverer.waited},${recoverer.highest}`;
    return [...masterParts, ...clientParts, recovererPart, remainingLosses, now, isOutOfOrder].join('|');
  }

  describe({ masters, clients, now }: FencingState): string {
    const masterParts = masters.map(({ isAdmitted, highest, holders }, m) => {
      const held = [0, 1].filter((c) => (holders & (1 << c)) !== 0).map((c) => `c${c}`);
      return `m${m} ${isAdmitted ? 'admitted' : 'recovering'} ${held.join('+') || '-'} highest ${highest}`;
    });
    const clientParts = clients.map(
      ({ phase, fencingToken }, c) => `c${c} ${phase}${fencingToken > 0 ? ` ${fencingToken}` : ''}`,
    );
    return `${masterParts.join(' | ')} || ${clientParts.join(', ')} || tick ${now}`;
  }

  #tick(next: FencingState): void {
    next.now = Math.min(this.scenario.lastTick, next.now + 1);
    for (const client of next.clients) {
      if (client.phase !== 'acquiring') continue;
      client.age = Math.min(ROUND_LIMIT, client.age + 1);
      dropPending(client.replies);
      if (client.written === 0) continue;
      client.writtenAge = Math.min(ROUND_LIMIT, client.writtenAge + 1);
      dropPending(client.writes);
    }
    for (const master of next.masters) {
      if (!master.isAdmitted) master.lostFor = Math.min(this.rules.guard, master.lostFor + 1);
    }
    const { recoverer } = next;
    if (recoverer.target >= 0) recoverer.waited = Math.min(this.rules.wait, recoverer.waited + 1);
  }

  #loseData(state: FencingState, m: number, add: Add): void {
    const admittedPeers = this.#indices.filter((peer) => peer !== m && state.master(peer).isAdmitted).length;
    const isSource = state.master(m).isAdmitted && admittedPeers < this.rules.sources;
    if (isSource && !this.scenario.mayLoseSources) return;
    add(`m${m} loses data`, (next) => {
      next.remainingLosses -= 1;
      next.masters[m] = { isAdmitted: false, highest: 0, holders: 0, lostFor: 0 };
      if (next.recoverer.target === m) next.recoverer = idleRecoverer(this.scenario.masters);
    });
  }

  #addClientSteps(state: FencingState, c: number, add: Add): void {
    const client = state.client(c);
    if (client.phase === 'idle') this.#begin(c, add);
    for (const m of this.#indices) {
      if (client.replies[m] === 'sent') add(`m${m} runs the acquire of c${c}`, (next) => this.#acquire(next, m, c));
      if (client.writes[m] === 'sent') {
        add(`c${c} writes ${client.written} on m${m}`, (next) => this.#write(next, m, c));
      }
    }
    if (client.phase === 'acquiring') this.#endRounds(client, c, add);
    // All masters run the release in one step. LockModel covers delayed releases.
    if (client.phase === 'acquiring' || client.phase === 'held')
      add(`c${c} releases`, (next) => this.#release(next, c));
  }

  #begin(c: number, add: Add): void {
    for (let proposed = 1; proposed <= this.scenario.highestProposal; proposed++) {
      add(`c${c} begins to acquire and proposes ${proposed}`, (next) => {
        const client = next.client(c);
        client.phase = 'acquiring';
        client.proposed = proposed;
        this.#sendToAll(client.replies);
      });
    }
  }

  #sendToAll(commands: string[]): void {
    for (const m of this.#indices) commands[m] = this.scenario.usesFirstOnly && m > 0 ? 'none' : 'sent';
  }

  /** With `usesFirstOnly`, the first master is admitted for the clients' single-master membership. */
  #mayVote(state: FencingState, m: number): boolean {
    return state.master(m).isAdmitted || this.scenario.usesFirstOnly;
  }

  #acquire(next: FencingState, m: number, c: number): void {
    const [master, client] = [next.master(m), next.client(c)];
    if (!this.#mayVote(next, m)) client.replies[m] = 'none';
    else if (master.holders !== 0 && master.holders !== 1 << c) client.replies[m] = 'taken';
    else {
      master.holders = 1 << c;
      const hasClock = this.scenario.lastTick > 0;
      const limit = hasClock ? Math.max(master.highest, next.now) + this.rules.maxAhead : Infinity;
      const isAccepted = client.proposed > master.highest && client.proposed <= limit;
      if (isAccepted) master.highest = client.proposed;
      client.replies[m] = isAccepted ? 'accepted' : 'higher';
      client.reported[m] = master.highest;
    }
  }

  #write(next: FencingState, m: number, c: number): void {
    const [master, client] = [next.master(m), next.client(c)];
    const isAccepted = this.#mayVote(next, m) && master.holders === 1 << c;
    client.writes[m] = isAccepted ? 'accepted' : 'none';
    if (isAccepted) master.highest = Math.max(master.highest, client.written);
  }

  #endRounds(client: FencingClient, c: number, add: Add): void {
    const { age, replies, reported, written, writtenAge, writes, proposed } = client;
    const { quorum } = this.scenario;
    const accepted = replies.filter((reply) => reply === 'accepted').length;
    const granted = accepted + replies.filter((reply) => reply === 'higher').length;
    const isInTime = age < ROUND_LIMIT;
    if (isInTime && accepted >= quorum) add(`c${c} gets fencing token ${proposed}`, (next) => hold(next, c, proposed));
    if (isInTime && granted >= quorum && accepted < quorum && written === 0) {
      const higher = Math.max(...reported) + 1;
      add(`c${c} begins to write ${higher}`, (next) => {
        next.client(c).written = higher;
        this.#sendToAll(next.client(c).writes);
      });
    }
    const isWritten = writes.filter((write) => write === 'accepted').length >= quorum;
    if (isWritten && writtenAge < ROUND_LIMIT)
      add(`c${c} gets fencing token ${written}`, (next) => hold(next, c, written));
  }

  #release(next: FencingState, c: number): void {
    next.clients[c] = {
      ...newClient(this.scenario.masters),
      phase: 'finished',
      fencingToken: next.client(c).fencingToken,
    };
    for (const master of next.masters) master.holders &= ~(1 << c);
  }

  #recover(state: FencingState, add: Add): void {
    const { target, waited, hasRead, highest } = state.recoverer;
    if (target < 0) {
      for (const m of this.#indices) {
        if (state.master(m).isAdmitted) continue;
        add(`r0 sees that m${m} has lost data`, (next) => (next.recoverer.target = m));
      }
      return;
    }
    add('r0 stops', (next) => (next.recoverer = idleRecoverer(this.scenario.masters)));
    if (waited >= this.rules.wait) this.#read(state, target, add);
    if (hasRead.filter(Boolean).length >= this.rules.sources) {
      add(`r0 admits m${target}`, (next) => this.#admit(next, target, this.rules.copiesHighest ? highest : 0));
    }
  }

  /** Admits masters by quarantine. The restart guard is longer than any TTL, so no lock is held by then. */
  #endQuarantine(state: FencingState, add: Add): void {
    const isInUse = state.clients.some(({ phase }) => phase === 'acquiring' || phase === 'held');
    if (this.rules.guard === 0 || isInUse) return;
    for (const m of this.#indices) {
      const { isAdmitted, lostFor } = state.master(m);
      if (isAdmitted || lostFor < this.rules.guard) continue;
      const copied = state.recoverer.target === m ? state.recoverer.highest : 0;
      add(`m${m} is admitted after its quarantine`, (next) =>
        this.#admit(next, m, Math.max(copied, this.#tokenAfterQuarantine(state))),
      );
    }
  }

  #tokenAfterQuarantine({ now }: FencingState): number {
    const { resumesAt, maxAhead } = this.rules;
    if (resumesAt === 'zero') return 0;
    return resumesAt === 'clock' ? now : now + maxAhead;
  }

  #read(state: FencingState, target: number, add: Add): void {
    for (const m of this.#indices) {
      if (m === target || state.recoverer.hasRead[m] || !state.master(m).isAdmitted) continue;
      add(`r0 reads m${m}`, (next) => {
        const { recoverer } = next;
        recoverer.hasRead[m] = true;
        recoverer.highest = Math.max(recoverer.highest, next.master(m).highest);
        next.master(target).holders |= next.master(m).holders;
      });
    }
  }

  #admit(next: FencingState, m: number, atLeast: number): void {
    const master = next.master(m);
    master.highest = Math.max(this.rules.keepsOwnHighest ? master.highest : 0, atLeast);
    master.isAdmitted = true;
    master.lostFor = 0;
    if (next.recoverer.target === m) next.recoverer = idleRecoverer(this.scenario.masters);
  }
}

export const NOT_HIGHER = 'a fencing token is not higher than the previous one';

type Add = AddStep<FencingState>;

/** A round counts only if it completes within this many ticks. */
const ROUND_LIMIT = 1;

/** Late replies do not count. The model drops their commands, because the client would roll back those grants. */
function dropPending(commands: string[]): void {
  for (const [m, command] of commands.entries()) if (command === 'sent') commands[m] = 'none';
}

function hold(next: FencingState, c: number, fencingToken: number): void {
  const previousToken = next.client(1 - c).fencingToken;
  const client = next.client(c);
  client.phase = 'held';
  client.fencingToken = fencingToken;
  if (previousToken > 0 && fencingToken <= previousToken) next.isOutOfOrder = true;
}
