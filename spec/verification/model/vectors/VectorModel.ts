/**
 * A model of admission with crash vectors. Two clients compete for one key while masters get new servers.
 *
 * A replaced server may keep running, and any process may reach any running server at any step. That covers every DNS
 * answer, partition and message delay. Each round and each recovery starts without knowledge of any ballot, as in a new
 * process. There are no releases, and no clocks: a wait is modelled by what must have ended when it is over.
 *
 * In this folder, `s` is the index of a server, `c` that of a client, and `r` that of a recovering process.
 */
import { NOT_HIGHER } from '../fencing/FencingModel';
import { TWO_HOLDERS } from '../locks/LockModel';
import type { Emit, Model } from '../Model';
import { BootstrapSteps } from './BootstrapSteps';
import { ClientSteps } from './ClientSteps';
import { Protocol } from './Protocol';
import { RecoverySteps } from './RecoverySteps';
import { FIRST_NUMBER, ServerSteps } from './ServerSteps';
import type { VectorRule, VectorScenario } from './VectorScenario';
import { ballotFor, holdsLock, IDLE_CLIENT, IDLE_RECOVERER, isIdle, keyOf, Lock, nameOf, Phase } from './VectorState';
import type { Client, Recoverer, VectorState } from './VectorState';

export class VectorModel implements Model<VectorState> {
  readonly initial: VectorState;
  readonly keyOf = keyOf;
  readonly #servers: ServerSteps;
  readonly #bootstrap: BootstrapSteps;
  readonly #recovery: RecoverySteps;
  readonly #clients: ClientSteps;

  constructor(
    private readonly scenario: VectorScenario,
    disabledRules: readonly VectorRule[],
  ) {
    const protocol = new Protocol(scenario, disabledRules);
    this.#servers = new ServerSteps(protocol);
    this.#bootstrap = new BootstrapSteps(protocol);
    this.#recovery = new RecoverySteps(protocol);
    this.#clients = new ClientSteps(protocol);
    this.initial = this.#initialState(protocol);
  }

  forEachStep(state: VectorState, emit: Emit<VectorState>): void {
    if (this.#mayChangeServers(state)) {
      this.#servers.add(state, emit);
      for (const r of state.recoverers.keys()) {
        if (this.scenario.isNew) this.#bootstrap.add(state, r, emit);
        if ((state.recoverers[r] as Recoverer).founders === 0) this.#recovery.add(state, r, emit);
      }
    }
    for (const c of state.clients.keys()) if (this.#mayRun(state, c)) this.#clients.add(state, c, emit);
  }

  findViolation({ clients }: VectorState): string | null {
    if (clients.every(holdsLock)) return TWO_HOLDERS;
    return clients.some((client) => holdsLock(client) && client.lacksFencingToken) ? NOT_HIGHER : null;
  }

  /** Shows each running server, a question mark unless it is admitted for membership 0, and whose locks it has. */
  describe(state: VectorState): string {
    const servers = state.servers.flatMap(({ isUp, entries, locks }, s) => {
      const holders = locks.map((lock, c) => (lock === Lock.absent ? '' : `*C${c}`)).join('');
      return isUp ? [`${nameOf(state, s)}${entries[0]?.isAdmitted === true ? '' : '?'}${holders}`] : [];
    });
    return servers.join(' ');
  }

  #initialState({ emptyEntry, memberships }: Protocol): VectorState {
    const { isNew, recoverers } = this.scenario;
    const ballots = emptyEntry.vector.map((_, master) => ballotFor(FIRST_NUMBER, master));
    const servers = ballots.map((ballot, master) => {
      const vector = isNew ? emptyEntry.vector.with(master, ballot) : ballots;
      const entry = { ...emptyEntry, vector, isAdmitted: !isNew };
      return { ...this.#servers.newServer(master), entries: memberships.map(() => entry) };
    });
    return {
      servers,
      clients: [IDLE_CLIENT, IDLE_CLIENT],
      recoverers: Array.from({ length: recoverers }, () => IDLE_RECOVERER),
      losses: 0,
      hasQuarantineBesideOld: false,
    };
  }

  #mayChangeServers({ clients }: VectorState): boolean {
    const { order } = this.scenario;
    if (order === 'recovery first') return clients.every(({ phase }) => phase === Phase.idle);
    if (order === 'during extension') return clients[0]?.phase === Phase.extending;
    return true;
  }

  #mayRun({ clients, recoverers, losses }: VectorState, c: number): boolean {
    const { scenario } = this;
    const first = clients[0] as Client;
    if (scenario.order === 'recovery first') {
      return losses === scenario.losses && recoverers.every(isIdle) && (c === 0 || holdsLock(first));
    }
    if (c === 0) return true;
    if (scenario.order === 'during extension') return first.phase === Phase.extended;
    // If the clients can do the same things, it does not matter which one starts.
    const { extension, checksFencing, hasQuarantine, secondMembership } = scenario;
    const areAlike = extension === 'none' && !checksFencing && !hasQuarantine && secondMembership === 'same';
    return !areAlike || first.phase !== Phase.idle;
  }
}
