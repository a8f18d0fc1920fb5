/**
 * The plain keys of one lock on several independent Redis Clusters. A host that runs the `redlock` package needs them
 * on a majority of the clusters, so holding them on a majority excludes that host, and tolerates the same failures.
 */
import { majority } from '../config/majority';
import { PlainKeyError, type DeleteResult, type PlainKeyExpiry, type PlainKeys, type WriteResult } from './PlainKeys';

/** The plain keys of a lock, on one cluster or on several. */
export type PlainKeySet = Pick<PlainKeys, 'write' | 'delete' | 'rollBack'>;

export class PlainKeyQuorum implements PlainKeySet {
  constructor(private readonly members: readonly PlainKeys[]) {}

  /** @throws PlainKeyError if the clusters that replied do not decide the outcome */
  async write(expiry: PlainKeyExpiry, holdsQuorum: () => boolean): Promise<WriteResult> {
    const writes = this.members.map((member) => member.write(expiry, holdsQuorum));
    // A cluster whose ACL denies the keys cannot vote for a `redlock` host either.
    const result = await tally(writes, (vote) => vote !== 'contended');
    if (result === 'undecided') throw new PlainKeyError('too few of the clusters replied');
    return result === 'carried' ? 'written' : 'contended';
  }

  async delete(): Promise<DeleteResult> {
    const deletions = this.members.map((member) => member.delete());
    const result = await tally(deletions, (vote) => vote === 'deleted');
    if (result === 'undecided') return 'absent';
    return result === 'carried' ? 'deleted' : 'contended';
  }

  rollBack(): void {
    for (const member of this.members) member.rollBack();
  }
}

/**
 * Resolves as soon as a majority is in favour or contention rules that out, so that one hung cluster delays nothing.
 */
function tally<Vote extends string>(
  votes: readonly Promise<Vote>[],
  isInFavour: (vote: Vote) => boolean,
): Promise<'carried' | 'contended' | 'undecided'> {
  const quorum = majority(votes.length);
  let inFavour = 0;
  let contended = 0;
  return new Promise((resolve) => {
    const count = (vote: Vote): void => {
      if (isInFavour(vote)) inFavour += 1;
      if (vote === 'contended') contended += 1;
      if (inFavour >= quorum) resolve('carried');
      if (contended > votes.length - quorum) resolve('contended');
    };
    void Promise.allSettled(votes.map((vote) => vote.then(count))).then(() => resolve('undecided'));
  });
}
