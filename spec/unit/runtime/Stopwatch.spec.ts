import { expect } from 'chai';
import { useFakeTimers, type SinonFakeTimers } from 'sinon';
import { Stopwatch, systemClock, type Clock } from '../../../lib/runtime/Stopwatch';

class ManualClock implements Clock {
  monotonic = 1_000;
  wall = 1_700_000_000_000;
  monotonicMs = (): number => this.monotonic;
  wallMs = (): number => this.wall;
}

describe('Stopwatch', () => {
  const after = (monotonicMs: number, wallMs: number): number => {
    const clock = new ManualClock();
    const stopwatch = new Stopwatch(clock);
    clock.monotonic += monotonicMs;
    clock.wall += wallMs;
    return stopwatch.elapsedMs();
  };

  it('starts at zero', () => {
    expect(after(0, 0)).to.equal(0);
  });

  it('counts the time of both clocks', () => {
    expect(after(250, 250)).to.equal(250);
  });

  it('uses the wall clock when the host was suspended', () => {
    expect(after(10, 60_010)).to.equal(60_010);
  });

  it('uses the monotonic clock when the wall clock was set back', () => {
    expect(after(10, -3_600_000)).to.equal(10);
  });

  it('continues from its last reading when the wall clock is set forward and then back', () => {
    const clock = new ManualClock();
    const stopwatch = new Stopwatch(clock);
    clock.wall += 60_000;
    expect(stopwatch.elapsedMs()).to.equal(60_000);
    clock.wall -= 60_000;
    clock.monotonic += 10;
    expect(stopwatch.elapsedMs()).to.equal(60_010);
  });

  it('counts too much, and never too little, when the wall clock was set forward', () => {
    expect(after(10, 3_600_000)).to.equal(3_600_000);
  });

  it('never runs backwards when a test replaces or restores the monotonic clock', () => {
    const clock = new ManualClock();
    const stopwatch = new Stopwatch(clock);
    const elapsed = [0, 5, 3_600_000, 2_000].map((monotonicMs) => {
      clock.monotonic = monotonicMs;
      return stopwatch.elapsedMs();
    });

    expect(elapsed).to.eql([0, 5, 3_600_000, 3_600_000]);
  });

  it('counts from its own start', () => {
    const clock = new ManualClock();
    const first = new Stopwatch(clock);
    clock.monotonic += 30;
    clock.wall += 30;
    const second = new Stopwatch(clock);
    clock.monotonic += 5;
    clock.wall += 5;

    expect([first.elapsedMs(), second.elapsedMs()]).to.eql([35, 5]);
  });

  describe('on the clocks of this process', () => {
    let time: SinonFakeTimers;
    beforeEach(() => {
      time = useFakeTimers({ toFake: ['Date', 'performance'] });
    });
    afterEach(() => time.restore());

    it('follows the wall clock when that is set forward', () => {
      const stopwatch = new Stopwatch(systemClock);
      time.tick(40);
      expect(stopwatch.elapsedMs()).to.equal(40);

      time.setSystemTime(Date.now() + 1_000);
      expect(stopwatch.elapsedMs()).to.equal(1_040);
    });

    it('does not follow the wall clock back', () => {
      const stopwatch = new Stopwatch(systemClock);
      time.tick(40);
      time.setSystemTime(Date.now() - 1_000);

      expect(stopwatch.elapsedMs()).to.equal(40);
    });
  });
});
