/** One master's part of a round: runs the script, turns the reply into a vote, and records what it may now hold. */

import type { MasterError } from '../protocol/errors';
import type { Voter } from '../master/Master';
import type { Script, ScriptArgument } from '../protocol/Script';
import { type AcquireCommand, decodeAcquire } from '../protocol/acquire';
import { decodeExtend, EXTEND, type ExtendRequest } from '../protocol/extend';
import { decodeRelease, RELEASE, type ReleaseRequest } from '../protocol/release';
import { REPAIR } from '../protocol/repair';
import { decodeVerify, encodeVerify, VERIFY } from '../protocol/verify';
import { encodeLeaveQueues, LEAVE_QUEUES } from '../protocol/waitQueue';
import type { FencingProposal } from './FencingProposal';
import type { QuorumLock } from './QuorumLock';
import type { VoteRequest } from './RedlockEngine';
import { ABSENT, GONE, GRANTED, type GrantVerdict, type ReleaseVerdict, supersededError, type Votes } from './Votes';

/** What the masters of one round share. */
interface Round<Request, Verdict = GrantVerdict> {
  readonly votes: Votes<Verdict>;
  readonly quorumLock: QuorumLock;
  readonly request: Request;
  /** The keys and arguments of the script, encoded once for all masters. */
  readonly args: readonly ScriptArgument[];
}

interface AcquireRound extends Round<AcquireCommand> {
  readonly script: Script;
  readonly proposal: FencingProposal | null;
}

interface ReleaseRound extends Round<ReleaseRequest, ReleaseVerdict> {
  /** The indexes of the masters to send the release to, or null for all. */
  readonly only: ReadonlySet<number> | null;
  /** The casters of all masters. */
  readonly casters: readonly VoteCaster[];
}

/** For scripts that are safe to send again after a lost connection or a NOSCRIPT error, whatever has happened since. */
const alwaysResend = (): boolean => true;

/**
 * `acquire`, `extend` and `release` send a request, which casts exactly one vote when `RedlockEngine` passes it its
 * outcome. That happens in bounded time, because `Master.run` settles within its timeout, or twice that after a
 * reconnection.
 */
export class VoteCaster {
  /** @param index the position of the master in the `Votes` and the `QuorumLock` of each round */
  constructor(
    private readonly index: number,
    private readonly master: Voter,
  ) {}

  acquire({ votes, quorumLock, request, args, script, proposal }: AcquireRound): VoteRequest {
    const { address } = this.master;
    const { round } = quorumLock;
    // An acquire that was resent after the release would run after it, and leave a lock that nobody owns. The next
    // connection may also lead to a server in its grace period.
    const shouldResend = (): boolean => !quorumLock.isReleased && this.master.whyNoGrants === null;
    return {
      reply: this.master.runAcquire(script, request.keys.length, args, shouldResend),
      onReply: (rawReply) => {
        const reply = decodeAcquire(address, request, rawReply);
        // A master that rejects all writes still refuses a held lock, so only a grant shows that it accepts them.
        if (reply.kind === 'granted') this.master.recordWrite(null);
        if (reply.kind === 'none') {
          quorumLock.onReply(round, this.index, 'unknown');
          return this.#abstain(votes, reply.error);
        }
        const isGranted = reply.kind === 'granted';
        // The reading of the policy that went ahead of this acquire may have found that the server evicts keys.
        const whyNot = this.master.whyNoGrants;
        if (isGranted && whyNot !== null) {
          this.master.orphans.onUnconfirmedAcquire(quorumLock, request.ttlMs);
          quorumLock.onReply(round, this.index, 'unknown');
          return this.#abstain(votes, whyNot);
        }
        if (isGranted && reply.fencingVerdict !== null) proposal?.record(this.index, reply.fencingVerdict);
        quorumLock.onReply(round, this.index, isGranted ? 'held' : 'absent');
        votes.cast(this.index, isGranted ? GRANTED : reply);
        return isGranted;
      },
      onFailure: (error) => {
        if (error.mayHaveRun) this.master.orphans.onUnconfirmedAcquire(quorumLock, request.ttlMs);
        quorumLock.onReply(round, this.index, 'unknown');
        // If we chose not to resend, or not to send during a grace period, that says nothing about the master's health.
        if (error.kind !== 'given-back' && error.kind !== 'recovering') this.master.recordWrite(error);
        return this.#abstain(votes, error);
      },
    };
  }

  extend({ votes, quorumLock, request, args }: Round<ExtendRequest>): VoteRequest {
    const { address } = this.master;
    // An extension that was resent after a later one could shorten the TTL on which the lease relies.
    const shouldResend = (): boolean => quorumLock.isLatestExtension(votes);
    return {
      // While the lease is valid, a master that still has its token may confirm it even before it is admitted again.
      // This lets a lock survive a restart in which the master kept its data.
      reply: request.isLeaseValid
        ? this.master.runWithoutAdmission(EXTEND, request.keys.length, args, shouldResend)
        : this.master.run(EXTEND, request.keys.length, args, shouldResend),
      onReply: (rawReply) => {
        const reply = decodeExtend(address, request, rawReply);
        if (reply.kind === 'none') return this.#abstain(votes, reply.error);
        const isGranted = reply.kind === 'granted';
        if (isGranted) {
          // The master has the lock, even if its reply to the acquire was lost. A release or a hand-over must know
          // that.
          quorumLock.setState(this.index, 'held');
          this.master.recordWrite(reply.writeError);
        }
        votes.cast(this.index, isGranted ? GRANTED : GONE);
        return isGranted;
      },
      onFailure: (error) => {
        if (error.kind !== 'given-back') this.master.recordWrite(error);
        return this.#abstain(votes, error);
      },
    };
  }

