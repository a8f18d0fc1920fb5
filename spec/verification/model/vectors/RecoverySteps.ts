/** The steps of a process that recovers a server: it notes the ballot, copies the locks, and admits the server. */
import type { Emit } from '../Model';
import type { Protocol } from './Protocol';
import { ballotOf, entryOf, has, hasRival, IDLE_RECOVERER, isInRound, isNewest, isSuperseded } from './VectorState';
import { membersOf, merge, nameOf, NO_BALLOT, NONE, Phase, plus, serverOf, withEntry } from './VectorState';
import { withRecoverer, withServer, withVector, type Lock, type Recoverer, type VectorState } from './VectorState';

export class RecoverySteps {
  constructor(private readonly protocol: Protocol) {}

  add(state: VectorState, r: number, emit: Emit<VectorState>): void {
    const recoverer = state.recoverers[r] as Recoverer;
    const { target, membership, known } = recoverer;
    if (target === NONE) return this.#addStarts(state, r, emit);
    emit(`R${r} crashes`, withRecoverer(state, r, IDLE_RECOVERER));
    if (isSuperseded(state, target, membership, known)) return;
    for (const [s, { isUp, master }] of state.servers.entries()) {
      if (!isUp || master === serverOf(state, target).master) continue;
      // A process has one connection per master.
      const used = membersOf(recoverer.noted | recoverer.copied);
      if (used.some((peer) => peer !== s && serverOf(state, peer).master === master)) continue;
      if (!has(recoverer.noted, s)) this.#addNote(state, r, s, emit);
      if (this.#mayCopy(state, recoverer, s)) this.#addCopy(state, r, s, emit);
    }
    if (!serverOf(state, target).isUp || entryOf(state, target, membership).isAdmitted) return;
    this.#addAdmission(state, r, emit);
    if (this.protocol.scenario.hasQuarantine) this.#addQuarantine(state, r, emit);
  }

  #addStarts(state: VectorState, r: number, emit: Emit<VectorState>): void {
    const { memberships, scenario, sources } = this.protocol;
    // A copy cannot begin until the bootstrap has admitted its sources.
    if (scenario.isNew && state.servers.filter(({ entries }) => entries[0]?.isAdmitted).length < sources) return;
    for (const [target, { isUp }] of state.servers.entries()) {
      const hasWaited =
        scenario.usesShortcut && state.clients.every((client) => !isInRound(client) || client.serversAtStart > target);
      for (const membership of memberships) {
        const { isAdmitted, vector: known } = entryOf(state, target, membership);
        const mayStart = ballotOf(state, target, membership) !== NO_BALLOT;
        // A second process on the same entry would only add notes and locks, as one that has crashed does.
        const isTaken = state.recoverers.some((peer) => peer.target === target && peer.membership === membership);
        if (!isUp || isAdmitted || !mayStart || isTaken) continue;
        const next = withRecoverer(state, r, { target, membership, known, hasWaited });
        emit(`R${r} starts on ${nameOf(state, target)} for membership ${membership}`, next);
      }
    }
  }

