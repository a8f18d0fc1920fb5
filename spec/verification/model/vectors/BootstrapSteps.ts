/** The steps of a process that bootstraps the membership: it chooses the founders, and admits them one at a time. */
import type { Emit } from '../Model';
import type { Protocol } from './Protocol';
import { ballotOf, entryOf, IDLE_RECOVERER, isIdle, isSuperseded, membersOf, merge, nameOf } from './VectorState';
import { NO_BALLOT, serverOf, withEntry, withRecoverer, withVector } from './VectorState';
import type { Recoverer, Vector, VectorState } from './VectorState';

export class BootstrapSteps {
  constructor(private readonly protocol: Protocol) {}

  add(state: VectorState, r: number, emit: Emit<VectorState>): void {
    const recoverer = state.recoverers[r] as Recoverer;
    if (isIdle(recoverer)) {
      this.#addChoices(state, r, emit);
      return addContinuations(state, r, emit);
    }
    const { founders, known } = recoverer;
    if (founders !== 0) emit(`R${r} stops`, withRecoverer(state, r, IDLE_RECOVERER));
    for (const s of membersOf(founders)) {
      if (!isCandidate(state, s) || isSuperseded(state, s, 0, known)) continue;
      const informed = this.protocol.follows('store-founders-ballots') ? withVector(state, s, 0, known) : state;
      emit(`R${r} admits the founder ${nameOf(state, s)}`, withEntry(informed, s, 0, { isAdmitted: true, founders }));
    }
  }

  /** The process reads one server of each of a majority of masters at one instant, and finds them all unused. */
  #addChoices(state: VectorState, r: number, emit: Emit<VectorState>): void {
    const hasBegun = state.servers.some(({ entries }) => entries[0]?.isAdmitted);
    if (hasBegun && !this.protocol.scenario.hasRacingBootstraps) return;
    const needed = this.protocol.follows('bootstrap-majority') ? this.protocol.quorum : 1;
    for (let founders = 1; founders < 1 << state.servers.length; founders++) {
      const servers = membersOf(founders);
      if (servers.length < needed || !servers.every((s) => isCandidate(state, s))) continue;
      if (new Set(servers.map((s) => serverOf(state, s).master)).size < servers.length) continue;
      const known = servers.reduce<Vector>((merged, s) => merge(merged, entryOf(state, s, 0).vector), []);
      const names = servers.map((s) => nameOf(state, s)).join(', ');
      emit(`R${r} chooses the founders ${names}`, withRecoverer(state, r, { founders, known }));
    }
  }
}

/** The process finds founders in a guard record, and continues a bootstrap that another process began. */
function addContinuations(state: VectorState, r: number, emit: Emit<VectorState>): void {
  for (const [s, { isUp }] of state.servers.entries()) {
    const { founders, vector: known } = entryOf(state, s, 0);
    if (!isUp || !membersOf(founders).some((founder) => isCandidate(state, founder))) continue;
    emit(`R${r} reads the founders from ${nameOf(state, s)}`, withRecoverer(state, r, { founders, known }));
  }
}

function isCandidate(state: VectorState, s: number): boolean {
  return serverOf(state, s).isUp && !entryOf(state, s, 0).isAdmitted && ballotOf(state, s, 0) !== NO_BALLOT;
}
