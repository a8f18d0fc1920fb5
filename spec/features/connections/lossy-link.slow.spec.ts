import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'chai';
import { ConnectionException } from 'pip-services4-commons-node';
import type { RedisLock } from '../../../lib';
import { existsOnAll, existsOnNone, LONG, thrownBy, useLocks } from '../../support/locks';
import { useMasters, useProxies } from '../../support/locks';
import { MasterConnection } from '../../support/MasterConnection';
import { until } from '../../support/until';

const NODE_TIMEOUT_MS = 1000;
/** A little more than TCP takes to retransmit a lost packet. */
const RETRANSMISSION_MS = 250;

describe('A master whose replies are late', () => {
  const locks = useLocks();
  const masters = useMasters(1);
  const proxies = useProxies(masters);
  const proxy = () => proxies[0] ?? expect.fail('there is no proxy');
  let observer: MasterConnection;
  before(async () => (observer = await MasterConnection.open(masters[0] ?? expect.fail('there is no master'))));
  after(() => observer.close());

  const connections = async (): Promise<string | undefined> =>
    /total_connections_received:\d+/.exec(String(await observer.call('INFO', 'stats')))?.[0];

  const open = locks.opener(proxies, { node_timeout: NODE_TIMEOUT_MS, notify: false });

  /** Makes a call whose reply is held back until `released` resolves. */
  async function acquireLate(lock: RedisLock, key: string, released: Promise<unknown>): Promise<void> {
    proxy().hold('down');
    const acquired = lock.tryAcquireLock(null, key, LONG);
    await released;
    proxy().pass();
    expect(await acquired).to.equal(true);
  }

  async function openLossy(): Promise<RedisLock> {
    const lock = await open();
    for (const key of ['a', 'b', 'c']) await acquireLate(lock, key, sleep(RETRANSMISSION_MS));
    return lock;
  }

  it('is not probed on a connection that was in use a moment ago', async () => {
    const nodeTimeoutMs = 1900;
    const lock = await open({ node_timeout: nodeTimeoutMs });
    await sleep(300);
    const before = await connections();
    await acquireLate(lock, 'key', sleep(0.7 * nodeTimeoutMs));

    expect(await connections()).to.equal(before);
  });

  it('keeps its connection after a timeout if the link loses packets, and the late grant is deleted', async () => {
    const lock = await openLossy();
    const before = await connections();
    proxy().hold('down');
    const { message } = await thrownBy(lock.tryAcquireLock(null, 'key', LONG), ConnectionException, 'NO_QUORUM');
    proxy().pass();

    expect(message).to.include('timeout (');
    expect(await lock.tryAcquireLock(null, 'other', LONG)).to.equal(true);
    expect(await connections()).to.equal(before);
    await until(() => existsOnNone(masters, 'key'), 'the master does not have the lock');
    expect(await existsOnAll(masters, 'other')).to.equal(true);
  });

  it('gets a new connection in the end if the one on a lossy link is dead', async () => {
    const lock = await openLossy();
    proxy().halfOpen();

    await until(() => lock.tryAcquireLock(null, 'key', LONG).catch(() => false), 'a lock is granted again');
  });
});
