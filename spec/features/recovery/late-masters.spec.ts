import { expect } from 'chai';
import { until } from '../../support/until';
import { addressesOf, LONG, useLocks, useMasters } from '../../support/locks';

describe('Opening a lock while most masters are down', () => {
  const locks = useLocks();
  const masters = useMasters(3);
  const connections = (): object => addressesOf(masters);

  it('finishes soon after a quorum is reachable, without waiting for half of connect_timeout', async () => {
    const earlier = await locks.open({ connections: connections(), options: { key_prefix: 'other:' } });
    await earlier.acquireLock(null, 'key', LONG);
    await earlier.close(null);
    await Promise.all(masters.slice(0, 2).map((master) => master.kill()));
    const lock = locks.create({ connections: connections(), options: { connect_timeout: LONG } });
    const opened = lock.open(null);
    await masters[0]?.start();
    await until(() => lock.isOpen(), 'the lock is open', 15_000);
    await opened;

    expect(lock.getStatus().masters.map(({ state }) => state)).to.eql(['quarantined', 'unavailable', 'ready']);
  });
});
