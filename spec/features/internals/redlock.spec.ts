import { expect } from 'chai';
import { RedlockEngine } from '../../../lib/quorum/RedlockEngine';

describe('The redlock package', () => {
  for (const [votes, vote] of [
    [[true, false, true], 'for'],
    [[true, false, false], 'against'],
  ] as const) {
    it(`decides ${vote} in _attemptOperation, from the votes of _attemptOperationOnClient`, async () => {
      const decision = await new RedlockEngine(3, 2).run((index) => ({
        reply: Promise.resolve(votes[index]),
        onReply: (reply) => reply === true,
        onFailure: () => false,
      }));

      expect(decision.vote).to.equal(vote);
    });
  }
});
