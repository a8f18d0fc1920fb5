import { expect } from 'chai';
import { useFakeTimers, type SinonFakeTimers } from 'sinon';
import { oncePer, RedisLock, resetMemoryLocks } from '../../../lib';
import { pageAt, tableOf } from '../../support/pages';

const INTERVAL_MS = 60_000;
const SHARES: Readonly<Record<string, number>> = {
  'Half the shortest gap between two runs': 0.5,
  'The whole interval': 1,
};

/** When the timers of four hosts first fire, in seconds, for each row of the table. */
const FIRST_TICKS = [
  { timer: 'cron', seconds: [0, 1, 2, 20] },
  { timer: 'setInterval', seconds: [0, 15, 30, 45] },
];

describe('The period that the manual gives', () => {
  const rows = tableOf([pageAt('docs/jobs.md')], 'Timer', 'Period', 'Why');
  let clock: SinonFakeTimers;
  let hosts: RedisLock[] = [];

  beforeEach(() => {
    clock = useFakeTimers({ now: Date.now(), toNotFake: ['nextTick', 'queueMicrotask'] });
  });
  afterEach(async () => {
    clock.restore();
    await Promise.all(hosts.splice(0).map((host) => host.close()));
    resetMemoryLocks();
  });

  for (const { timer, seconds } of FIRST_TICKS) {
    it(`for ${timer} lets four hosts run a job ten times in ten intervals`, async () => {
      const period = rows.find((row) => row['Timer']?.includes(timer))?.['Period'] ?? '';
      const periodMs = INTERVAL_MS * (SHARES[period] ?? expect.fail(`unknown period "${period}"`));
      let runs = 0;
      hosts = seconds.map((second) => {
        const host = new RedisLock('memory://periods', { logger: { warn() {} } });
        const tick = (): void => void oncePer(host.mutex('report'), periodMs, () => (runs += 1));
        setTimeout(() => (tick(), setInterval(tick, INTERVAL_MS)), second * 1_000);
        return host;
      });
      await clock.tickAsync(10 * INTERVAL_MS - 1);

      expect(runs).to.equal(10);
    });
  }
});
