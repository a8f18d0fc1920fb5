import { expect } from 'chai';
import { setTimeout as sleep } from 'node:timers/promises';
import type { RedisLock } from '../../lib';
import { addressesOf, LONG, useLocks, useMasters } from '../support/locks';
import { MasterConnection } from '../support/MasterConnection';

const NODE_TIMEOUT_MS = 3000;
const HANG_MS = 0.6 * NODE_TIMEOUT_MS;
/**
 * A longer hang is a different scenario: after two thirds of the timeout, an idle connection starts a half-open probe.
 */
const MAX_HANG_MS = HANG_MS + 150;
const CLIENTS = 10;

describe('Masters that hang for 60% of node_timeout', () => {
  const locks = useLocks();
  const masters = useMasters(3);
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

  /** Hangs all masters. A busy machine may resume them late. */
  async function hang(): Promise<void> {
    await Promise.all(masters.map((master) => master.pause()));
    await sleep(HANG_MS);
    await Promise.all(masters.map((master) => master.resume()));
  }

  it('cause no failed call and no new connection, for idle and busy clients alike', async () => {
    const [idle, busy] = [await openClients(), await openClients()];
    const acquireAndRelease = async (lock: RedisLock, key: string): Promise<void> => {
      await lock.acquireLock(null, key, LONG);
      await lock.releaseLock(null, key);
    };
    // The probe starts earlier for a master that seems distant, as it does if every round trip so far met a busy machine.
    for (const [index, lock] of idle.entries()) {
      for (let count = 0; count < 10; count += 1) await acquireAndRelease(lock, `idle ${index}`);
    }
    for (;;) {
      let isDone = false;
      const working = busy.map(async (lock, index) => {
        while (!isDone) await acquireAndRelease(lock, `busy ${index}`);
      });
      // A connection counts as idle after 100 ms without a call.
      await sleep(150);
      const before = await connections();
      const startedMs = performance.now();
      const hanging = hang();
      await Promise.all(idle.map((lock, index) => lock.acquireLock(null, `idle ${index}`, LONG)));
      await hanging;
      // A resumed master may have to wait for the CPU, so the hang lasts until every master has replied.
      await connections();
      const hungMs = performance.now() - startedMs;
      await Promise.all(idle.map((lock, index) => lock.releaseLock(null, `idle ${index}`)));
      isDone = true;
      await Promise.all(working);
      if (hungMs > MAX_HANG_MS) continue;

      expect(await connections()).to.eql(before);
      return;
    }
  });
});
