import { expect } from 'chai';
import { ConnectionException } from 'pip-services4-commons-node';
import type { Lease, RedisLock } from '../../../lib';
import { addressesOf, existsOnAll, thrownBy, useLocks, valuesOn, type Locks } from '../../support/locks';
import { awakeMs } from '../../support/AwakeClock';
import type { Master } from '../../support/Master';
import { startMasters } from '../../support/masters';
import { until } from '../../support/until';

/** The TTL of a renewed lock, in ms. It is short so that a test can wait for the lock to expire during an outage. */
const RENEWED = 3_000;
/** The `node_timeout` of every lock here. */
export const NODE_TIMEOUT = 500;
/** Well below NODE_TIMEOUT, and well above the time of a few commands on a busy machine. */
const AT_ONCE = 350;

/** Failure tests by title. A test that covers a row of a table of failures has that row's first cell as its title. */
export type FailureTests = Readonly<Record<string, () => Promise<void>>>;

/** Four masters, and helpers for the failure tests. */
export interface FailureSetup {
  readonly locks: Locks;
  readonly master: (index: number) => Master;
  /** Opens a lock on that many masters. */
  readonly on: (count: number, options?: object) => Promise<RedisLock>;
  /** Waits until the status of the lock shows the masters in that state. */
  readonly isIn: (lock: RedisLock, state: string, ...indices: readonly number[]) => Promise<void>;
  /** Waits until the key is free on one master. */
  readonly isFree: (index: number, key: string) => Promise<void>;
  /** Waits until each of that many masters has the key. An acquire returns earlier, as soon as a quorum has it. */
  readonly isOnAll: (count: number, key: string) => Promise<void>;
}

/** Call this in the body of a suite. Each test then starts with four running, empty masters. */
export function useFailureSetup(): FailureSetup {
  const locks = useLocks();
  let masters: readonly Master[] = [];
  before('start the masters', async () => {
    masters = await startMasters(4);
  });
  afterEach('restart and empty the masters', async () => {
    await Promise.all(masters.map((master) => master.resume()));
    await Promise.all(masters.map((master) => master.start()));
    await Promise.all(masters.map((master) => master.command('FLUSHALL')));
  });
  after('stop the masters', async () => {
    await Promise.all(masters.map((master) => master.stop()));
  });
  return {
    locks,
    master: (index) => masters[index] as Master,
    on: (count, options = {}) =>
      locks.open({
        connections: addressesOf(masters.slice(0, count)),
        options: { node_timeout: NODE_TIMEOUT, ...options },
      }),
    isIn: (lock, state, ...indices) =>
      until(
        () => indices.every((index) => lock.getStatus().masters[index]?.state === state),
        `masters ${indices.join(', ')} are ${state}`,
      ),
    isFree: (index, key) =>
      until(
        async () => (await valuesOn(masters.slice(index, index + 1), key))[0] === null,
        `${key} is free on master ${index}`,
      ),
    isOnAll: (count, key) => until(() => existsOnAll(masters.slice(0, count), key), `${key} is held on all masters`),
  };
}

/** Holds a lock, and renews it for as long as the masters accept that. */
export const renewed = (holder: RedisLock): Promise<Lease> =>
  holder.acquireLease(null, 'renewed', RENEWED, { autoRenew: true });

/** Waits until the lease has expired because it could not be renewed. */
export const isOver = (lease: Lease): Promise<void> => until(() => lease.signal.aborted, 'the lock has expired');

/** Fails unless the work rejects with NO_QUORUM. */
export async function noQuorum(work: Promise<unknown>): Promise<void> {
  await thrownBy(work, ConnectionException, 'NO_QUORUM');
}

/** Fails if the promise takes long to settle. Time during which this process was not scheduled does not count. */
export async function atOnce(work: Promise<unknown>): Promise<void> {
  expect(await awakeMs(() => work), 'ms').to.be.below(AT_ONCE);
}

/** The elapsed time in ms. The machine may stall, so use it only to assert that something took at least a given time. */
export async function msOf(work: () => Promise<unknown>): Promise<number> {
  const startedMs = performance.now();
  await work();
  return performance.now() - startedMs;
}
