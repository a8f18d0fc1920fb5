import { expect } from 'chai';
import { CapacityQueue } from '../../../../lib/quorum/limits/CapacityQueue';
import { TIMERS, useFakeTimerScope } from '../../../support/fakeTimers';

describe('A wait for capacity in which some time does not count', () => {
  const withFakeTimers = useFakeTimerScope();

  it('ends as much later as has been excluded since it began', () =>
    withFakeTimers({ toFake: [...TIMERS, 'performance'] }, async (clock) => {
      const excludedMs = (): number => 5_000 + Math.min(performance.now(), 2_500);
      const ended = new CapacityQueue().wait(1_000, null, excludedMs).then((isTurn) => [isTurn, performance.now()]);
      await clock.tickAsync(10_000);
      const [isTurn, endedMs] = await ended;

      expect(isTurn).to.equal(false);
      expect(endedMs).to.be.within(3_500, 3_510);
    }));

  it('keeps its position in the queue', () =>
    withFakeTimers({ toFake: [...TIMERS, 'performance'] }, async (clock) => {
      const queue = new CapacityQueue();
      const waits = [queue.wait(1_000, null, () => performance.now()), queue.wait()];
      await clock.tickAsync(10_000);
      queue.next();
      queue.close();

      expect(await Promise.all(waits)).to.eql([true, false]);
    }));
});
