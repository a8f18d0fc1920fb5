/** Exhaustive tests of `Votes`, which compare each verdict with an independent statement of the rules. */
import { expect } from 'chai';
import { MasterError } from '../../../lib/protocol/errors';
import {
  grantVerdict,
  releaseVerdict,
  Votes,
  type VerdictRule,
  type GrantVerdict,
  type ReleaseVerdict,
  type Vote,
} from '../../../lib/quorum/Votes';
import { votersAt } from './voters';
import { refusalWith } from '../../support/refusals';

const ABSTENTION: Vote = { kind: 'none', error: new MasterError('a:1', 'timeout', 'no answer') };
const ACQUIRE_VOTES: readonly Vote[] = [{ kind: 'granted' }, refusalWith({ retryAfterMs: 5 }), ABSTENTION];
const EXTEND_VOTES: readonly Vote[] = [{ kind: 'granted' }, { kind: 'gone' }, ABSTENTION];
const RELEASE_VOTES: readonly Vote[] = [...EXTEND_VOTES, { kind: 'absent' }];

type Verdict = GrantVerdict | ReleaseVerdict;
type Order = readonly number[];
/** The vote of each master, or null if it has not voted yet. */
type PartialVotes = readonly (Vote | null)[];

export const addresses = (size: number): readonly string[] => Array.from({ length: size }, (_, index) => `m:${index}`);
const quorumsOf = (size: number): readonly number[] =>
  addresses(size).flatMap((_, i) => (2 * (i + 1) > size ? [i + 1] : []));
const everyVote = (size: number, kinds: readonly Vote[]): readonly (readonly Vote[])[] =>
  size === 0 ? [[]] : everyVote(size - 1, kinds).flatMap((votes) => kinds.map((vote) => [...votes, vote]));
const everyOrder = (indexes: Order): readonly Order[] =>
  indexes.length === 0
    ? [[]]
    : indexes.flatMap((first) =>
        everyOrder(indexes.filter((index) => index !== first)).map((rest) => [first, ...rest]),
      );

/** The verdict on a complete set of votes, according to docs/internals/protocol.md. */
type Outcome = (votes: readonly Vote[], quorum: number) => Verdict;

const countOf = (votes: readonly Vote[], ...kinds: readonly Vote['kind'][]): number =>
  votes.filter(({ kind }) => kinds.includes(kind)).length;

const acquireOutcome: Outcome = (votes, quorum) => {
  if (countOf(votes, 'granted') >= quorum) return 'granted';
  if (countOf(votes, 'taken', 'gone') >= votes.length - quorum + 1) return 'taken';
  return countOf(votes, 'granted', 'taken', 'gone') >= quorum ? 'taken' : 'no-quorum';
};

const releaseOutcome: Outcome = (votes, quorum) => {
  if (countOf(votes, 'gone', 'absent') >= votes.length - quorum + 1) return 'lost';
  const isDeleted = countOf(votes, 'granted') > 0;
  return isDeleted && countOf(votes, 'granted', 'gone', 'absent') >= quorum ? 'released' : 'no-quorum';
};

/** The verdicts that are still possible, over all ways in which the outstanding masters could vote. */
function outcomes(votes: PartialVotes, quorum: number, outcome: Outcome, kinds: readonly Vote[]): ReadonlySet<Verdict> {
  const outstanding = votes.indexOf(null);
  if (outstanding < 0) return new Set([outcome(votes as readonly Vote[], quorum)]);
  return new Set(kinds.flatMap((vote) => [...outcomes(votes.with(outstanding, vote), quorum, outcome, kinds)]));
}

/** Returns a function that gives the verdict if only one is possible, and null otherwise. Its results are cached. */
function oracle(quorum: number, outcome: Outcome, kinds: readonly Vote[]): (votes: PartialVotes) => Verdict | null {
  const cache = new Map<string, Verdict | null>();
  return (votes) => {
    const name = votes.map((vote) => vote?.kind ?? 'out').join(' ');
    if (!cache.has(name)) {
      const [first, ...others] = outcomes(votes, quorum, outcome, kinds);
      cache.set(name, first !== undefined && others.length === 0 ? first : null);
    }
    return cache.get(name) ?? null;
  };
}

/** Casts every combination of votes in every order, and checks that the verdict comes as early as possible. */
async function checkAllOrders(
  size: number,
  quorum: number,
  rule: VerdictRule<Verdict>,
  outcome: Outcome,
  kinds: readonly Vote[],
): Promise<void> {
  const settledBy = oracle(quorum, outcome, kinds);
  for (const cast of everyVote(size, kinds)) {
    for (const order of everyOrder([...cast.keys()])) {
      const votes = new Votes(votersAt(addresses(size)), quorum, rule);
      let verdict: Verdict | null = null;
      void votes.verdict().then((settled) => (verdict = settled));
      let seen: PartialVotes = cast.map(() => null);
      for (const index of order) {
        const vote = cast[index] as Vote;
        votes.cast(index, vote);
        seen = seen.with(index, vote);
        await Promise.resolve();
        // Build the message only on failure, because there are thousands of these checks.
        if (verdict !== settledBy(seen)) {
          const sequence = order.map((master) => `${master} ${cast[master]?.kind}`).join(', ');
          expect.fail(`${verdict} and not ${settledBy(seen)} after ${index} of: ${sequence}`);
        }
      }
      expect(verdict).to.equal(outcome(cast, quorum));
    }
  }
}

/** Defines a test for each quorum of an acquire on this many masters. Call it in the body of a suite. */
export function itDecidesEveryAcquire(size: number): void {
  for (const quorum of quorumsOf(size)) {
    it(`decide an acquire on ${size} masters with a quorum of ${quorum} as soon as the outstanding votes cannot change the verdict`, () =>
      checkAllOrders(size, quorum, grantVerdict, acquireOutcome, ACQUIRE_VOTES));
  }
}

/** Like {@link itDecidesEveryAcquire}, for an extension, which is decided by the same rule. */
export function itDecidesEveryExtension(size: number): void {
  for (const quorum of quorumsOf(size)) {
    it(`decide an extension on ${size} masters with a quorum of ${quorum} as soon as the outstanding votes cannot change the verdict`, () =>
      checkAllOrders(size, quorum, grantVerdict, acquireOutcome, EXTEND_VOTES));
  }
}

/** Like {@link itDecidesEveryAcquire}, for a release. */
export function itDecidesEveryRelease(size: number): void {
  for (const quorum of quorumsOf(size)) {
    it(`decide a release on ${size} masters with a quorum of ${quorum} as soon as the outstanding votes cannot change the verdict`, () =>
      checkAllOrders(size, quorum, releaseVerdict, releaseOutcome, RELEASE_VOTES));
  }
}
