import { expect } from 'chai';
import { InvalidStateException } from 'pip-services4-commons-node';
import { collectWarnings, LONG, thrownBy, useLocks, useMasters } from '../../support/locks';
import { timersLeftBy } from '../../support/timersLeftBy';
import { until } from '../../support/until';

describe('Closing the component', () => {
  const locks = useLocks();
  const masters = useMasters(3);
  const logged: string[] = [];
  const open = locks.opener(masters, {}, () => collectWarnings(logged));
  const warnings = (): string[] => logged.filter((message) => message.includes('close()'));

  beforeEach(() => void logged.splice(0));

  for (const method of ['acquireLock', 'tryAcquireLock', 'acquire'] as const) {
    it(`leaves a lock of ${method} to its caller, with one warning that names the key`, async () => {
      const [lock, other] = [await open(), await open()];
      await lock[method]('job', 'orders/17', LONG);
      await lock.close('shutdown');
      await lock.close('shutdown');

      expect(await other.tryAcquireLock('other', 'orders/17', LONG)).to.equal(false);
      expect(warnings()).to.have.lengthOf(1);
      expect(warnings()[0]).to.include('"orders/17"').and.not.include('more');
    });
  }

  it('leaves the lock of a caller who outlasts the drain', async () => {
    const [lock, other] = [await open(), await open()];
    await lock.acquireLock('job', 'key', LONG);
    await lock.close('shutdown', { drain: 20 });

    expect(await other.tryAcquireLock('other', 'key', LONG)).to.equal(false);
  });

  it('lets a lock that it has left expire with its TTL', async () => {
    const [lock, other] = [await open(), await open()];
    await lock.acquireLease('job', 'key', 1_000, { autoRenew: true, timeout: LONG });
    await lock.close('shutdown');

    await until(() => other.tryAcquireLock('other', 'key', LONG), 'the lock has expired');
  });

  it('lets a caller release who finishes just after the call', async () => {
    const [lock, other] = [await open(), await open()];
    await lock.acquireLock('job', 'key', LONG);
    await Promise.all([lock.close('shutdown'), lock.releaseLock('job', 'key')]);

    await until(() => other.tryAcquireLock('other', 'key', LONG), 'the key is free');
    expect(warnings()).to.deep.equal([]);
  });

  it('lets a holder release in answer to its signal, and leaves the lock of one who works on', async () => {
    const [lock, other] = [await open(), await open()];
    const [stopping, working] = [await lock.mutex('stopping').acquire(), await lock.mutex('working').acquire()];
    stopping.signal.addEventListener('abort', () => setImmediate(() => void stopping.release()));
    const { signal } = working;
    await lock.close('shutdown');

    expect(signal.reason).to.have.property('code', 'CLOSED');
    await until(() => other.tryAcquireLock('other', 'stopping', LONG), 'the released key is free');
    expect(await other.tryAcquireLock('other', 'working', LONG)).to.equal(false);
    expect(warnings()).to.have.lengthOf(1);
    expect(warnings()[0]).to.include('"working"').and.not.include('more');
  });

  for (const drain of [0, 20]) {
    it(`leaves no timer for the locks that remain after a drain of ${drain} ms`, async () => {
      const timers = await timersLeftBy(async () => {
        const lock = await open();
        await lock.acquireLock('job', 'plain', LONG);
        await lock.mutex('renewed').acquire({ autoRenew: true, maxHold: LONG });
        (await lock.mutex('watched').acquire()).signal.addEventListener('abort', () => {});
        await lock.close('shutdown', { drain });
      });

      expect(timers).to.deep.equal([]);
    });
  }

  it('warns once for many locks, with the number of those that it does not name', async () => {
    const lock = await open();
    for (const key of ['first\nline', 'second', 'third']) await lock.acquireLock('job', key, LONG);
    await lock.close('shutdown');

    expect(warnings()).to.have.lengthOf(1);
    expect(warnings()[0]).to.include('"first\\nline" and 2 more');
  });

  it('does not warn of a lock that was released or has expired', async () => {
    const lock = await open();
    await lock.acquireLock('job', 'released', LONG);
    await lock.releaseLock('job', 'released');
    await lock.acquireLock('job', 'expired', 50, LONG);
    await until(() => lock.getStatus().held === 0, 'the lock has expired');
    await lock.close('shutdown');

    expect(warnings()).to.deep.equal([]);
  });

  it('warns only of the locks that outlast a drain', async () => {
    const lock = await open();
    await lock.acquireLock('job', 'quick', LONG);
    await lock.acquireLock('job', 'slow', LONG);
    await Promise.all([lock.close('shutdown', { drain: 20 }), lock.releaseLock('job', 'quick')]);

    expect(warnings()).to.have.lengthOf(1);
    expect(logged.filter((message) => message.includes('drain'))).to.deep.equal(warnings());
    expect(warnings()[0]).to.include('"slow"').and.not.include('quick').and.not.include('more');
  });

  it('does not warn of a call that it interrupts, because that caller never had the lock', async () => {
    const lock = await open();
    const interrupted = thrownBy(lock.acquireLock('job', 'key', LONG), InvalidStateException, 'CLOSED');
    await Promise.all([lock.close('shutdown'), interrupted]);

    expect(warnings()).to.deep.equal([]);
  });
});
