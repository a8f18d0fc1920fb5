import { expect } from 'chai';
import { useFakeTimers, type SinonFakeTimers } from 'sinon';
import { RoundTrips } from '../../../../lib/master/connection/RoundTrips';

describe('A link', () => {
  let time: SinonFakeTimers;
  beforeEach(() => (time = useFakeTimers({ toFake: ['performance'] })));
  afterEach(() => time.restore());

  /** Sends commands one after another, each of which takes the given time. */
  function after(...roundTripsMs: readonly number[]): RoundTrips {
    const roundTrips = new RoundTrips();
    for (const ms of roundTripsMs) {
      time.tick(ms);
      roundTrips.record(ms);
    }
    return roundTrips;
  }

  it('counts as lossy for a while after two replies that took a retransmission longer than usual', () => {
    const roundTrips = after(1, 210, 1, 210);
    expect(roundTrips.isLossy).to.equal(true);

    time.tick(30_000);
    expect(roundTrips.isLossy).to.equal(false);
  });

  it('takes a round trip for work only if it is more than twice the shortest, so that no batch waits for distance', () => {
    expect([after(1, 3), after(20, 40), after(1, 3, 1)].map(({ isMostlyWork }) => isMostlyWork)).to.eql([
      true,
      false,
      false,
    ]);
  });

  it('does not count as lossy because it is long', () => {
    expect(after(300, 310, 400).isLossy).to.equal(false);
  });

  it('does not count as lossy after one stall that delayed several replies', () => {
    const roundTrips = after(1, 400);
    roundTrips.record(300);

    expect(roundTrips.isLossy).to.equal(false);
  });
});
