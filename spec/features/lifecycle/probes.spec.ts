import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'chai';
import { ConnectionException, InvalidStateException } from 'pip-services4-commons-node';
import { spy, stub } from 'sinon';
import { RedisLock, References, type ContextLike } from '../../../lib';
import { until } from '../../support/until';
import { addressesOf, collectWarnings, thrownBy, GENEROUS_TIMEOUTS, useLocks, useMasters } from '../../support/locks';

const TTL = 60_000;

describe('A readiness probe on an instance that was never opened', () => {
  const locks = useLocks();
  const masters = useMasters(1);
  let warnings: string[];
  beforeEach(() => (warnings = []));

  const create = locks.creator(masters, {}, () => collectWarnings(warnings));
  const probeWarnings = (): readonly string[] => warnings.filter((warning) => warning.includes('isReady()'));
  const clients = async (): Promise<number> =>
    String(await masters[0]?.command('CLIENT', 'LIST'))
      .trim()
      .split('\n').length;

  for (const [name, probe] of [
    ['isReady', (lock: RedisLock) => lock.isReady()],
    ['getStatus', (lock: RedisLock) => lock.getStatus().canLock],
  ] as const) {
    it(`opens it once through ${name}, and reports ready when it is open`, async () => {
      const before = await clients();
      const lock = create();
      expect([probe(lock), probe(lock)]).to.eql([false, false]);
      await until(() => probe(lock), 'the lock is ready');

      expect(await lock.tryAcquireLock(null, 'key', TTL)).to.equal(true);
      expect((await clients()) - before).to.equal(1);
    });

    it(`does not open it through ${name} after close, even if close interrupts the opening`, async () => {
      const before = await clients();
      const lock = create();
      probe(lock);
      await lock.close(null);
      expect([probe(lock), lock.isOpen()]).to.eql([false, false]);
      await thrownBy(lock.mutex('key').acquire(), InvalidStateException, 'NOT_OPENED');

      await until(async () => (await clients()) === before, 'the connection is closed');
      expect(probeWarnings()).to.eql([]);
    });

    it(`tries again on a later call of ${name} if the masters were down`, async () => {
      await masters[0]?.kill();
      const lock = create({ connect_timeout: 50 });
      probe(lock);
      await until(() => lock.getStatus().masters.length === 1, 'open has failed');
      await masters[0]?.start();
      lock.configure({ connections: addressesOf(masters), options: GENEROUS_TIMEOUTS });

      await until(() => probe(lock), 'the lock is ready');
      expect(probeWarnings(), 'the master has a warning of its own').to.eql([]);
    });
  }

  it('does not open an instance that has no connections configured', async () => {
    const lock = locks.create({}, collectWarnings(warnings));
    expect([lock.isReady(), lock.getStatus().canLock]).to.eql([false, false]);
    lock.configure({ connections: addressesOf(masters), options: GENEROUS_TIMEOUTS });
    await lock.open(null);

    expect(lock.isReady()).to.equal(true);
    expect(probeWarnings()).to.eql([]);
  });

  it('does not retry at once after a failed open, so that a process can log the status and exit', async () => {
    await masters[0]?.kill();
    const lock = create({ connect_timeout: 50 });
    const open = spy(lock, 'open');
    await lock.open(null).catch(() => {});

    expect(lock.getStatus().masters).to.have.lengthOf(1);
    expect(open.callCount).to.equal(1);
  });

  it('warns if the configuration cannot work', async () => {
    const lock = locks.create(
      { connections: [...addressesOf(masters), ...addressesOf(masters)] },
      collectWarnings(warnings),
    );
    lock.isReady();
    await until(() => warnings.length > 0, 'there is a warning');

    expect(probeWarnings().join()).to.include('DUPLICATE_MASTER');
  });

  it('opens a subclass once, even if its open method calls getStatus', async () => {
    let opened = 0;
    class StatusReadingLock extends RedisLock {
      override async open(context: ContextLike): Promise<void> {
        opened += 1;
        this.getStatus();
        await super.open(context);
      }
    }
    await using lock = new StatusReadingLock({ connections: addressesOf(masters), options: GENEROUS_TIMEOUTS });
    await until(() => lock.isReady(), 'the lock is ready');

    expect(opened).to.equal(1);
  });

  it('does not crash the process if the references throw', async () => {
    const references = new References();
    const getOptional = stub(references, 'getOptional').throws(new Error('application error'));
    const lock = locks.create({ connections: addressesOf(masters) }, references);

    expect(lock.isReady()).to.equal(false);
    await until(() => getOptional.callCount > 1, 'the error was caught');
  });

  it('does not shorten the connect_timeout of a later open', async () => {
    const connectMs = 400;
    await masters[0]?.kill();
    const lock = create({ connect_timeout: connectMs });
    lock.isReady();
    await sleep(connectMs / 2);
    const startedMs = performance.now();
    await thrownBy(lock.open(null), ConnectionException, 'NO_QUORUM');

    expect(performance.now() - startedMs).to.be.at.least(connectMs - 10);
  });

  it('shares one connection with a concurrent open and acquire', async () => {
    const lock = create();
    const before = await clients();
    lock.isReady();
    await Promise.all([lock.open(null), lock.mutex('key').acquire()]);

    expect((await clients()) - before).to.equal(1);
  });
});

describe('Inspecting locks through an instance that was never opened', () => {
  const locks = useLocks();
  const masters = useMasters(1);
  const create = locks.creator(masters);

  it('opens the instance', async () => {
    await create().mutex('key').acquire();

    expect((await create().inspect('key')).isHeld).to.equal(true);
    expect((await create().list()).map(({ key }) => key)).to.eql(['key']);
    expect(await create().forceRelease('key')).to.have.lengthOf(1);
  });

  it('does not open the instance after close', async () => {
    const lock = create();
    await lock.close(null);
    for (const call of [lock.inspect('key'), lock.list(), lock.forceRelease('key')]) {
      await thrownBy(call, InvalidStateException, 'NOT_OPENED');
    }
  });
});
