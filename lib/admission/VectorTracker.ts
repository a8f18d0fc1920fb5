/**
 * This process's crash vector: the merge of all vectors of its membership that it has read or written. It decides which
 * servers are superseded, and takes their votes away. `crashVector.ts` explains the mechanism.
 */
import type { Candidate } from '../master/Master';
import type { Ballot, CrashVector } from '../protocol/guardRecord';
import { ballotFor, hasBallot, incarnationOf, newerBallots } from './crashVector';
import type { GuardReading } from './guardReading';
import type { MasterId, Membership } from './membership';

type Server = Pick<GuardReading, 'master' | 'guardState'>;

export class VectorTracker {
  #vector: CrashVector = {};

  /** @param masters in the order of `membership.members` */
  constructor(
    private readonly membership: Pick<Membership, 'id' | 'prefixScopedId' | 'members'>,
    private readonly masters: readonly Candidate[],
  ) {}

  /** The ballot that the server's incarnation has, or would get with its first heartbeat. */
  ballotOf({ master, guardState }: Server): Ballot {
    return ballotFor(this.#vector[this.#idOf(master)], guardState.incarnation, guardState.startedAtMs);
  }

  /**
   * The vector that a heartbeat writes to a server: all that we know, and the server's own ballot. A new incarnation
   * has lost the notes of the previous one, and gets them back this way before it is admitted.
   */
  vectorFor(server: Server): CrashVector {
    return { ...this.#vector, [this.#idOf(server.master)]: this.ballotOf(server) };
  }

  /** Whether the server's incarnation has the highest ballot that we know for its master. */
  isCurrent({ master, guardState }: Server): boolean {
    return incarnationOf(this.#vector[this.#idOf(master)]) === guardState.incarnation;
  }

  /**
   * Whether the server's incarnation has a ballot, but not the highest one that we know for this master. One without a
   * ballot is simply new.
   *
   * The ballot may be that of another master. Suppose that the name of B moves to the server that A has just left. That
   * server's entry still says that it is admitted, but it has the locks of A, and not those of B.
   */
  isSuperseded(server: Server): boolean {
    const { id, prefixScopedId } = this.membership;
    return (
      (hasBallot(server.guardState, id) || hasBallot(server.guardState, prefixScopedId)) && !this.isCurrent(server)
    );
  }

  /** The vectors on a server that concern our locks: that of the whole membership, and that of our key prefix. */
  storedOn({ guardState }: Server): readonly CrashVector[] {
    return [this.membership.id, this.membership.prefixScopedId].map((id) => guardState.vectors?.[id] ?? {});
  }

  /**
   * Takes in a vector. This must happen before any admission proof that covers the vector is used. Otherwise a round
   * could count both a master that has the note and the server that the note supersedes.
   *
   * @param connected the servers that this process is connected to, as they were last read
   */
  merge(vector: CrashVector, connected: readonly Server[]): void {
    for (const [masterId, ballot] of Object.entries(newerBallots(vector, this.#vector))) {
      const master = this.masters[this.membership.members.indexOf(masterId)];
      // When discovery changes the membership, the new vector starts empty. A master that stays gets its first ballot
      // there for the incarnation that it already had, and discarding its votes would fail the rounds in flight.
      const previous = incarnationOf(this.#vector[masterId]) ?? master?.incarnation.id;
      this.#vector = { ...this.#vector, [masterId]: ballot };
      if (master === undefined) continue;
      master.incarnation.record(incarnationOf(ballot));
      if (incarnationOf(ballot) !== previous) master.incarnation.discardVotesInFlight();
    }
    // The connection need not lead to an old server: after a flush, the same server has the new incarnation. The new
    // admission finds out which it is, and drops the connection if the server is indeed superseded.
    for (const server of connected) {
      if (this.isSuperseded(server)) server.master.restartAdmission();
    }
  }

  #idOf(master: Candidate): MasterId {
    return this.membership.members[this.masters.indexOf(master)] ?? '';
  }
}
