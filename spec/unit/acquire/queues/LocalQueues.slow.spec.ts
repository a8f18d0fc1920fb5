import { expect } from 'chai';
import { createSandbox } from 'sinon';
import { LocalWaiter } from '../../../../lib/acquire/queues/LocalQueue';
import type { LocalQueues } from '../../../../lib/acquire/queues/LocalQueues';
import { joinQueue, newLocalQueues } from '../../../support/builders';

describe('A local queue of 100,000 waiters', () => {
  const QUEUE_LENGTH = 100_000;
  const LEASE = { remaining: () => 60_000, heldMs: () => 0, watchExpiry: () => {}, verify: () => Promise.resolve() };
  const sandbox = createSandbox();
  let queues: LocalQueues;
  let waiters: LocalWaiter[];
  let visits: number;

  beforeEach(() => {
    queues = newLocalQueues();
    waiters = Array.from({ length: QUEUE_LENGTH }, () => joinQueue(queues, ['key']));
    visits = 0;
    for (const waiter of waiters) countVisits(waiter);
  });
  afterEach(() => {
    sandbox.restore();
    // Stops the timer that verifies the last holder.
    void queues.close();
    waiters = [];
  });

  /** Counts the reads of `next`. Any walk through the list needs them, so they measure the cost without timing it. */
  function countVisits(waiter: LocalWaiter): void {
    let { next } = waiter;
    Object.defineProperty(waiter, 'next', {
      get: () => {
        visits += 1;
        return next;
      },
      set: (successor: LocalWaiter | null) => (next = successor),
    });
  }

  it('wakes only the next waiter at each release', () => {
    const wake = sandbox.spy(LocalWaiter.prototype, 'wake');
    for (const waiter of waiters.slice(0, 1000)) {
      waiter.onAcquired(LEASE);
      waiter.leave();
    }

    expect(wake.callCount).to.equal(1000);
    expect(wake.args.every(([reason]) => reason === 'ready')).to.equal(true);
    expect(wake.thisValues.every((woken, index) => woken === waiters[index + 1])).to.equal(true);
    expect(visits).to.be.at.most(5 * 1000);
    expect(waiters[1000]?.isContending).to.equal(true);
  });

  it('can be joined, and left from any position, without walking the list', () => {
    const wake = sandbox.spy(LocalWaiter.prototype, 'wake');
    for (let index = 1; index < QUEUE_LENGTH; index += 100) waiters[index]?.leave();
    const last = joinQueue(queues, ['key']);
    last.leave();

    expect(wake.callCount).to.equal(0);
    expect(visits).to.be.at.most(3 * (QUEUE_LENGTH / 100 + 1));
    expect(queues.waiterCount).to.equal(QUEUE_LENGTH - QUEUE_LENGTH / 100);
    expect(queues.isBusy(['key'])).to.equal(true);
  });
});
