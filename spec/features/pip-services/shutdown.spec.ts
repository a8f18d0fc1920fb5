import { expect } from 'chai';
import { InvalidStateException } from 'pip-services4-commons-node';
import { collectWarnings, LONG, thrownBy, useLocks } from '../../support/locks';
import { describeOnMasters } from '../../support/onMasters';
import { until } from '../../support/until';

describeOnMasters('Closing the component', (fixture) => {
  const locks = useLocks();
  const logged: string[] = [];
  const open = locks.opener(fixture, {}, () => collectWarnings(logged));
  const warnings = (): string[] => logged.filter((message) => message.includes('release_on_close'));

  beforeEach(() => void logged.splice(0));

  for (const method of ['acquireLock', 'tryAcquireLock', 'acquire'] as const) {
    it(`releases a lock of ${method}, with one warning that names the key`, async () => {
      const [lock, other] = [await open(), await open()];
      await lock[method]('job', 'orders/17', LONG);
      await lock.close('shutdown');
      await lock.close('shutdown');

      expect(warnings()).to.have.lengthOf(1);
      expect(warnings()[0]).to.include('"orders/17"').and.not.include('more');
      await until(() => other.tryAcquireLock('other', 'orders/17', LONG), 'the key is free');
    });
  }

  it('warns once for many locks, with the number of those that it does not name', async () => {
    const lock = await open();
    for (const key of ['first\nline', 'second', 'third']) await lock.acquireLock('job', key, LONG);
    await lock.close('shutdown');

    expect(warnings()).to.have.lengthOf(1);
    expect(warnings()[0]).to.include('"first\\nline" and 2 more');
  });

  it('does not warn of a lock that was released or has expired, or of a lease', async () => {
    const lock = await open();
    await lock.acquireLock('job', 'released', LONG);
    await lock.releaseLock('job', 'released');
    await lock.acquireLock('job', 'expired', 50, LONG);
    await until(() => lock.getStatus().held === 0, 'the lock has expired');
    await lock.acquireLease('job', 'lease', LONG);
    await lock.mutex('mutex').acquire();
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

  it('leaves the lock to expire, without a warning, if release_on_close is off', async () => {
    const [lock, other] = [await open({ release_on_close: false }), await open()];
    await lock.acquireLock('job', 'key', LONG);
    await lock.close('shutdown');
    await thrownBy(lock.releaseLock('job', 'key'), InvalidStateException, 'NOT_OPENED');

    expect(await other.tryAcquireLock('other', 'key', LONG)).to.equal(false);
    expect(warnings()).to.deep.equal([]);
  });
});
