import { expect } from 'chai';
import { createSandbox, type SinonFakeTimers } from 'sinon';
import { oncePer, RedisLock, resetMemoryLocks } from '../../../lib';
import { MemoryConnection } from '../../../lib/memory/MemoryConnection';
import { MasterError } from '../../../lib/protocol/errors';
import { TIMERS } from '../../support/fakeTimers';
import { Random } from '../../support/Random';
import { SEED } from '../../support/seed';

const MINUTE_MS = 60_000;
const DAY_MS = 24 * 60 * MINUTE_MS;
const DAY_COUNT = 30;
const OUTAGE_DAY = 10;
const OUTAGE_MS = 10 * MINUTE_MS;

interface Schedule {
  readonly hostCount: number;
  /** Returns the times of day at which a host calls `oncePer`. */
  readonly ticksOf: (host: number, random: Random) => readonly number[];
}

const SCHEDULES: Readonly<Record<string, Schedule>> = {
  'cron, whose start varies by a minute': {
    hostCount: 1,
    ticksOf: (_, random) => [Math.floor(random.next() * MINUTE_MS)],
  },
  'setInterval on 30 hosts': { hostCount: 30, ticksOf: (host) => [(host * DAY_MS) / 30] },
  'a poll every five minutes': {
    hostCount: 1,
    ticksOf: () => Array.from({ length: 288 }, (_, poll) => poll * 5 * MINUTE_MS),
  },
};

describe('A job with a period of one day', function () {
  this.timeout(300_000);
  const sandbox = createSandbox();
  let clock: SinonFakeTimers;
  let hosts: readonly RedisLock[] = [];

  beforeEach(() => {
    clock = sandbox.useFakeTimers({ now: 0, toFake: [...TIMERS, 'Date', 'performance'] });
  });
  afterEach(async () => {
    sandbox.restore();
    await Promise.all(hosts.map((host) => host.close()));
    resetMemoryLocks();
  });

  /** A month on simulated servers would take minutes, and `memory://` has no outages, so this one is a stub. */
  function beginOutage(): void {
    const error = new MasterError('daily-job', 'unreachable', 'the connection was refused');
    const run = sandbox.stub(MemoryConnection.prototype, 'run').rejects(error);
    setTimeout(() => run.restore(), OUTAGE_MS);
  }

  for (const [name, { hostCount, ticksOf }] of Object.entries(SCHEDULES)) {
    for (const hasOutage of [false, true]) {
      it(`runs once on each of 30 days under ${name}${hasOutage ? ', with an outage of ten minutes' : ''}`, async () => {
        hosts = Array.from({ length: hostCount }, () => new RedisLock('memory://daily-job', { logger: { warn() {} } }));
        const random = new Random(SEED, 'starts');
        const runsMs: number[] = [];
        const errors: unknown[] = [];
        const tick = (host: RedisLock): void => {
          oncePer(host.mutex('report'), DAY_MS, () => runsMs.push(Date.now())).catch((error) => errors.push(error));
        };
        if (hasOutage) setTimeout(beginOutage, OUTAGE_DAY * DAY_MS - 1_000);
        for (let day = 0; day < DAY_COUNT; day += 1) {
          hosts.forEach((host, index) => ticksOf(index, random).forEach((ms) => setTimeout(tick, ms, host)));
          await clock.tickAsync(DAY_MS);
        }

        expect(errors).to.eql([]);
        expect(runsMs.map((ms) => Math.floor(ms / DAY_MS))).to.eql([...Array(DAY_COUNT).keys()]);
        const delaysMs = runsMs.map((ms) => ms % DAY_MS);
        expect(delaysMs[OUTAGE_DAY]).to.be.closeTo(hasOutage ? OUTAGE_MS : 0, MINUTE_MS);
        // If the late run suppressed its host's next tick, the job would move to the next host's time of day.
        expect(Math.max(...delaysMs)).to.be.below(OUTAGE_MS + MINUTE_MS);
      });
    }
  }
});
