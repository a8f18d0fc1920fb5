import { expect } from 'chai';
import sinon from 'sinon';
import { CallBudget } from '../../../../lib/acquire/retries/CallBudget';
import { BUDGET_OPTIONS } from '../../../support/budgets';

describe('The timeout of a call in a process that was busy for 300 ms and idle for 500 ms', () => {
  let clock: sinon.SinonFakeTimers;
  beforeEach(() => void (clock = sinon.useFakeTimers({ toFake: ['performance'] })));
  afterEach(() => clock.restore());

  function pausedMs(extendsInBacklog: boolean, hasMetBacklog: boolean): number {
    const timing = { idleTime: 0 };
    Object.defineProperty(performance, 'nodeTiming', { value: timing });
    clock.tick(5_000);
    const budget = new CallBudget(BUDGET_OPTIONS, { sinceMs: Infinity }, { timeoutMs: 1_000, extendsInBacklog });
    if (hasMetBacklog) budget.onBacklog();
    clock.tick(800);
    timing.idleTime = 500;
    return budget.attemptDeadlineMs() - budget.startedMs - 1_000;
  }

  it('is paused only for the busy time, if the drop-in class has met a backlog', () => {
    expect(pausedMs(true, true)).to.equal(300);
  });

  it('is not paused without a backlog', () => {
    expect(pausedMs(true, false)).to.equal(0);
  });

  it('is not paused if the caller has chosen it', () => {
    expect(pausedMs(false, true)).to.equal(0);
  });
});
