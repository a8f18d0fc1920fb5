import { expect } from 'chai';
import { useFakeTimers, type SinonFakeTimers } from 'sinon';
import { LostTimerDetector } from '../../../lib/runtime/lostTimers';
import { timerGeneration } from '../../../lib/runtime/fakeTimers';
import { settlesWithin } from '../../../lib/runtime/sleep';
import { SharedTimer, Timer } from '../../../lib/runtime/Timer';
import { activeTimers } from '../../support/activeTimers';

const nothing = (): void => {};
const LONG = 60_000;

describe('Timer', () => {
  const clocks: SinonFakeTimers[] = [];
  const replace = (...config: Parameters<typeof useFakeTimers>): SinonFakeTimers => {
    const clock = useFakeTimers(...config);
    clocks.push(clock);
    return clock;
  };
  const restore = (): void => clocks.pop()?.restore();
  afterEach(() => {
    while (clocks.length > 0) restore();
  });

  it('can be cleared after a test has replaced the timers', () => {
    const before = activeTimers();
    const timer = new Timer(nothing, LONG);
    expect(activeTimers()).to.equal(before + 1);
    replace();
    timer.clear();

    expect(activeTimers()).to.equal(before);
  });

  it('is stale if it was started under fake timers that have since been removed', () => {
    const native = new Timer(nothing, LONG);
    replace();
    const replaced = new Timer(nothing, LONG);
    expect([native.isLost, replaced.isLost]).to.eql([false, false]);
    restore();
    expect([native.isLost, replaced.isLost]).to.eql([false, true]);
    replace();
    expect([native.isLost, replaced.isLost]).to.eql([false, true]);
    native.clear();
  });

  it('makes timerGeneration notice fake timers that were installed and removed again', () => {
    const before = timerGeneration();
    expect(timerGeneration()).to.equal(before);
    replace();
    new Timer(nothing, LONG).clear();
    restore();
    expect(timerGeneration()).to.equal(before + 2);
  });

  it('makes a LostTimerDetector restart its work once after the timer may have been lost', () => {
    let restarts = 0;
    const detector = new LostTimerDetector(() => (restarts += 1));
    detector.check();
    expect(restarts).to.equal(0);
    replace();
    new Timer(nothing, LONG);
    restore();
    detector.check();
    detector.check();

    expect(restarts).to.equal(1);
  });

  it('lets pending I/O be processed before settlesWithin times out, because the reply may have arrived during a stall', async () => {
    const clock = replace({ toFake: ['setTimeout', 'clearTimeout'] });
    const { promise: reply, resolve: answer } = Promise.withResolvers<void>();
    const answered = settlesWithin(reply, 50);
    const unanswered = settlesWithin(new Promise(nothing), 50);
    clock.tick(50);
    answer();

    expect([await answered, await unanswered, clock.countTimers()]).to.eql([true, false, 0]);
  });

  describe('SharedTimer', () => {
    let firedMs: number[];
    let shared: SharedTimer;
    beforeEach(() => {
      firedMs = [];
      shared = new SharedTimer((nowMs) => firedMs.push(nowMs));
    });
    afterEach(() => shared.stop());

    it('fires once, at the earliest deadline', () => {
      const clock = replace();
      for (const dueMs of [70, 50, 60]) shared.start(dueMs);
      expect(clock.countTimers()).to.equal(1);
      clock.tick(100);

      expect(firedMs).to.eql([50]);
    });

    it('has no timer after it was stopped, or for an infinite deadline', () => {
      const clock = replace();
      shared.start(50);
      shared.stop();
      shared.start(Infinity);

      expect(clock.countTimers()).to.equal(0);
    });

    it('runs again after a test has deleted all timers', () => {
      const clock = replace();
      shared.start(50);
      clock.reset();
      shared.start(60);
      clock.tick(60);

      expect(firedMs).to.have.length(1);
    });

    it('treats all deadlines as due when a new clock starts at an earlier time', () => {
      const firstClock = replace();
      firstClock.tick(LONG);
      shared.start(LONG + 50);
      restore();
      const clock = replace();
      shared.start(70);
      clock.tick(1);

      expect(firedMs).to.eql([Infinity]);
    });

    it('trusts fake timers that advance while the clock does not', () => {
      const clock = replace({ toFake: ['setTimeout', 'clearTimeout'] });
      const dueMs = performance.now() + LONG;
      shared.start(dueMs);
      clock.tick(LONG + 1);

      expect(firedMs).to.eql([dueMs]);
    });
  });
});
