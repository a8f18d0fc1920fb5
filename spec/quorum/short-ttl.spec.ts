import { expect } from 'chai';
import { ConnectionException } from 'pip-services4-commons-node';
import { addressesOf, existsOnNone, LONG, thrownBy, useLocks, useMasters, useProxies } from '../support/locks';
import { until } from '../support/until';

describe("A master that replies after the lock's TTL", () => {
  const locks = useLocks();
  const masters = useMasters(3);
  const proxies = useProxies(masters);

  it('does not delay the call, and releases the lock later', async () => {
    const lock = await locks.open({ connections: addressesOf(proxies), options: { node_timeout: LONG } });
    for (const proxy of proxies.slice(1)) proxy.hold('down');
    await thrownBy(lock.tryAcquireLock('123', 'key', 100), ConnectionException, 'NO_QUORUM');

    expect(lock.getStatus().masters.map(({ state }) => state)).to.deep.equal(['ready', 'ready', 'ready']);
    for (const proxy of proxies) proxy.pass();
    await until(() => existsOnNone(masters, 'key'), 'no master has the lock');
  });
});
