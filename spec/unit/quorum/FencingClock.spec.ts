import { expect } from 'chai';
import { FencingClock } from '../../../lib/quorum/FencingClock';

const SECOND = 1_000_000;

describe('The clock from which fencing tokens are proposed', () => {
  let nowMicros: number;
  /** The highest token on the masters. */
  let highest: number;
  let refusals: number;

  beforeEach(() => {
    nowMicros = 1_000_000 * SECOND;
    highest = 0;
    refusals = 0;
  });

  const processWith = (skewMicros = 0): FencingClock => new FencingClock(() => nowMicros + skewMicros);

  /** Lets the processes take turns, one in each interval, as `FencingTokens` would. */
  function issueFor(durationMicros: number, intervalMicros: number, clocks: readonly FencingClock[]): void {
    for (let turn = 0; turn < durationMicros / intervalMicros; turn += 1) {
      // Real intervals vary, so a proposal does not keep landing exactly on the previous token.
      nowMicros += intervalMicros + ((turn * 37) % 997);
      const clock = clocks[turn % clocks.length] ?? expect.fail();
      const proposal = clock.propose();
      if (proposal <= highest) refusals += 1;
      clock.observe(Math.max(proposal, highest));
      highest = Math.max(proposal, highest + 1);
    }
  }

  for (const intervalMs of [1, 100, 31_000]) {
    it(`lets the real clock catch up with tokens that a quarantine has put ahead, at one token in ${intervalMs} ms`, () => {
      highest = nowMicros + 60 * SECOND;
      issueFor(93 * SECOND, intervalMs * 1000, [processWith(), processWith()]);

      expect(highest - nowMicros).to.be.at.most(0.05 * SECOND);
    });
  }

  it('needs a second round for under 5% of the tokens while the real clock catches up', () => {
    highest = nowMicros + 60 * SECOND;
    issueFor(30 * SECOND, 10_000, [processWith(), processWith(), processWith()]);

    expect(refusals).to.be.below(0.05 * 3000);
  });

  it('needs a second round for under 5% of the tokens in a process whose clock is a little slow', () => {
    issueFor(30 * SECOND, 1000, [processWith(), processWith(-40_000)]);

    expect(refusals).to.be.below(0.05 * 30_000);
  });

  it('proposes a higher token each time, even if the clock stands still', () => {
    const clock = processWith();

    expect([clock.propose(), clock.propose()]).to.eql([nowMicros, nowMicros + 1]);
  });
});