  /**
   * The release is sent even to a master that never granted the lock, and is tracked if that master does not confirm
   * it. The master may have lost data in the meantime, and received a copy of the lock during its recovery.
   */
  release({ votes, quorumLock, request, args, only, casters }: ReleaseRound): VoteRequest {
    if (only?.has(this.index) === false) {
      votes.cast(this.index, ABSENT);
      return { reply: Promise.resolve(), onReply: () => true, onFailure: () => true };
    }
    let mayHaveRunBefore = false;
    const shouldResend = (mayHaveRun: boolean): boolean => {
      mayHaveRunBefore ||= mayHaveRun;
      return true;
    };
    const onUnconfirmed = (error: MasterError): boolean => {
      this.master.orphans.onUnconfirmedRelease(quorumLock, { isRejected: error.replyCode !== null });
      return this.#abstain(votes, error);
    };
    const { address, readyCount } = this.master;
    const keyCount = request.keys.length;
    const onReply = (rawReply: unknown): boolean => {
      const reply = decodeRelease(address, request, rawReply);
      if (votes.staleVoteCheck.mayFindStaleVotes) {
        // A superseded server may confirm a release while its replacement has a copy of the lock. So that confirmation
        // does not count, and the lock is deleted from the new server as an orphan.
        for (const caster of casters) caster.#voidIfSuperseded(votes, quorumLock);
        if (!votes.staleVoteCheck.isCurrent(this.master)) return onUnconfirmed(supersededError(address));
      }
      if (reply.kind === 'none') return onUnconfirmed(reply.error);
      if (reply.count > 0) this.master.orphans.recentReleases.add(quorumLock, performance.now());
      // Finding nothing is not a loss if we may have deleted the token ourselves: with a first try whose reply was
      // lost, or as an orphan after a reconnection.
      const wasDeletedEarlier = reply.count === 0 && (mayHaveRunBefore || quorumLock.wasDeletedAsOrphanOn(address));
      // Nor is it a loss if the release has waited for a server that is in its grace period. Nobody else has got the
      // lock there, and we have left it out of the write-back ourselves.
      const wasLeftOut = this.master.isInGrace && this.master.readyCount !== readyCount;
      const isReleased = reply.count === keyCount || wasDeletedEarlier || wasLeftOut;
      const wasLost = !isReleased && quorumLock.stateOn(this.index) === 'held';
      votes.cast(this.index, isReleased ? GRANTED : wasLost ? GONE : ABSENT);
      return !wasLost;
    };
    return { reply: this.master.run(RELEASE, keyCount, args, shouldResend), onReply, onFailure: onUnconfirmed };
  }

  #voidIfSuperseded(votes: Votes<ReleaseVerdict>, quorumLock: QuorumLock): void {
    if (!votes.staleVoteCheck.isCurrent(this.master) && votes.void(this.index))
      this.master.orphans.onUnconfirmedRelease(quorumLock);
  }

  /** Writes a lock that is still valid to this master, in the background. The reply is not a vote. */
  repair(quorumLock: QuorumLock, ttlMs: number): void {
    const { keys, token } = quorumLock;
    const previousState = quorumLock.stateOn(this.index);
    quorumLock.setState(this.index, 'pending');
    // A lock that was released with `keepFor` still needs its repair, or it would stay on a bare quorum.
    const isWanted = (): boolean => !quorumLock.isReleased || performance.now() < quorumLock.keptUntilMs;
    this.master.run(REPAIR, keys.length, [...keys, token, ttlMs], isWanted).then(
      (reply) => quorumLock.setState(this.index, reply === keys.length ? 'held' : previousState),
      (error: MasterError) => {
        quorumLock.setState(this.index, error.mayHaveRun ? 'unknown' : previousState);
        if (error.mayHaveRun) this.master.orphans.onUnconfirmedAcquire(quorumLock, ttlMs);
      },
    );
  }

  /** Casts a vote on whether the master still has the lock, without writing. The master need not be admitted. */
  verify({ keys, token, previousTokens }: QuorumLock, votes: Votes): void {
    const args = [...keys, ...encodeVerify(token, previousTokens)];
    this.master.runWithoutAdmission(VERIFY, keys.length, args, alwaysResend).then(
      (rawReply) => {
        const reply = decodeVerify(this.master.address, rawReply);
        if (typeof reply === 'boolean') votes.cast(this.index, reply ? GRANTED : GONE);
        else this.#abstain(votes, reply);
      },
      (error: MasterError) => this.#abstain(votes, error),
    );
  }

  /**
   * Removes a waiter from the wait queues of the keys. A failure is ignored: a leftover entry only delays other
   * waiters.
   */
  async leaveWaitQueues(keys: readonly string[], waiterId: string): Promise<void> {
    const args = [...keys, ...encodeLeaveQueues(waiterId)];
    await this.master.run(LEAVE_QUEUES, keys.length, args, alwaysResend).catch(() => {});
  }

  /** Records that the master could not vote. */
  #abstain(votes: Votes<unknown>, error: MasterError): false {
    // The script rejected our admission proof, so the master may have lost data. With `mayHaveRun`, there was no reply,
    // and the error only repeats a state that the master was in earlier.
    if (error.kind === 'unadmitted' && !error.mayHaveRun) this.master.revokeAdmission(error);
    votes.cast(this.index, { kind: 'none', error });
    return false;
  }
}
