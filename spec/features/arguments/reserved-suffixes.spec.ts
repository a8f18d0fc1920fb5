import { expect } from 'chai';
import { BadRequestException } from 'pip-services4-commons-node';
import { oncePer } from '../../../lib';
import { LONG, thrownBy, useLocks, useMasters } from '../../support/locks';

describe('A key that looks like a permit or a run marker', () => {
  const locks = useLocks();
  const masters = useMasters(1);
  const open = locks.opener(masters);
  const expectBadKey = (call: Promise<unknown>): Promise<unknown> => thrownBy(call, BadRequestException, 'BAD_KEY');

  for (const key of ['reports redlock:place:1', 'a redlock:place:b', 'nightly redlock:once']) {
    it(`is rejected by every kind of lock: ${key}`, async () => {
      const lock = await open();

      await expectBadKey(lock.tryAcquireLock(null, key, LONG));
      await expectBadKey(lock.mutex(['other', key]).acquire());
      await expectBadKey(lock.semaphore(key, 2).tryAcquire());
      await expectBadKey(lock.readWriteLock(key).read.acquire());
      await expectBadKey(oncePer(lock.mutex(key), LONG, async () => {}));
    });
  }

  it('is rejected if the key prefix completes the suffix', async () => {
    await expectBadKey((await open({ key_prefix: 'nightly redlock:' })).mutex('once').acquire());
  });

  it('is accepted if it cannot collide', async () => {
    const lock = await open();

    expect(await lock.tryAcquireLock(null, 'nightly redlock:once more', LONG)).to.equal(true);
  });

  it('can still be inspected and released by force', async () => {
    const lock = await open();
    await oncePer(lock.mutex('nightly'), LONG, async () => {});

    expect((await lock.inspect('nightly redlock:once')).isHeld).to.equal(true);
    expect(await lock.forceRelease('nightly redlock:once')).to.have.lengthOf(1);
  });
});
