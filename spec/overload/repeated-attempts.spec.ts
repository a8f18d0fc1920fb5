/** Which single attempts pass through the throttle. The table shows what that does to a fleet. */
import { expect } from 'chai';
import { Redis } from 'ioredis';
import sinon from 'sinon';
import { isLockError, oncePer, Redlock } from '../../lib';
import { AttemptThrottle } from '../../lib/quorum/limits/AttemptThrottle';
import { addressesOf, GENEROUS_TIMEOUTS, LONG, useLocks, useMasters } from '../support/locks';
import type { Master } from '../support/Master';
import { until } from '../support/until';
import { rejectionOf } from '../support/waiting';

describe('A single attempt that an add-on repeats', () => {
  const locks = useLocks();
  const masters = useMasters(1);
  const open = locks.opener(masters);
  afterEach(() => sinon.restore());

  /** Makes the throttle active without any timeout, so that it sends every attempt that it is given. */
  function activateThrottle(): () => readonly boolean[] {
    sinon.stub(AttemptThrottle.prototype, 'isActive').get(() => true);
    const run = sinon.spy(AttemptThrottle.prototype, 'run');
    return () => run.args.map(([{ isLast }]) => isLast);
  }

  it("is throttled as a retry if it is for a job's lock, but not if it is for the run marker", async () => {
    const lock = await open({ node_timeout: 5_000 });
    const areLast = activateThrottle();

    expect(await oncePer(lock.mutex('job'), LONG, () => 'ran')).to.equal('ran');
    expect(areLast()).to.eql([false]);
  });

  it("is not throttled if the job's period would end before another try", async () => {
    const lock = await open({ node_timeout: 5_000 });
    const areLast = activateThrottle();

    // The job may start for 90% of its period, which leaves time for a turn and a pause, but not for another try.
    expect(await oncePer(lock.mutex('job'), 7_700, () => 'ran')).to.equal('ran');
    expect(areLast()).to.eql([]);
  });

  for (const [title, options, expected] of [
    ['is throttled in the drop-in class while that waits for a stalled server', {}, [false]],
    ['is not throttled in the drop-in class if that must fail after one timeout', { node_timeout: 5_000 }, []],
  ] as const) {
    it(title, async () => {
      const client = new Redis({ ...addressesOf(masters)[0] });
      const { connect_timeout } = GENEROUS_TIMEOUTS;
      const redlock = new Redlock([client], { retryCount: 0, options: { connect_timeout, ...options } });
      try {
        const areLast = activateThrottle();
        await redlock.acquire(['key'], LONG);

        expect([...new Set(areLast())]).to.eql(expected);
      } finally {
        await redlock.quit();
      }
    });
  }

  it('never makes a job that was held back return null', async () => {
    const [master] = masters as [Master];
    const lock = await open({ node_timeout: 500 });
    const run = sinon.spy(AttemptThrottle.prototype, 'run');
    await master.pause();
    const start = (periodMs: number): Promise<string | null>[] =>
      Array.from({ length: 20 }, (_, index) => oncePer(lock.mutex(`${periodMs} ${index}`), periodMs, () => 'ran'));
    const patientJobs = start(LONG);
    await until(() => run.callCount >= patientJobs.length, 'the jobs are throttled');
    const errors = await Promise.all(start(4_000).map(rejectionOf));
    await master.resume();

    expect(errors.filter((error) => !isLockError(error, 'NO_QUORUM'))).to.eql([]);
    expect(await Promise.all(patientJobs)).to.eql(patientJobs.map(() => 'ran'));
  });
});
