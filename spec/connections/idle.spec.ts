import { expect } from 'chai';
import { ConnectionException } from 'pip-services4-commons-node';
import type { RedisLock } from '../../lib';
import { IDLE_MS } from '../../lib/master/connection/Deadlines';
import {
  addressesOf,
  existsOnAll,
  existsOnNone,
  LONG,
  thrownBy,
  useLocks,
  useMasters,
  useProxies,
} from '../support/locks';
import { until } from '../support/until';
import { useWallClockSkips } from './wallClock';

/** Long enough for two tries, and shorter than the round limit. */
const NODE_TIMEOUT_MS = 1900;
/** A round trip this short makes the instance treat the connection as idle rather than slow. */
const QUICK_MS = 20;

describe('An idle connection', () => {
  const locks = useLocks();
  const masters = useMasters(3);
  const proxies = useProxies(masters);
  const skipAhead = useWallClockSkips();
  const isNowhere = (): Promise<boolean> => existsOnNone(masters, 'key');

  /** Opens an instance whose connections count as idle. */
  async function openIdle(nodeTimeoutMs = NODE_TIMEOUT_MS): Promise<RedisLock> {
    const options = { node_timeout: nodeTimeoutMs, notify: false };
    const lock = await locks.open({ connections: addressesOf(proxies), options });
    await until(async () => {
      await lock.tryAcquireLock('123', `other ${Math.random()}`, LONG);
      return lock.getStatus().masters.every(({ roundTripMs }) => (roundTripMs ?? Infinity) < QUICK_MS);
    }, 'all round trips are short');
    skipAhead(IDLE_MS);
    return lock;
  }

  it('that is half open causes no failed call', async () => {
    const lock = await openIdle();
    for (const proxy of proxies) proxy.halfOpen();

    expect(await lock.tryAcquireLock('123', 'key', LONG)).to.equal(true);
    await lock.releaseLock('123', 'key');
    await until(isNowhere, 'no master has the lock');
  });

  it('that the server closes causes no failed call', async () => {
    const lock = await openIdle();
    for (const proxy of proxies) proxy.hold('down');
    const acquired = lock.tryAcquireLock('123', 'key', LONG);
    for (const proxy of proxies) proxy.cut();
    for (const proxy of proxies) proxy.pass();

    expect(await acquired).to.equal(true);
  });

  it('is retried only once, so that a hung master loses its vote', async () => {
    const lock = await openIdle(300);
    for (const proxy of proxies.slice(1)) proxy.drop();

    await thrownBy(lock.tryAcquireLock('123', 'key', LONG), ConnectionException, 'NO_QUORUM');
    for (const proxy of proxies) proxy.pass();
    await until(isNowhere, 'no master has the lock');
  });

  it('leaves no lock behind when both tries have run and the lock is released', async () => {
    const lock = await openIdle();
    for (const proxy of proxies) proxy.hold('down');
    const acquired = lock.tryAcquireLock('123', 'key', LONG);
    await until(() => existsOnAll(masters, 'key'), 'every master has the lock');
    for (const proxy of proxies) proxy.cut();
    for (const proxy of proxies) proxy.pass();
    expect(await acquired).to.equal(true);
    await lock.releaseLock('123', 'key');

    await until(isNowhere, 'no master has the lock');
  });
});
