/**
 * Keeps a distant master from deciding between the near ones.
 *
 * Suppose that masters A and B are near, and C is far away or hung. On a busy lock, an attempt often crosses a release
 * or another attempt, so that A grants it and B refuses. While it waits for C, its grant on A blocks every other
 * caller, and their attempts then need C too. The lock would change hands only at the pace of C, although A and B are a
 * quorum.
 *
 * So if a quorum has voted but disagrees, and the other masters, the *stragglers*, take much longer, they abstain as if
 * they were down. The round is refused, and is a split vote like any other (see `splitVotes.ts`). An abstention never
 * makes a round a grant.
 */
import type { Voter } from '../master/Master';
import type { LockKind } from '../protocol/lockKinds';
import type { QueueEntry } from '../protocol/waitQueue';
import { settlesWithin } from '../runtime/sleep';
import { countContenders } from './splitVotes';
import type { MasterVote, Votes } from './Votes';

/** A straggler takes this many times as long as the quorum, and `STRAGGLER_MARGIN_MS` more. */
const STRAGGLER_FACTOR = 4;

/** On a fast network, a master that is merely scheduled late can take many times as long as the others. */
const STRAGGLER_MARGIN_MS = 5;

/** A forgotten holder only costs a few rounds again. */
const MAX_REMEMBERED_HOLDERS = 1000;

export class Stragglers {
  /**
   * When this process first met each holder on a master, in a round with stragglers.
   *
   * A holder that outlasts a few round trips has no release or rollback on its way, so asking its master again is
   * useless. It may be a crashed process's leftover, and a free lock then needs a straggler's vote. Or it may also
   * stand on a straggler, whose vote shows that the lock is held.
   */
  readonly #firstMetMs = new Map<string, number>();

  constructor(
    private readonly masters: readonly Pick<Voter, 'roundTrips'>[],
    private readonly quorum: number,
  ) {}

  /** Whether to watch a round. That costs a few promises, which a free lock on masters at equal distances is spared. */
  arePossible(queueEntry: QueueEntry | null): boolean {
    if (this.masters.length === this.quorum) return false;
    // A master that has just begun to hang shows no long round trip yet, but slows a busy lock as a distant one does.
    if (queueEntry?.isNew === false) return true;

    let shortestMs = Infinity;
    let longestMs = 0;
    for (const { roundTrips } of this.masters) {
      shortestMs = Math.min(shortestMs, roundTrips.latestMs);
      longestMs = Math.max(longestMs, roundTrips.latestMs);
    }
    return longestMs > stragglerLimitMs(shortestMs);
  }

  /**
   * Watches an acquire that has just been sent, and decides whether its stragglers abstain.
   *
   * @param timeLeftMs how much longer the attempt could go on resolving a split vote. Without the time for a few more
   *   rounds, this one waits for the stragglers, or the caller could be refused a free lock beside a leftover.
   * @returns the votes from which to pick the winner of the split, or null if the round waits for the stragglers
   */
  async leaveOut(votes: Votes, kind: LockKind, timeLeftMs: () => number): Promise<readonly MasterVote[] | null> {
    const sentMs = performance.now();
    const hasQuorumVoted = (): boolean => votes.count('granted') + votes.count('taken') >= this.quorum;
    await votes.waitUntil(() => hasQuorumVoted() || votes.currentVerdict !== null);
    if (!hasQuorumVoted() || !isDisputed(votes)) return null;

    const quorumMs = performance.now() - sentMs;
    const limitMs = stragglerLimitMs(quorumMs);
    // A master that has never replied within the limit is not waited for, because the grants block others meanwhile.
    const hasVotedOrIsFar = ({ roundTrips }: Pick<Voter, 'roundTrips'>, index: number): boolean =>
      votes.masterVotes[index]?.vote !== null || roundTrips.minMs > limitMs;
    const haveNearMastersVoted = votes.waitUntil(() => !isDisputed(votes) || this.masters.every(hasVotedOrIsFar));
    await settlesWithin(haveNearMastersVoted, limitMs - quorumMs);
    if (!isDisputed(votes) || timeLeftMs() < limitMs) return null;

    const nearVotes = votes.masterVotes.filter(({ vote }) => vote !== null && vote.kind !== 'none').map(withHolderId);
    const mayGrantSoon = nearVotes.map((vote) => this.#meetHolder(vote)).filter((metMs) => metMs >= sentMs - limitMs);
    if (mayGrantSoon.length < this.quorum) return null;
    // A caller without a grant leaves the split to the others. If it deferred, it would come to ignore a winner that
    // still waits for a straggler. A reader does defer, because a writer that meets several readers gives up.
    return votes.count('granted') > 0 || kind.sharesKey ? nearVotes : [];
  }

  /** Returns when the holder that this vote names was first met on its master, or Infinity if it names none. */
  #meetHolder({ address, vote }: MasterVote): number {
    if (vote?.kind !== 'taken' || vote.holderId === null) return Infinity;
    const holder = `${address} ${vote.holderId}`;
    const metMs = this.#firstMetMs.getOrInsert(holder, performance.now());
    const [oldest = ''] = this.#firstMetMs.keys();
    if (this.#firstMetMs.size > MAX_REMEMBERED_HOLDERS) this.#firstMetMs.delete(oldest);
    return metMs;
  }
}

/** The round trip beyond which a master is a straggler, if the near ones take this long. */
function stragglerLimitMs(nearMs: number): number {
  return STRAGGLER_FACTOR * nearMs + STRAGGLER_MARGIN_MS;
}

/** Whether the masters that have voted name different contenders, and the round would wait for the others. */
function isDisputed(votes: Votes): boolean {
  return !votes.isComplete && votes.currentVerdict !== 'granted' && countContenders(votes.masterVotes) > 1;
}

/**
 * Several readers, or another library's lock, have no holder id but may be a leftover too, so their fingerprint serves
 * as one. That includes readers behind which only this master has queued a writer. A reservation needs none, because it
 * soon ends by itself.
 */
function withHolderId({ address, vote }: MasterVote): MasterVote {
  if (vote?.kind !== 'taken' || vote.holderId !== null) return { address, vote };
  const { occupant, fingerprint = null } = vote.keys[vote.awaitedIndex] ?? {};
  const isHeld = occupant?.kind === 'readers' || occupant?.kind === 'unknown';
  return { address, vote: { ...vote, holderId: isHeld ? fingerprint : null } };
}
