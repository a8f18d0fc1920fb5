import { expect } from 'chai';
import { useFakeTimers, type SinonFakeTimers } from 'sinon';
import { oncePer, RedisLock, resetMemoryLocks, type Locker } from '../../../lib';
import { MAX_TIMER_MS } from '../../../lib/runtime/Timer';
import { activeTimers } from '../../support/activeTimers';
import { TIMERS } from '../../support/fakeTimers';
import { GUARD_MS, useVirtualMasters } from '../../support/virtualMasters';

const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;
const DAY_MS = 24 * HOUR_MS;

const hang = (): Promise<never> => new Promise(() => {});

describe('The warning about a job that hangs', () => {
  let clock: SinonFakeTimers;
  let warnings: string[];
  let lock: RedisLock;

  const reports = (): string[] => warnings.filter((text) => text.includes('has been running'));
  const startHung = (locker: Locker, periodMs = MINUTE_MS, retry = false): void =>
    void oncePer(locker, periodMs, hang, { retry });

  beforeEach(() => {
    clock = useFakeTimers({ now: Date.now(), toFake: [...TIMERS, 'Date', 'performance'] });
    warnings = [];
    const warn = (text: string): unknown => text.includes('memory://') || warnings.push(text);
    lock = new RedisLock('memory://job-warnings', { logger: { warn }, restart_guard: DAY_MS });
  });
  afterEach(async () => {
    clock.restore();
    await lock.close();
    resetMemoryLocks();
  });

  for (const [periodMs, dueMs] of [
    [10_000, 10 * MINUTE_MS],
    [HOUR_MS / 2, HOUR_MS],
  ] as const) {
    it(`comes with the first renewal after ${dueMs} ms for a period of ${periodMs} ms, and names the job and maxHold`, async () => {
      startHung(lock.mutex('sync', { ttl: 7 * MINUTE_MS }), periodMs);
      await clock.tickAsync(dueMs - 1_000);
      expect(warnings).to.eql([]);
      await clock.tickAsync(1_000 + (7 * MINUTE_MS) / 3);
      expect(warnings).to.have.lengthOf(1);
      expect(warnings[0]).to.include('"sync"').and.include('maxHold');
      await clock.tickAsync(1.5 * HOUR_MS);

      expect(warnings).to.have.lengthOf(1);
    });
  }

  it('does not come early if two periods are too long for a timer', async () => {
    startHung(lock.mutex('monthly'), MAX_TIMER_MS);
    await clock.tickAsync(HOUR_MS);

    expect(reports()).to.eql([]);
  });

  it('is not repeated for every key, but comes again for a job that hangs much later', async () => {
    for (let id = 0; id < 50; id += 1) {
      startHung(lock.mutex(`messages/${id}`, { ttl: HOUR_MS }), MINUTE_MS + id);
      await clock.tickAsync(MINUTE_MS);
    }
    await clock.tickAsync(HOUR_MS);
    expect(warnings).to.have.lengthOf(1);
    startHung(lock.mutex('sync'));
    await clock.tickAsync(11 * MINUTE_MS);

    expect(warnings).to.have.lengthOf(2);
    expect(warnings[1]).to.include('"sync"');
  });

  const CASES: [title: string, start: () => unknown, count: number][] = [
    ['comes for a permit', () => startHung(lock.semaphore('job', 2)), 1],
    [
      'comes for a job that has re-entered its lock',
      () => lock.mutex('job').withLock((within) => oncePer(lock.mutex('job', { within }), MINUTE_MS, hang)),
      1,
    ],
    [
      'does not come for the holder around a job that has ended',
      () =>
        lock.mutex('job').withLock((within) => oncePer(lock.mutex('job', { within }), MINUTE_MS, () => {}).then(hang)),
      0,
    ],
    ['comes for a reader with retry', () => startHung(lock.readWriteLock('job').read, MINUTE_MS, true), 1],
    ['does not come for another reader, which keeps no run out', () => startHung(lock.readWriteLock('job').read), 0],
    ['does not come if the job has a maxHold', () => startHung(lock.mutex('job', { maxHold: HOUR_MS })), 0],
    ['does not come if the lock has expired', () => startHung(lock.mutex('job', { autoRenew: false })), 0],
    [
      'does not come if the job has released its lock',
      () => oncePer(lock.mutex('job'), MINUTE_MS, (lease) => lease.release().then(hang)),
      0,
    ],
  ];
  for (const [title, start, count] of CASES) {
    it(title, async () => {
      void start();
      await clock.tickAsync(30 * MINUTE_MS);

      expect(reports()).to.have.lengthOf(count);
    });
  }

  it('leaves no timer behind a job that has returned or thrown', async () => {
    await lock.mutex('job').withLock(() => {});
    await clock.tickAsync(HOUR_MS);
    const idleCount = clock.countTimers();
    await oncePer(lock.mutex('returns', { ttl: DAY_MS }), MINUTE_MS, () => {});
    await oncePer(lock.mutex('throws', { ttl: DAY_MS }), MINUTE_MS, () => Promise.reject(new Error())).catch(() => {});
    await lock.mutex('job').withLock(() => {});
    await clock.tickAsync(5 * MINUTE_MS);
    expect(clock.countTimers()).to.equal(idleCount);
    await clock.tickAsync(HOUR_MS);

    expect(warnings).to.eql([]);
  });

  it('leaves no timer behind close', async () => {
    startHung(lock.mutex('job'));
    await clock.tickAsync(1_000);
    await lock.close();

    expect(clock.countTimers()).to.equal(0);
  });

  it('leaves none either for a job that starts while close is draining', async () => {
    void lock.mutex('outer').withLock(async (within) => {
      void lock.close({ drain: 1_000 });
      await oncePer(lock.mutex('job', { within }), MINUTE_MS, () => (warnings.push('started'), hang()));
    });
    await clock.tickAsync(2_000);

    expect(warnings).to.include('started');
    expect(clock.countTimers()).to.equal(0);
  });

  it('does not cost the lock of a test that runs its pending timers synchronously', async () => {
    const pause = (): Promise<string> => new Promise((resolve) => setTimeout(resolve, 1_000, 'ran'));
    const running = oncePer(lock.mutex('job'), DAY_MS, pause);
    await clock.tickAsync(0);
    clock.runToLast();

    expect(await running).to.equal('ran');
  });

  it('does not keep the process alive', async () => {
    clock.restore();
    const underLock = await lock.mutex('job').withLock(activeTimers);

    expect(await oncePer(lock.mutex('job'), MINUTE_MS, activeTimers)).to.equal(underLock);
  });
});

