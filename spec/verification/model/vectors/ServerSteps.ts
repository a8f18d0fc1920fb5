/** What happens to the servers in the crash vector model: replacements, expiring entries, ballots and heartbeats. */
import type { Emit } from '../Model';
import type { Protocol } from './Protocol';
import type { Replacement } from './VectorScenario';
import { ballotFor, ballotOf, entryOf, IDLE_RECOVERER, Lock, nameOf, NO_BALLOT, serverOf } from './VectorState';
import { withEntry, withServer, withVector, type Server, type VectorState } from './VectorState';

export class ServerSteps {
  constructor(private readonly protocol: Protocol) {}

  add(state: VectorState, emit: Emit<VectorState>): void {
    const { scenario, memberships } = this.protocol;
    for (const [s, { isUp }] of state.servers.entries()) {
      if (!isUp) continue;
      if (state.losses < scenario.losses) this.#addLosses(state, s, emit);
      for (const membership of memberships) {
        if (ballotOf(state, s, membership) === NO_BALLOT) this.#addBallots(state, s, membership, emit);
        if (scenario.spreadsVectors) addHeartbeats(state, s, membership, emit);
      }
    }
  }

  /** A server without data or a guard record. */
  newServer(master: number): Server {
    const { memberships, emptyEntry } = this.protocol;
    const flags = { isUp: true, isPromoted: false, hasFencingToken: false, isQuarantined: false };
    return { master, ...flags, locks: [Lock.absent, Lock.absent], entries: memberships.map(() => emptyEntry) };
  }

  #addLosses(state: VectorState, s: number, emit: Emit<VectorState>): void {
    const { masters, replacements, keepsLocks, expiresEntries, isNew } = this.protocol.scenario;
    const { master, locks } = serverOf(state, s);
    if (expiresEntries && state.losses > 0) this.#addExpiry(state, s, emit);
    // The masters are interchangeable, so they are replaced in order.
    if (master > Math.max(-1, ...state.servers.slice(masters).map((server) => server.master)) + 1) return;
    for (const replacement of replacements) {
      if (isNew && !this.#mayReplaceNewMaster(state, master, replacement)) continue;
      const before = withServer({ ...state, losses: state.losses + 1 }, s, { isUp: replacement !== 'restart' });
      const empty = { ...this.newServer(master), isPromoted: replacement === 'promotion' };
      const label = `${replacement.toUpperCase()} of ${nameOf(state, s)}`;
      emit(label, { ...before, servers: [...before.servers, empty] });
      if (keepsLocks)
        emit(`${label}, with its locks`, { ...before, servers: [...before.servers, { ...empty, locks }] });
    }
  }

  /** The assumptions of the bootstrap: a name leads to one server, and an empty quorum is a new installation. */
  #mayReplaceNewMaster(state: VectorState, master: number, replacement: Replacement): boolean {
    const empty = state.servers.filter(({ isUp, entries }) => isUp && entries[0]?.isAdmitted === false);
    if (new Set([master, ...empty.map((server) => server.master)]).size < this.protocol.quorum) return true;
    const isUnused = state.servers.every(({ entries }) => entries[0]?.isAdmitted === false);
    return isUnused && (replacement === 'restart' || !this.protocol.follows('one-server-at-bootstrap'));
  }

  /** The server's entry expires, as after a long partition, and the server needs a new ballot and a new admission. */
  #addExpiry(state: VectorState, s: number, emit: Emit<VectorState>): void {
    const { emptyEntry } = this.protocol;
    const { master } = serverOf(state, s);
    const kept = this.protocol.follows('keep-vector') ? entryOf(state, s, 0).vector : emptyEntry.vector;
    // An admission is a compare-and-set, so a recovery of this server that has already begun fails.
    const recoverers = state.recoverers.map((recoverer) => (recoverer.target === s ? IDLE_RECOVERER : recoverer));
    const before = withServer({ ...state, recoverers, losses: state.losses + 1 }, s, { isQuarantined: false });
    for (const ballot of new Set([NO_BALLOT, ballotOf(state, s, 0)])) {
      const label = `THE ENTRY OF ${nameOf(state, s)} EXPIRES${ballot === NO_BALLOT ? '' : ', but not its ballot'}`;
      emit(label, withEntry(before, s, 0, { ...emptyEntry, vector: kept.with(master, ballot) }));
    }
  }

  /** Ballot numbers come from unsynchronized clocks and partial readings, so rivals may get them in any order. */
  #addBallots(state: VectorState, s: number, membership: number, emit: Emit<VectorState>): void {
    const { masters, expiresEntries, hasSlowClocks } = this.protocol.scenario;
    const { master } = serverOf(state, s);
    const hasRival = state.servers.some((peer, index) => {
      return index >= masters && peer.master === master && ballotOf(state, index, membership) !== NO_BALLOT;
    });
    // Without a rival, the number only has to leave room for a later one on both sides.
    const above = hasRival || (expiresEntries && state.losses > 1) ? [2, 4] : [3];
    const numbers = hasSlowClocks ? [FIRST_NUMBER - 1, ...above] : above;
    for (const number of numbers) {
      const vector = entryOf(state, s, membership).vector.with(master, ballotFor(number, s));
      emit(`${nameOf(state, s)} gets the ballot number ${number}`, withEntry(state, s, membership, { vector }));
    }
  }
}

/** The ballot number of the first server of each master. */
export const FIRST_NUMBER = 1;

function addHeartbeats(state: VectorState, s: number, membership: number, emit: Emit<VectorState>): void {
  for (const [peer, { isUp }] of state.servers.entries()) {
    if (!isUp || peer === s) continue;
    const next = withVector(state, peer, membership, entryOf(state, s, membership).vector);
    emit(`the vector of ${nameOf(state, s)} spreads to ${nameOf(state, peer)}`, next);
  }
}
