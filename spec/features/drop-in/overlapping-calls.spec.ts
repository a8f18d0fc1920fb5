import { expect } from 'chai';
import { Redis } from 'ioredis';
import Redlock, { type ExecutionError, ResourceLockedError } from '../../../lib/redlock';
import { addressesOf, existsOnNone, GENEROUS_TIMEOUTS, LONG, useMasters } from '../../support/locks';
import { rejectionOf } from '../../support/waiting';

describe('An extension of the drop-in class', () => {
  const masters = useMasters(1);
  let redlock: Redlock;
  beforeEach(
    () => void (redlock = new Redlock([new Redis({ ...addressesOf(masters)[0] })], { options: GENEROUS_TIMEOUTS })),
  );
  afterEach(() => redlock.quit());

  it('is fulfilled with an expired lock if a release overtakes it', async () => {
    const lock = await redlock.acquire(['key'], LONG);
    const [extended] = await Promise.all([lock.extend(LONG), lock.release()]);

    expect(extended.expiration).to.equal(0);
    expect(await existsOnNone(masters, 'key')).to.equal(true);
  });

  for (const isOvertaken of [false, true]) {
    it(`reports a lost lock with a ResourceLockedError (overtaken by a release: ${isOvertaken})`, async () => {
      const lock = await redlock.acquire(['key'], LONG);
      await masters[0]?.command('SET', 'key', 'theirs');
      const [error] = await Promise.all([rejectionOf(lock.extend(LONG)), isOvertaken && rejectionOf(lock.release())]);
      const [vote] = (await (error as ExecutionError).attempts.at(-1))?.votesAgainst.values() ?? [];

      expect(vote).to.be.instanceOf(ResourceLockedError);
    });
  }
});
