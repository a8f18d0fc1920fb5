/**
 * The exhaustive tests of `Votes` for the largest numbers of masters. Each tries thousands of sequences of votes, which
 * together takes several seconds. `Votes.spec.ts` runs the same tests for fewer masters.
 */
import { itDecidesEveryAcquire, itDecidesEveryRelease } from './everyOrder';

describe('Votes', () => {
  itDecidesEveryAcquire(5);
  itDecidesEveryRelease(4);
});
