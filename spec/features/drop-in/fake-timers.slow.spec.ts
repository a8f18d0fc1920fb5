import { createRequire } from 'node:module';
import { expect } from 'chai';
import type { Redis } from 'ioredis';
import { resetMemoryLocks } from '../../../lib';
import Redlock from '../../../lib/redlock';
import { type Replaced, useFakeTimerScope } from '../../support/fakeTimers';
import { LONG } from '../../support/until';

const RedisMock = createRequire(__filename)('ioredis-mock') as new () => Redis;
const ONLY_TIMERS: Replaced = { toFake: ['setTimeout', 'clearTimeout'] };

describe('Twenty drop-in calls for a held key, in a test that fakes the timers but no clock', () => {
  const withFakeTimers = useFakeTimerScope();
  let redlock: Redlock;
  let failures: number;

  beforeEach(() => {
    redlock = new Redlock([new RedisMock()]);
    failures = 0;
  });
  afterEach(async () => {
    await redlock.quit();
    resetMemoryLocks();
  });

  function startCalls(): void {
    for (let call = 0; call < 20; call += 1) redlock.acquire(['key'], LONG).catch(() => (failures += 1));
  }

  it('give up when the test has advanced the timers past their retries', () =>
    withFakeTimers(ONLY_TIMERS, async (clock) => {
      await redlock.acquire(['key'], LONG);
      startCalls();
      await clock.tickAsync(1_000);
      expect(failures).to.equal(0);
      await clock.tickAsync(9_000);

      expect(failures).to.equal(20);
    }));

  it('do not hold up the call of the next test if they are abandoned', async () => {
    await withFakeTimers(ONLY_TIMERS, async (clock) => {
      await redlock.acquire(['key'], LONG);
      startCalls();
      await clock.tickAsync(100);
    });

    await withFakeTimers(ONLY_TIMERS, async (clock) => {
      redlock.acquire(['key'], LONG).catch(() => (failures += 1));
      await clock.tickAsync(10_000);
    });

    expect(failures).to.equal(1);
  });
});
