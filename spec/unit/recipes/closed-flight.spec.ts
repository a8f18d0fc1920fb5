import { expect } from 'chai';
import { useFakeTimers } from 'sinon';
import { RedisLock, resetMemoryLocks, singleFlight } from '../../../lib';
import { TIMERS } from '../../support/fakeTimers';

describe('A flight that is still computing', () => {
  it('leaves no timer behind close', async () => {
    const clock = useFakeTimers({ now: Date.now(), toFake: [...TIMERS, 'Date', 'performance'] });
    try {
      const lock = new RedisLock('memory://closed-flight', { logger: { warn() {} } });
      void singleFlight(lock)('key', { get: () => null, compute: () => new Promise(() => {}) });
      await clock.tickAsync(100);
      expect(lock.getStatus().held).to.equal(1);
      await lock.close();

      expect(clock.countTimers()).to.equal(0);
    } finally {
      clock.restore();
      resetMemoryLocks();
    }
  });
});
