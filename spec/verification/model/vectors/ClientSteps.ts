/** The steps of a client in the crash vector model. Both clients acquire the lock once, and client 0 may extend it. */
import type { Emit } from '../Model';
import type { Protocol } from './Protocol';
import { ballotOf, entryOf, has, hasRival, IDLE_CLIENT, isInRound, isNewest, isSuperseded } from './VectorState';
import { Lock, membersOf, merge, nameOf, Phase, plus, serverOf, withClient, withServer } from './VectorState';
import type { Client, Vector, VectorState } from './VectorState';

export class ClientSteps {
  constructor(private readonly protocol: Protocol) {}

  add(state: VectorState, c: number, emit: Emit<VectorState>): void {
    const client = state.clients[c] as Client;
    // Votes beyond a quorum would only add locks and knowledge.
    if (membersOf(client.counted).length >= this.protocol.quorum) return addGrant(state, c, emit);
    if (client.phase === Phase.idle || isInRound(client)) {
      for (const s of state.servers.keys()) if (this.#mayVote(state, c, s)) this.#addVote(state, c, s, emit);
    } else if (c === 0) {
      this.#addHolderSteps(state, client, emit);
    }
  }

  #mayVote(state: VectorState, c: number, s: number): boolean {
    const { protocol } = this;
    const { phase, voted, serversAtStart } = state.clients[c] as Client;
    const { isUp, master, locks } = serverOf(state, s);
    // A key to which a recovery has copied both lock tokens extends neither.
    if (!isUp || has(voted, master) || locks[1 - c] !== Lock.absent) return false;
    if (phase === Phase.extending && locks[c] === Lock.absent) return false;
    if (entryOf(state, s, this.#membershipOf(c)).isAdmitted) return true;
    if (phase !== Phase.extending || protocol.scenario.extension !== 'token only') return false;
    // A call without a proof goes only over a connection that was open when the round began.
    if (s >= serversAtStart && protocol.follows('same-connection')) return false;
    const hasTwoServers = state.servers.some((server, index) => server.isUp && hasRival(state, index));
    return !hasTwoServers || !protocol.follows('one-server-for-token-votes');
  }

  #addVote(state: VectorState, c: number, s: number, emit: Emit<VectorState>): void {
    const { protocol } = this;
    const client = state.clients[c]?.phase === Phase.idle ? this.#startRound(state, c) : (state.clients[c] as Client);
    const server = serverOf(state, s);
    const membership = this.#membershipOf(c);
    const hasProof = entryOf(state, s, membership).isAdmitted;
    const known = hasProof ? merge(client.known, this.#provenVector(state, c, s)) : client.known;
    if (hasProof && protocol.follows('leave-superseded') && isSuperseded(state, s, membership, known)) return;
    // A vote stops counting when the client learns of another ballot for its master.
    const counted = membersOf(client.counted).filter((voter) => {
      const { master } = serverOf(state, voter);
      return known[master] === client.known[master] || !protocol.follows('discard-votes');
    });
    const isExtension = client.phase === Phase.extending;
    const locks = server.locks.with(c, isExtension ? Lock.extended : Lock.acquired);
    const hasFencingToken = server.hasFencingToken || (protocol.scenario.checksFencing && c === 0 && !isExtension);
    const next = withClient(withServer(state, s, { locks, hasFencingToken }), c, {
      ...client,
      known,
      voted: plus(client.voted, server.master),
      counted: [...counted, s].reduce(plus, 0),
      lacksFencingToken: client.lacksFencingToken && !server.hasFencingToken,
    });
    emit(`${nameOf(state, s)} votes for C${c}`, next);
  }

  #startRound(state: VectorState, c: number): Client {
    const { scenario, emptyEntry } = this.protocol;
    const quarantined = [...state.servers.keys()].filter((s) => serverOf(state, s).isQuarantined);
    return {
      ...IDLE_CLIENT,
      phase: Phase.acquiring,
      known: emptyEntry.vector,
      serversAtStart: scenario.usesShortcut ? state.servers.length : 0,
      quarantinedAtStart: quarantined.reduce(plus, 0),
      lacksFencingToken: scenario.checksFencing && c === 1 && state.clients[0]?.phase === Phase.expired,
    };
  }

  /** What a client must have read for its proof to be valid: the vector that the server has now. */
  #provenVector(state: VectorState, c: number, s: number): Vector {
    const { protocol } = this;
    const membership = this.#membershipOf(c);
    const rule = state.clients[c]?.phase === Phase.extending ? 'prove-extension' : 'prove-acquire';
    if (protocol.follows(rule)) return entryOf(state, s, membership).vector;
    return protocol.emptyEntry.vector.with(serverOf(state, s).master, ballotOf(state, s, membership));
  }

  #addHolderSteps(state: VectorState, { phase }: Client, emit: Emit<VectorState>): void {
    const { scenario, emptyEntry } = this.protocol;
    const { extension, checksFencing, hasQuarantine } = scenario;
    if (phase === Phase.holding && extension !== 'none') {
      const serversAtStart = extension === 'token only' || scenario.usesShortcut ? state.servers.length : 0;
      const round = { phase: Phase.extending, serversAtStart, known: emptyEntry.vector };
      emit('C0 starts to extend its lock', withClient(state, 0, round));
    }
    if (phase === Phase.extended) emit('THE FIRST TTL OF C0 ENDS', withoutFirstTtl(state));
    if (phase === Phase.holding && (checksFencing || hasQuarantine)) {
      emit('THE LOCK OF C0 EXPIRES', withClient(withoutFirstTtl(state), 0, { ...IDLE_CLIENT, phase: Phase.expired }));
    }
  }

  #membershipOf(c: number): number {
    return c % this.protocol.memberships.length;
  }
}

function addGrant(state: VectorState, c: number, emit: Emit<VectorState>): void {
  const { phase, counted, quarantinedAtStart, lacksFencingToken } = state.clients[c] as Client;
  // A quarantine assumes that, once it has started, no quorum consists only of servers that have been replaced.
  if (state.hasQuarantineBesideOld && !membersOf(counted).some((s) => isNewest(state, s))) return;
  const isExtension = phase === Phase.extending;
  const granted = { phase: isExtension ? Phase.extended : Phase.holding, quarantinedAtStart, lacksFencingToken };
  emit(`C${c} ${isExtension ? 'HAS EXTENDED' : 'HAS'} THE LOCK`, withClient(state, c, { ...IDLE_CLIENT, ...granted }));
}

/** The lock of client 0 expires on every server on which it was not extended. */
function withoutFirstTtl(state: VectorState): VectorState {
  const servers = state.servers.map((server) => {
    return server.locks[0] === Lock.acquired ? { ...server, locks: server.locks.with(0, Lock.absent) } : server;
  });
  return { ...state, servers };
}