  #addNote(state: VectorState, r: number, s: number, emit: Emit<VectorState>): void {
    const { membership, known, noted } = state.recoverers[r] as Recoverer;
    const written = this.protocol.follows('note') ? withVector(state, s, membership, known) : state;
    const change = { known: merge(known, entryOf(state, s, membership).vector), noted: plus(noted, s) };
    emit(`R${r} notes the ballot on ${nameOf(state, s)}`, withRecoverer(written, r, change));
  }

  #mayCopy(state: VectorState, { membership, noted, copied }: Recoverer, s: number): boolean {
    const { protocol } = this;
    if (has(copied, s) || !entryOf(state, s, membership).isAdmitted) return false;
    if (!protocol.follows('note-before-copy')) return true;
    return has(noted, s) && (membersOf(noted).length >= protocol.sources || !protocol.follows('note-all-before-copy'));
  }

  #addCopy(state: VectorState, r: number, s: number, emit: Emit<VectorState>): void {
    const recoverer = state.recoverers[r] as Recoverer;
    const { target, membership } = recoverer;
    const source = serverOf(state, s);
    const known = merge(recoverer.known, entryOf(state, s, membership).vector);
    if (!this.#isValidSource(state, s, membership, known)) return;
    const locks = serverOf(state, target).locks.map((lock, c) => Math.max(lock, source.locks[c] as Lock) as Lock);
    const hasFencingToken = recoverer.hasFencingToken || source.hasFencingToken;
    const change = { known, copied: plus(recoverer.copied, s), hasFencingToken };
    emit(`R${r} copies from ${nameOf(state, s)}`, withRecoverer(withServer(state, target, { locks }), r, change));
  }

  #isValidSource(state: VectorState, s: number, membership: number, known: Recoverer['known']): boolean {
    return !this.protocol.follows('check-sources') || !isSuperseded(state, s, membership, known);
  }

  #addAdmission(state: VectorState, r: number, emit: Emit<VectorState>): void {
    const { protocol } = this;
    const recoverer = state.recoverers[r] as Recoverer;
    const { target, membership, known, noted, copied } = recoverer;
    const sources = membersOf(copied & noted);
    if (sources.filter((s) => this.#isValidSource(state, s, membership, known)).length < protocol.sources) return;
    const hasFencingToken = recoverer.hasFencingToken && protocol.follows('copy-fencing-token');
    const next = finish(state, r, protocol.follows('inherit'), hasFencingToken);
    const name = nameOf(state, target);
    if (this.#coversOtherMembership(state, recoverer)) emit(`R${r} admits ${name}`, admit(next, recoverer));
    else emit(`R${r} marks ${name} as copied`, withEntry(next, target, membership, { isCopied: true }));
  }

  /** A vector protects only its own membership. Clients of the other one may still use the old server. */
  #coversOtherMembership(state: VectorState, { target, membership, hasWaited }: Recoverer): boolean {
    const { protocol } = this;
    const { entries, isPromoted } = serverOf(state, target);
    const other = entries[1 - membership];
    if (other === undefined || other.isAdmitted || other.isCopied) return true;
    if (!protocol.follows('await-other-membership')) return true;
    // The shortcut. Both memberships have the same masters, so our sources are a blocking set of the other one too.
    return (
      protocol.scenario.usesShortcut &&
      (hasWaited || !protocol.follows('shortcut-delay')) &&
      (!isPromoted || !protocol.follows('no-shortcut-after-promotion'))
    );
  }

  #addQuarantine(state: VectorState, r: number, emit: Emit<VectorState>): void {
    const { protocol } = this;
    const recoverer = state.recoverers[r] as Recoverer;
    const { target } = recoverer;
    if (!this.#hasNotedForQuarantine(state, recoverer)) return;
    if (!serverOf(state, target).isQuarantined) {
      const isBesideOld = protocol.follows('quarantine-reaches-newest') && hasRival(state, target);
      const before = { ...state, hasQuarantineBesideOld: state.hasQuarantineBesideOld || isBesideOld };
      const label = `R${r} starts the quarantine of ${nameOf(state, target)}`;
      return emit(label, withServer(before, target, { isQuarantined: true }));
    }
    // The restart guard outlasts every round and every lock that began before the quarantine.
    const hasOlderLock = state.clients.some(({ phase, quarantinedAtStart }) => {
      return phase !== Phase.idle && phase !== Phase.expired && !has(quarantinedAtStart, target);
    });
    if (hasOlderLock && protocol.follows('full-quarantine')) return;
    // The fencing counter restarts above the clock, and therefore above every earlier token.
    const next = finish(state, r, protocol.follows('inherit-after-quarantine'), protocol.scenario.checksFencing);
    emit(`R${r} ends the quarantine of ${nameOf(state, target)}`, admit(next, recoverer));
  }

  /**
   * A quarantine assumes that the process reaches the newest servers of a majority. If an earlier server of the target
   * is still running, it assumes that the process reaches the newest server of every master.
   */
  #hasNotedForQuarantine(state: VectorState, { target, membership, known, noted }: Recoverer): boolean {
    const { quorum, scenario } = this.protocol;
    if (!this.protocol.follows('quarantine-reaches-newest')) return membersOf(noted).length >= quorum - 1;
    const newest = membersOf(noted).filter((s) => {
      const ballot = ballotOf(state, s, membership);
      return isNewest(state, s) && ballot !== NO_BALLOT && (known[serverOf(state, s).master] ?? NO_BALLOT) >= ballot;
    });
    return newest.length >= (hasRival(state, target) ? scenario.masters : quorum) - 1;
  }
}

/** Ends a recovery, and writes what the process has learned to its target. */
function finish(state: VectorState, r: number, inherits: boolean, hasFencingToken: boolean): VectorState {
  const { target, membership, known } = state.recoverers[r] as Recoverer;
  const inherited = inherits ? withVector(state, target, membership, known) : state;
  return withRecoverer(
    hasFencingToken ? withServer(inherited, target, { hasFencingToken }) : inherited,
    r,
    IDLE_RECOVERER,
  );
}

function admit(state: VectorState, { target, membership }: Recoverer): VectorState {
  return withEntry(withServer(state, target, { isQuarantined: false }), target, membership, { isAdmitted: true });
}
