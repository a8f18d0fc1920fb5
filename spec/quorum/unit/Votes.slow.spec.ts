/** The sizes for which there are tens of thousands of sequences of votes. `Votes.spec.ts` has the smaller ones. */
import { itDecidesEveryAcquire, itDecidesEveryRelease } from './everyOrder';

describe('Votes', () => {
  itDecidesEveryAcquire(5);
  itDecidesEveryRelease(4);
});
