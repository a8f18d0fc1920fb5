import { expect } from 'chai';
import { ConfigException } from 'pip-services4-commons-node';
import { campaign, oncePer, type RedisLock, shutDownOnSignal, singleFlight } from '../../../lib';
import { addressesOf, GENEROUS_TIMEOUTS, LONG, thrownBy, useLocks, useMasters } from '../../support/locks';
import { lastRelease } from '../../upgrades/releasedVersions';

// If this fails after LAST_RELEASE has changed, raise the number in lib/contract/copies.ts.
describe('The last release in the same process', () => {
  const masters = useMasters(1);
  const open = useLocks().opener(masters);
  let released: RedisLock;
  beforeEach(() => void (released = new (lastRelease().RedisLock)(addressesOf(masters), GENEROUS_TIMEOUTS)));
  afterEach(() => released.close());

  it('is named as the reason why its lock or lease is refused', async () => {
    const current = await open();
    const within = await released.mutex('key').acquire();
    const calls: readonly (() => unknown)[] = [
      () => current.mutex('key').acquire({ within }),
      () => oncePer(released.mutex('job'), LONG, () => {}),
      () => campaign(released.mutex('leader'), () => {}, AbortSignal.abort()),
      () => singleFlight(released),
      () => shutDownOnSignal(released),
    ];

    expect(await current.mutex('key').tryAcquire()).to.equal(null);
    for (const call of calls) {
      const { message } = await thrownBy(Promise.resolve().then(call), ConfigException, 'BAD_OPTION');
      expect(message).to.include('another version');
    }
  });
});
