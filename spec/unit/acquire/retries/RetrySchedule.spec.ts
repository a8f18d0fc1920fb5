import { expect } from 'chai';
import { createSandbox, useFakeTimers, type SinonFakeTimers } from 'sinon';
import { type RetryHints, RetrySchedule } from '../../../../lib/acquire/retries/RetrySchedule';
import { budgetOf } from '../../../support/budgets';

const DELAY_MS = 100;
/** More attempts than any limited schedule has. */
const MAX_ATTEMPTS = 1000;

function hintsWith(hints: Partial<RetryHints> = {}): RetryHints {
  return { position: null, hasProgress: false, attemptMs: 0, isOutage: false, ...hints };
}

describe('RetrySchedule and CallBudget', () => {
  const sandbox = createSandbox();
  let clock: SinonFakeTimers;

  beforeEach(() => {
    clock = useFakeTimers({ toFake: ['performance'] });
  });
  afterEach(() => {
    clock.restore();
    sandbox.restore();
  });

  /** @param retries undefined if `options.retries` is not configured */
  function scheduleOf(timeoutMs: number | null, retries?: number, jitterMs = 0): RetrySchedule {
    const budget = { retries: retries ?? 3, limitsTimeout: retries !== undefined };
    const delays = { retryTimeoutMs: DELAY_MS, retryJitterMs: jitterMs };
    return new RetrySchedule(budgetOf(timeoutMs, { ...budget, ...delays }));
  }

  /** Runs a schedule to its end with attempts that take no time, and returns when each was made, in ms. */
  function attemptTimesMs(schedule: RetrySchedule): readonly number[] {
    const timesMs = [performance.now() - schedule.budget.startedMs];
    while (timesMs.length < MAX_ATTEMPTS && schedule.scheduleNext(hintsWith())) {
      clock.tick(schedule.nextAttemptMs - performance.now());
      timesMs.push(performance.now() - schedule.budget.startedMs);
    }
    return timesMs;
  }

  it('sets no deadline for an attempt if the timeout is missing or 0', () => {
    expect([scheduleOf(null).budget.attemptDeadlineMs(), scheduleOf(0).budget.attemptDeadlineMs()]).to.eql([
      Infinity,
      Infinity,
    ]);
  });

  it('ends an attempt when the timeout does', () => {
    expect(scheduleOf(500).budget.attemptDeadlineMs()).to.equal(performance.now() + 500);
  });

  it('does not move the deadline for a retry that is made before a scheduled one is due', () => {
    const schedule = scheduleOf(1000);
    schedule.scheduleNext(hintsWith());
    schedule.budget.consumeImmediateRetry();
    clock.tick(999);
    expect(schedule.budget.isPastDeadline).to.equal(false);
  });

  describe('without a timeout', () => {
    for (const hasProgress of [false, true]) {
      it(`${hasProgress ? 'forgets' : 'makes up for'} the delay of an immediate retry (progress: ${hasProgress})`, () => {
        const schedule = scheduleOf(null, 2);
        schedule.budget.consumeImmediateRetry();
        if (hasProgress) schedule.scheduleNext(hintsWith({ hasProgress }));
        clock.tick(5 * DELAY_MS);
        schedule.scheduleNext(hintsWith());
        expect(schedule.nextAttemptMs - performance.now()).to.equal(hasProgress ? DELAY_MS : 2 * DELAY_MS);
      });
    }

    it('keeps its last retry at the end of the window when a notification may have been lost', () => {
      sandbox.stub(Math, 'random').returns(0);
      const schedule = scheduleOf(null, 1, DELAY_MS / 2);
      schedule.scheduleNext(hintsWith());
      schedule.resetBackoff();
      expect(schedule.nextAttemptMs - schedule.budget.startedMs).to.equal(DELAY_MS);
    });

    for (const [retries, expected] of [
      [undefined, [0, 100, 200, 300]],
      [0, [0]],
      [1, [0, 100]],
      [5, [0, 100, 200, 300, 400, 500]],
    ] as const) {
      it(`makes ${expected.length} attempts when retries is ${retries ?? 'not set'}`, () => {
        expect(attemptTimesMs(scheduleOf(null, retries))).to.eql(expected);
      });
    }

    it('is unlimited when retries is -1', () => {
      expect(attemptTimesMs(scheduleOf(null, -1))).to.have.length(MAX_ATTEMPTS);
    });

    for (const [retries, windowMs] of [
      [undefined, 300],
      [0, 0],
      [5, 500],
      [-1, Infinity],
    ] as const) {
      it(`waits in the local queue for ${windowMs} ms when retries is ${retries ?? 'not set'}`, () => {
        clock.tick(1000);
        expect(scheduleOf(null, retries).budget.localQueueDeadlineMs(0)).to.equal(1000 + windowMs);
        expect(scheduleOf(null, retries).budget.localQueueDeadlineMs(1700)).to.equal(1700 + windowMs);
      });
    }
  });

  describe('with a timeout', () => {
    for (const [title, timeoutMs, retries, expected] of [
      ['continues until the timeout when retries is not set', 450, undefined, [0, 100, 200, 300, 400, 450]],
      ['continues until the timeout when retries is -1', 450, -1, [0, 100, 200, 300, 400, 450]],
      ['is limited by retries when that is set', 450, 2, [0, 100, 200]],
      ['ends at the timeout even if more retries are left', 150, 7, [0, 100, 150]],
      ['makes one attempt when retries is 0', 450, 0, [0]],
      ['makes one attempt at the deadline, not two', 200, undefined, [0, 100, 200]],
      ['makes its last attempt at a deadline that comes before the first retry', 30, undefined, [0, 30]],
      ['makes one attempt when the timeout is 0', 0, undefined, [0]],
      ['makes one attempt when the timeout is 0 and retries is -1', 0, -1, [0]],
    ] as const) {
      it(title, () => expect(attemptTimesMs(scheduleOf(timeoutMs, retries))).to.eql(expected));
    }

    for (const retries of [undefined, 0, 2, -1] as const) {
      it(`waits in the local queue until the timeout when retries is ${retries ?? 'not set'}`, () => {
        clock.tick(1000);
        expect(scheduleOf(450, retries).budget.localQueueDeadlineMs(1200)).to.equal(1450);
      });
    }

    it('ends when an attempt has taken longer than the timeout', () => {
      const schedule = scheduleOf(450);
      clock.tick(450);
      expect(schedule.scheduleNext(hintsWith())).to.equal(false);
    });

    it('measures the timeout from the start of the call, and each delay from the end of an attempt', () => {
      clock.tick(1000);
      const schedule = scheduleOf(450);
      clock.tick(70);
      expect([schedule.scheduleNext(hintsWith()), schedule.nextAttemptMs]).to.eql([true, 1170]);
      clock.tick(340);
      expect([schedule.scheduleNext(hintsWith()), schedule.nextAttemptMs]).to.eql([true, 1450]);
      clock.tick(40);
      expect(schedule.scheduleNext(hintsWith())).to.equal(false);
    });
  });

  describe('between two attempts', () => {
    for (const [random, jitterMs, delayMs] of [
      [0, 40, 60],
      [0.5, 40, 100],
      [0.75, 40, 120],
      [0, 250, 0],
      [0.75, 250, 225],
    ] as const) {
      it(`waits ${delayMs} ms if the random number is ${random} and the jitter is ${jitterMs} ms`, () => {
        sandbox.stub(Math, 'random').returns(random);
        const schedule = scheduleOf(null, 2, jitterMs);
        expect([schedule.scheduleNext(hintsWith()), schedule.nextAttemptMs]).to.eql([true, delayMs]);
      });
    }
  });

  describe('with a limited number of retries', () => {
    it('lasts for the whole retry window even if jitter shortens the delays', () => {
      sandbox.stub(Math, 'random').returns(0);
      expect(attemptTimesMs(scheduleOf(null, undefined, 50))).to.eql([0, 50, 100, 300]);
    });

    it('restarts the count when the lock changes hands, if the call has no timeout', () => {
      const schedule = scheduleOf(null);
      const next = (hasProgress = false): boolean => {
        const isScheduled = schedule.scheduleNext(hintsWith({ hasProgress }));
        clock.tick(100);
        return isScheduled;
      };
      expect([next(), next(), next(), next()]).to.eql([true, true, true, false]);
      expect([next(true), next(), next(), next()]).to.eql([true, true, true, false]);
    });

    it('does not restart the count if the call also has a timeout', () => {
      const schedule = scheduleOf(10_000, 1);
      expect([schedule.scheduleNext(hintsWith()), schedule.scheduleNext(hintsWith({ hasProgress: true }))]).to.eql([
        true,
        false,
      ]);
    });
  });

  describe('in a wait queue that is moving', () => {
    const MOVING = { position: 0, hasProgress: true, attemptMs: 150 };

    for (const [title, timeoutMs, retries, hints, dueMs] of [
      ['skips the retry that would be in flight when a distant waiter is notified', 60_000, undefined, {}, 350],
      ['skips it too if the wait is unlimited', null, -1, {}, 350],
      ['skips more retries further back in the queue', 60_000, 50, { position: 20, attemptMs: 10 }, 540],
      ['skips retries for at most a second', 60_000, 50, { position: 500, attemptMs: 10 }, 980],
      ['does not skip the attempt at the deadline', 200, undefined, {}, 200],
      ['skips nothing if the turn is near', 60_000, 50, { position: 20, attemptMs: 1 }, 100],
      ['skips nothing once the queue has stopped', 60_000, 50, { hasProgress: false }, 100],
      ['skips nothing if the call will not be notified', 60_000, 50, { position: null }, 100],
      ['skips nothing with the default wait', null, undefined, {}, 100],
    ] as const) {
      it(title, () => {
        const schedule = scheduleOf(timeoutMs, retries);
        // It takes two attempts to see that the queue is moving.
        schedule.scheduleNext(hintsWith({ ...MOVING, ...hints, hasProgress: false }));
        schedule.scheduleNext(hintsWith({ ...MOVING, ...hints }));
        expect(schedule.nextAttemptMs).to.equal(dueMs);
      });
    }

    it('announces a longer delay to the masters before it skips retries', () => {
      const schedule = scheduleOf(60_000, 50);
      const announceAndSchedule = (): readonly number[] => {
        const { maxDelayMs } = schedule;
        schedule.scheduleNext(hintsWith({ ...MOVING, position: 5 }));
        return [maxDelayMs, schedule.nextAttemptMs];
      };
      expect(announceAndSchedule()).to.eql([200, 100]);
      expect(announceAndSchedule()).to.eql([1000, 850]);
    });

    for (const retries of [1, 2, 3, 4, 10, 50]) {
      it(`uses up ${retries} retries in the same time as a call that skips none`, () => {
        const schedule = scheduleOf(60_000, retries);
        clock.tick(MOVING.attemptMs);
        while (schedule.scheduleNext(hintsWith({ ...MOVING, position: 5 }))) {
          expect(schedule.nextAttemptMs - performance.now()).to.be.at.least(DELAY_MS);
          clock.tick(schedule.nextAttemptMs - performance.now());
          expect(schedule.budget.consumeRetry(schedule.nextAttemptMs)).to.equal(true);
          clock.tick(MOVING.attemptMs);
        }
        expect(performance.now()).to.equal(retries * DELAY_MS + (retries + 1) * MOVING.attemptMs);
        expect(schedule.budget.canRetry).to.equal(false);
      });
    }

    it('lasts for the whole retry window even if jitter shortens the delays', () => {
      sandbox.stub(Math, 'random').returns(0);
      const schedule = scheduleOf(60_000, 5, 50);
      while (schedule.scheduleNext(hintsWith({ ...MOVING, position: 500, attemptMs: 1 }))) {
        expect(schedule.nextAttemptMs).to.be.above(performance.now());
        clock.tick(schedule.nextAttemptMs - performance.now());
      }
      expect(performance.now()).to.equal(5 * DELAY_MS);
    });
  });

  describe('with release notifications', () => {
    /** Returns the delay after each attempt, in ms, given the call's position in the wait queue at that attempt. */
    function delaysMs(
      schedule: RetrySchedule,
      positions: readonly (number | null)[],
      hasProgress = false,
    ): readonly number[] {
      return positions.map((position) => {
        const startedMs = performance.now();
        expect(schedule.scheduleNext(hintsWith({ position, hasProgress }))).to.equal(true);
        clock.tick(schedule.nextAttemptMs - startedMs);
        return performance.now() - startedMs;
      });
    }

    beforeEach(() => {
      sandbox.stub(Math, 'random').returns(0);
    });

    it('doubles the delay, up to five seconds, while the lock has the same holder', () => {
      const delays = delaysMs(scheduleOf(60_000), Array<number>(8).fill(0));
      expect(delays).to.eql([200, 400, 800, 1600, 3200, 5000, 5000, 5000]);
    });

    it('limits the delay by the position in the wait queue while the lock is changing hands', () => {
      expect(delaysMs(scheduleOf(60_000), [0, 1, 2, 3, 70, 70], true)).to.eql([100, 100, 200, 300, 600, 1200]);
    });

    it('shortens a long delay by a random amount of up to a quarter', () => {
      sandbox.restore();
      sandbox.stub(Math, 'random').returns(1);
      expect(delaysMs(scheduleOf(60_000), [0, 0, 0, 0])).to.eql([150, 300, 600, 1200]);
    });

    it('never exceeds the maximum delay that it announced before the attempt', () => {
      sandbox.restore();
      const schedule = scheduleOf(60_000, undefined, 50);
      for (const [position, hasProgress] of [
        [0],
        [0],
        [70],
        [1, true],
        [70, true],
        [2, true],
        [null],
        [70, true],
      ] as const) {
        const { maxDelayMs } = schedule;
        expect(delaysMs(schedule, [position], hasProgress)[0]).to.be.at.most(maxDelayMs);
      }
    });

    it('does not back off if the number of retries is limited', () => {
      expect(delaysMs(scheduleOf(60_000, 5), [0, 0, 0])).to.eql([100, 100, 100]);
    });

    it('still makes its last attempt at the deadline after an extra attempt before it', () => {
      const schedule = scheduleOf(10_000);
      clock.tick(9850);
      expect([schedule.scheduleNext(hintsWith({ position: 0 })), schedule.nextAttemptMs]).to.eql([true, 10_000]);
      schedule.resetBackoff();
      clock.tick(100);
      expect([schedule.scheduleNext(hintsWith({ position: 0 })), schedule.nextAttemptMs]).to.eql([true, 10_000]);
      clock.tick(50);
      expect(schedule.scheduleNext(hintsWith({ position: 0 }))).to.equal(false);
    });

    it('returns to the base delay when a notification may have been lost', () => {
      const schedule = scheduleOf(60_000);
      delaysMs(schedule, [0, 0, 0, 0]);
      expect([schedule.scheduleNext(hintsWith({ position: 0 })), schedule.nextAttemptMs - performance.now()]).to.eql([
        true,
        3200,
      ]);
      schedule.resetBackoff();
      expect(schedule.nextAttemptMs - performance.now()).to.equal(100);
      clock.tick(100);
      expect(delaysMs(schedule, [0, 0])).to.eql([200, 400]);
    });
  });
});
