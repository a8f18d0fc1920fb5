import { expect } from 'chai';
import { useFakeTimers, type SinonFakeTimers } from 'sinon';
import { oncePer, RedisLock, resetMemoryLocks } from '../../../lib';
import { TIMERS } from '../../support/fakeTimers';
import { sleep } from '../../support/sleep';

const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;

describe('A healthy schedule', function () {
  this.timeout(300_000);
  let clock: SinonFakeTimers;
  const warnings: string[] = [];
  const hosts: RedisLock[] = [];

  function createHost(): RedisLock {
    const warn = (text: string): unknown => text.includes('memory://') || warnings.push(text);
    const host = new RedisLock('memory://healthy-schedule', { logger: { warn } });
    hosts.push(host);
    return host;
  }

  beforeEach(() => {
    clock = useFakeTimers({ now: Date.now(), toFake: [...TIMERS, 'Date', 'performance'] });
  });
  afterEach(async () => {
    clock.restore();
    await Promise.all(hosts.map((host) => host.close()));
    resetMemoryLocks();
  });

  it('gives no warning in six hours with late timers, long runs, a restart and a rolling update', async () => {
    const schedules = [
      { key: 'poller', everyMs: MINUTE_MS, periodMs: MINUTE_MS, runMs: 9 * MINUTE_MS, retry: false },
      { key: 'queue', everyMs: 30 * MINUTE_MS, periodMs: MINUTE_MS, runMs: 150_000, retry: true },
      { key: 'sync', everyMs: 5 * MINUTE_MS, periodMs: 5 * MINUTE_MS, runMs: 1_000, retry: true },
      { key: 'import', everyMs: HOUR_MS, periodMs: HOUR_MS / 2, runMs: 50 * MINUTE_MS, retry: false },
      { key: 'report', everyMs: 2 * HOUR_MS, periodMs: HOUR_MS, runMs: 20 * MINUTE_MS, retry: false },
    ];
    const runs: string[] = [];
    let tickCount = 0;
    /** Starts a process, and returns the function that stops it. */
    const startPod = (): (() => Promise<void>) => {
      const host = createHost();
      const timers = schedules.map(({ key, everyMs, periodMs, runMs, retry }) => {
        const work = (): Promise<void> => (runs.push(key), sleep(runMs));
        const call = (): void => void oncePer(host.mutex(key), periodMs, work, { retry }).catch(() => {});
        // Each tick is up to 20 s late.
        return setInterval(() => setTimeout(call, ((tickCount += 1) * 7_919) % 20_000), everyMs);
      });
      return () => (timers.forEach(clearInterval), host.close({ drain: 5_000 }));
    };
    const stops = [startPod(), startPod(), startPod()];
    const replacePod = async (index: number): Promise<void> => {
      void stops[index]?.();
      stops[index] = startPod();
      await clock.tickAsync(MINUTE_MS);
    };
    await clock.tickAsync(1.2 * HOUR_MS);
    await replacePod(0);
    await clock.tickAsync(2 * HOUR_MS);
    for (const index of stops.keys()) await replacePod(index);
    await clock.tickAsync(2.8 * HOUR_MS);

    for (const { key } of schedules) expect(runs.filter((ran) => ran === key).length, key).to.be.at.least(2);
    // `close` reports the jobs that outlast its drain.
    expect(warnings.filter((text) => !text.includes('close'))).to.eql([]);
  });
});
