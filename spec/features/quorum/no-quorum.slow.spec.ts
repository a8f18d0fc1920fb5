import { setTimeout as pause } from 'node:timers/promises';
import { expect } from 'chai';
import { ConnectionException } from 'pip-services4-commons-node';
import { useFakeTimers } from 'sinon';
import { addressesOf, existsOnNone, LONG, thrownBy, useLocks, useMasters, useProxies } from '../../support/locks';
import { until } from '../../support/until';

/** Capture the real function, because fake timers also replace the module's export. */
const realSleep = pause;
/** The waits under test are fractions of node_timeout, and must be long enough for a busy machine. */
const OPTIONS = { node_timeout: 4000, connect_timeout: LONG };

describe('An attempt that ends with NO_QUORUM', () => {
  const locks = useLocks();
  const masters = useMasters(3);
  const proxies = useProxies(masters);

  afterEach(() => Promise.all(masters.map((master) => master.resume())));

  it('is rolled back on a distant master that responds, before the call returns', async () => {
    const lock = await locks.open({ connections: addressesOf(proxies), options: OPTIONS });
    proxies[0]?.delay(200);
    await Promise.all(masters.slice(1).map((master) => master.pause()));
    await thrownBy(lock.tryAcquireLock('123', 'key', LONG), ConnectionException, 'NO_QUORUM');

    expect(await existsOnNone(masters.slice(0, 1), 'key')).to.equal(true);
  });

  it('is rolled back by close if the masters run it late and respond again soon', async () => {
    const lock = await locks.open({ connections: addressesOf(masters), options: OPTIONS });
    await Promise.all(masters.map((master) => master.pause()));
    await thrownBy(lock.tryAcquireLock('123', 'key', LONG), ConnectionException, 'NO_QUORUM');
    const closed = lock.close('123');
    await Promise.all(masters.map((master) => master.resume()));
    await closed;

    // A master has run everything that was sent to it only once the instance's connections are gone.
    for (const master of masters) {
      const isAlone = async (): Promise<boolean> =>
        /^connected_clients:1\b/m.test(String(await master.command('INFO', 'clients')));
      await until(isAlone, "the instance's connections are closed");
    }
    expect(await existsOnNone(masters, 'key')).to.equal(true);
  });

  it('does not make close wait for a fake timer', async () => {
    const lock = await locks.open({ connections: addressesOf(masters), options: OPTIONS });
    await Promise.all(masters.map((master) => master.pause()));
    await thrownBy(lock.tryAcquireLock('123', 'key', LONG), ConnectionException, 'NO_QUORUM');
    // On a busy machine, late replies make a link look lossy, and its connection is then kept for longer.
    const areGivenUp = (): boolean => lock.getStatus().masters.every(({ state }) => state === 'unavailable');
    await until(areGivenUp, 'the connections are dropped');
    const time = useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'], shouldClearNativeTimers: true });
    try {
      const isLate = realSleep(LONG / 6, 'late', { ref: false });
      expect(await Promise.race([lock.close('123').then(() => 'closed'), isLate])).to.equal('closed');
    } finally {
      time.restore();
    }
  });
});
