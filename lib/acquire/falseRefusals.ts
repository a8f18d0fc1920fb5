/**
 * Finds the refusals that show no other holder, and reports them as attempts without a quorum. A job that took one for
 * a busy lock would be skipped in silence, and a campaign or a flight would wait in silence.
 */
import { printable } from '../contract/printable';
import { MasterError } from '../master/errors';
import type { OrphanedLock } from '../master/orphans/OrphanedLocks';
import { holderIdOf } from '../protocol/token';
import type { FailedAttempt } from '../quorum/QuorumLock';
import { hasQuorumHolder } from '../quorum/splitVotes';
import type { MasterVote } from '../quorum/Votes';

/** Every lock expires, so a key without a TTL is data of the application, just as a key of another type is. */
export function discountData(failure: FailedAttempt, keys: readonly string[], quorum: number): FailedAttempt {
  if (!failure.masterVotes.some(neverExpires)) return failure;
  const message = `"${printable(keys.join())}" has no expiry, so it is probably application data and not a lock`;
  const masterVotes = failure.masterVotes.map((vote) =>
    neverExpires(vote) ? abstention(vote, 'foreign-key', message) : vote,
  );
  return canFormQuorum(masterVotes, quorum) ? failure : { kind: 'no-quorum', masterVotes };
}

/**
 * A master that rejects writes cannot delete an orphaned lock, and goes on refusing the key because of it. Other hosts
 * may skip the job for that reason, so this one must not, unless somebody else holds a quorum. Nor does a refusal by
 * too few masters show a holder.
 *
 * @param orphans this process's orphaned locks on the keys, for each master
 */
export function discountOrphans(
  failure: FailedAttempt,
  orphans: readonly (readonly OrphanedLock[])[],
  quorum: number,
): FailedAttempt {
  const message = 'still has a lock that this process has released, and could not delete yet';
  const hasOrphan = failure.masterVotes.map(({ vote }, index) =>
    orphans[index]?.some(({ token, source }) =>
      vote?.kind === 'taken'
        ? vote.holderId === holderIdOf(token)
        : vote?.kind === 'none' && source.stateOn(index) === 'held',
    ),
  );
  const masterVotes = failure.masterVotes.map((vote, index) =>
    hasOrphan[index] === true && vote.vote?.kind === 'taken' ? abstention(vote, 'given-back', message) : vote,
  );
  const isBusy = hasOrphan.includes(true) ? hasQuorumHolder(masterVotes, quorum) : canFormQuorum(masterVotes, quorum);
  return isBusy ? failure : { kind: 'no-quorum', masterVotes };
}

/** A full semaphore reports no expiry while its free permits are reserved for waiters, although they do expire. */
function neverExpires({ vote }: MasterVote): boolean {
  return vote?.kind === 'taken' && vote.remainingMs === null && vote.semaphore === undefined;
}

function canFormQuorum(masterVotes: readonly MasterVote[], quorum: number): boolean {
  return masterVotes.filter(({ vote }) => vote?.kind !== 'none').length >= quorum;
}

function abstention({ address }: MasterVote, kind: MasterError['kind'], message: string): MasterVote {
  return { address, vote: { kind: 'none', error: new MasterError(address, kind, message) } };
}
