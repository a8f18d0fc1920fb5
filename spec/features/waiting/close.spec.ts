import { expect } from 'chai';
import { InvalidStateException } from 'pip-services4-commons-node';
import type { RedisLock } from '../../../lib';
import { until } from '../../support/until';
import {
  LONG,
  setForeignLock,
  existsOnAll,
  existsOnNone,
  thrownBy,
  useLocks,
  useMasters,
  valuesOn,
} from '../../support/locks';
import { acquireEverywhere, inBackground, channelsOn, NO_POLLING, promptly, untilWaiting } from '../../support/waiting';

const COUNT = 100;

describe('Callers that wait for a lock', () => {
  const locks = useLocks();
  const masters = useMasters(3);
  let lock: RedisLock;

  beforeEach(async () => {
    lock = await open();
  });

  const open = locks.opener(masters, NO_POLLING);
  const setForeignLocks = (): Promise<unknown> => Promise.all(masters.map((master) => setForeignLock(master, 'key')));
  /** Starts `count` calls, and expects each of them to throw CLOSED. */
  const closedCalls = (count: number): Promise<unknown> =>
    Promise.all(
      Array.from({ length: count }, () =>
        thrownBy(lock.acquireLock('123', 'key', LONG, LONG), InvalidStateException, 'CLOSED'),
      ),
    );
  const expectNoSubscribers = async (): Promise<void> => {
    for (const master of masters)
      await until(async () => (await channelsOn(master)).length === 0, 'no client is subscribed');
  };

  it('get CLOSED when the lock closes, in a queue of a hundred', async () => {
    await setForeignLocks();
    const calls = inBackground(closedCalls(COUNT));
    await untilWaiting(masters, 'key');
    expect(lock.getStatus().waiters).to.equal(COUNT);
    await promptly(lock.close('123'), 'the instance is closed');

    await calls;
    await expectNoSubscribers();
    expect(await valuesOn(masters, 'key')).to.eql(['theirs', 'theirs', 'theirs']);
  });

  it('get CLOSED when the lock closes while another caller holds the key, which stays held', async () => {
    await acquireEverywhere(lock, masters);
    const calls = inBackground(closedCalls(COUNT));
    await promptly(lock.close('123'), 'the instance is closed');

    await calls;
    expect(await existsOnAll(masters, 'key')).to.equal(true);
  });

  it('get CLOSED when the lock closes during an attempt, and the key is released', async () => {
    const calls = inBackground(closedCalls(COUNT));
    await promptly(lock.close('123'), 'the instance is closed');

    await calls;
    await until(() => existsOnNone(masters, 'key'), 'no master has the lock');
  });

  it('get CLOSED when the lock closes while another instance is next', async () => {
    const other = await open();
    await acquireEverywhere(lock, masters);
    const acquired = inBackground(other.acquireLock('123', 'key', LONG, LONG));
    await untilWaiting(masters, 'key');
    await lock.releaseLock('123', 'key');
    const calls = inBackground(closedCalls(2));
    await promptly(lock.close('123'), 'the instance is closed');

    await calls;
    await promptly(acquired, 'the other instance has the lock');
  });

  it('get CLOSED when the lock closes while they poll', async () => {
    await setForeignLocks();
    lock = await open({ notify: false, retry_timeout: 50 });
    const calls = inBackground(closedCalls(3));
    await promptly(lock.close('123'), 'the instance is closed');

    await calls;
  });
});
