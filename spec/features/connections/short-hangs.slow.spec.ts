import { expect } from 'chai';
import { setTimeout as sleep } from 'node:timers/promises';
import type { RedisLock } from '../../../lib';
import { addressesOf, LONG, useLocks, useMasters } from '../../support/locks';
import { MasterConnection } from '../../support/MasterConnection';
import { useWallClockSkips } from './wallClock';

const NODE_TIMEOUT_MS = 10_000;
const HANG_MS = 0.75 * NODE_TIMEOUT_MS;
const CLIENTS = 10;

describe('Masters that hang for 75% of node_timeout', () => {
  const locks = useLocks();
  const masters = useMasters(3);
  const skipAhead = useWallClockSkips();
  let observers: readonly MasterConnection[] = [];
  before('connect to the masters', async () => {
    observers = await Promise.all(masters.map((master) => MasterConnection.open(master)));
  });
  after('close these connections', () => observers.forEach((observer) => observer.close()));

  /** How many connections each master has ever accepted. */
  const connections = (): Promise<readonly unknown[]> =>
    Promise.all(
      observers.map(async (observer) =>
        /total_connections_received:\d+/.exec(String(await observer.call('INFO', 'stats')))?.at(0),
      ),
    );

  const openClients = (): Promise<readonly RedisLock[]> => {
    const config = { connections: addressesOf(masters), options: { node_timeout: NODE_TIMEOUT_MS } };
    return Promise.all(Array.from({ length: CLIENTS }, () => locks.open(config)));
  };

  it('cause no failed call and no new connection, for idle and busy clients alike', async () => {
    const [idle, busy] = [await openClients(), await openClients()];
    skipAhead(NODE_TIMEOUT_MS);
    let isDone = false;
    const working = busy.map(async (lock, index) => {
      while (!isDone) await lock.mutex(`busy ${index}`).withLock(() => {});
    });
    const before = await connections();
    await Promise.all(masters.map((master) => master.pause()));
    const calls = idle.map((lock, index) => lock.acquireLock(null, `idle ${index}`, LONG));
    await sleep(HANG_MS);
    await Promise.all(masters.map((master) => master.resume()));
    isDone = true;
    await Promise.all([...calls, ...working]);

    expect(await connections()).to.eql(before);
  });
});
