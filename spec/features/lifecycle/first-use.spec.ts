import { expect } from 'chai';
import { ConnectionException, InvalidStateException } from 'pip-services4-commons-node';
import { spy } from 'sinon';
import { RedisLock } from '../../../lib';
import { until } from '../../support/until';
import { addressesOf, existsOnNone, thrownBy, GENEROUS_TIMEOUTS, useLocks, useMasters } from '../../support/locks';

const TTL = 60_000;

describe('The first use of a mutex', () => {
  const locks = useLocks();
  const masters = useMasters(1);
  const config = () => ({ connections: addressesOf(masters), options: GENEROUS_TIMEOUTS });

  it('opens the instance once for concurrent calls', async () => {
    const lock = locks.create(config());
    const clients = async (): Promise<number> =>
      String(await masters[0]?.command('CLIENT', 'LIST'))
        .trim()
        .split('\n').length;
    const before = await clients();
    const open = spy(lock, 'open');
    const leases = await Promise.all(['a', 'b', 'c'].map((key) => lock.mutex(key).tryAcquire()));

    expect(leases).not.to.include(null);
    expect(lock.getStatus()).to.include({ isOpen: true, held: 3 });
    expect((await clients()) - before).to.equal(1);
    expect(open.callCount, 'the calls of open, which a subclass may override').to.equal(1);
  });

  it('opens the instance once for the calls after a close and an open, while an interrupted call is ending', async () => {
    const lock = locks.create(config());
    const interrupted = thrownBy(lock.mutex('a').acquire(), InvalidStateException, 'CLOSED');
    const reopened = [lock.close(null), lock.open(null)];
    const open = spy(lock, 'open');
    const earlier = lock.mutex('b').acquire();
    await interrupted;
    await Promise.all([...reopened, earlier, lock.mutex('c').acquire()]);

    expect(open.callCount).to.equal(1);
  });

  it('serves the callers of one key in order', async () => {
    const mutex = locks.create(config()).mutex('key', { timeout: TTL });
    const served: number[] = [];
    await Promise.all([1, 2, 3, 4].map((caller) => mutex.withLock(async () => served.push(caller))));

    expect(served).to.deep.equal([1, 2, 3, 4]);
  });

  it('opens the instance, which the methods that take a context do not do themselves', async () => {
    const lock = locks.create(config());
    const mutex = lock.mutex('key');

    await thrownBy(lock.acquireLease(null, 'key', TTL), InvalidStateException, 'NOT_OPENED');
    await mutex.withLock(() => lock.acquireLock(null, 'other', TTL));
  });

  it('does not reopen a closed instance', async () => {
    const lock = locks.create(config());
    const mutex = lock.mutex('key');
    const expectNotOpened = async (): Promise<void> => {
      await thrownBy(mutex.acquire(), InvalidStateException, 'NOT_OPENED');
      await thrownBy(mutex.tryAcquire(), InvalidStateException, 'NOT_OPENED');
      expect(lock.isOpen()).to.equal(false);
    };
    await lock.close(null);
    await expectNotOpened();

    await lock.open(null);
    await (await mutex.acquire()).release();
    const closed = lock.close(null);
    await expectNotOpened();
    await closed;
    await expectNotOpened();
  });

  it('throws CLOSED if close is called meanwhile, and the instance stays closed', async () => {
    const lock = locks.create(config());
    const acquired = thrownBy(lock.mutex('key').acquire(), InvalidStateException, 'CLOSED');
    await Promise.all([acquired, lock.close(null)]);

    await thrownBy(lock.mutex('key').acquire(), InvalidStateException, 'NOT_OPENED');
  });

  it('may fail to connect, and the next call then tries again', async () => {
    const lock = locks.create({ host: '127.0.0.1', port: 1, options: { connect_timeout: 50 } });
    const mutex = lock.mutex('key');
    await thrownBy(mutex.acquire(), ConnectionException, 'NO_QUORUM');
    lock.configure(config());

    expect(await mutex.tryAcquire()).not.to.equal(null);
  });

  it('rejects with the reason of its signal if that aborts while connecting', async () => {
    const lock = locks.create(config());
    const cancel = new AbortController();
    await masters[0]?.pause();
    const acquired = lock.mutex('key').acquire({ signal: cancel.signal });
    const reason = new Error('application error');
    cancel.abort(reason);

    expect(await acquired.catch((error: unknown) => error)).to.equal(reason);
    await lock.close(null);
  });
});

describe('A lock in an `await using` block', () => {
  const masters = useMasters(1);

  it('is closed at the end of the block', async () => {
    let inBlock: RedisLock;
    {
      await using lock = new RedisLock({ connections: addressesOf(masters), options: GENEROUS_TIMEOUTS });
      inBlock = lock;
      const lease = await lock.mutex('key').acquire();
      lease.signal.addEventListener('abort', () => void lease.release());
      expect(lock.getStatus().held).to.equal(1);
    }

    expect(inBlock.isOpen()).to.equal(false);
    await until(() => existsOnNone(masters, 'key'), 'the lock was released');
  });
});
