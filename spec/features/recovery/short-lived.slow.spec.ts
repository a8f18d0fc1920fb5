import { expect } from 'chai';
import { tokenFactory } from '../../../lib/protocol/token';
import { addressesOf, existsOnAll, GENEROUS_TIMEOUTS, LONG, useLocks, useMasters } from '../../support/locks';
import type { Master } from '../../support/Master';
import { admissionOf, ageIncarnation, rewriteGuardState } from '../../support/guardRecords';
import { until } from '../../support/until';

const newToken = tokenFactory('somebody');

/** Far longer than the guard. */
const PAST_GUARD_MS = 5 * LONG;

describe('A master that lost its data, if only short jobs use it,', function () {
  this.timeout(300_000);

  const locks = useLocks();
  const masters = useMasters(3);
  const config = () => ({ connections: addressesOf(masters), options: GENEROUS_TIMEOUTS });
  const first = (): Master => masters[0] ?? expect.fail('there is no master');
  const areAdmitted = async (selected: readonly Master[]): Promise<boolean> =>
    (await Promise.all(selected.map(admissionOf))).every((admission) => admission === 'admitted');

  /** A short-lived process: it opens the lock, makes one attempt and closes. */
  const runJob = async (): Promise<void> => {
    const lock = await locks.open(config());
    await lock.tryAcquireLock('123', 'key', LONG).catch(() => false);
    await lock.close(null);
  };

  const lose = async (...lost: readonly Master[]): Promise<void> => {
    await runJob();
    await until(() => areAdmitted(masters), 'all masters are admitted');
    await Promise.all(lost.map((master) => master.command('FLUSHALL')));
    await runJob();
  };

  it('recovers by copy while the next job opens', async () => {
    await Promise.all(masters.map((master) => master.command('SET', 'held', newToken(), 'PX', 10 * LONG)));
    await lose(first());
    await until(async () => {
      await runJob();
      return areAdmitted([first()]);
    }, 'the master is readmitted');

    expect(await existsOnAll(masters, 'held')).to.equal(true);
  });

  it("ends its quarantine once the master's clock shows that the guard has passed", async () => {
    const lost = masters.slice(0, 2);
    await lose(...lost);
    for (const master of lost) await ageIncarnation(master, PAST_GUARD_MS);
    await until(async () => {
      await runJob();
      return areAdmitted(lost);
    }, 'the masters are readmitted');
  });

  it("stays quarantined whatever the clocks of the jobs' hosts show", async () => {
    const lost = masters.slice(0, 2);
    await lose(...lost);
    for (const master of lost) {
      await rewriteGuardState(master, ({ incarnationAge: age, ...rest }) => ({
        ...rest,
        incarnationAge: { ...age, uptimeMs: age.uptimeMs - PAST_GUARD_MS, wallMs: age.wallMs - PAST_GUARD_MS },
      }));
    }
    for (let count = 0; count < 5; count += 1) await runJob();

    for (const master of lost) expect(await admissionOf(master)).to.equal('recovering');
  });
});