describe('A job in an outage', () => {
  const masters = useVirtualMasters();

  it('warns if it has kept its lock, but could not record its success', async () => {
    const warnings: string[] = [];
    const lock = await masters.open({ logger: { warn: (text: string) => warnings.push(text) } });
    const work = (): string => (masters.all.forEach((server) => server.rejectWrites('OOM')), 'ran');
    const running = oncePer(lock.mutex('job', { ttl: GUARD_MS }), HOUR_MS, work, { retry: true });

    expect(await masters.run(running, MINUTE_MS)).to.equal('ran');
    expect(warnings.join()).to.match(/"job" succeeded, but its run marker could not be written/);
  });

  it('outlasts outage_timeout, and its error does not claim otherwise', async () => {
    const lock = await masters.open({ outage_timeout: 1_000 });
    for (const server of masters.all) server.crash();
    const startedMs = Date.now();
    const running = oncePer(lock.mutex('job', { ttl: GUARD_MS }), HOUR_MS, () => {}, { retry: true });
    const error = await masters.run(
      running.catch((thrown: unknown) => thrown),
      MINUTE_MS,
    );

    expect(Date.now() - startedMs).to.be.at.least(30_000);
    expect(error).to.include({ code: 'NO_QUORUM' }).and.have.property('message').that.does.not.include('within');
  });
});
