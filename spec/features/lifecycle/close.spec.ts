import { expect } from 'chai';
import { InvalidStateException } from 'pip-services4-commons-node';
import { Descriptor, References } from '../../../lib';
import { awakeMs } from '../../support/AwakeClock';
import { until } from '../../support/until';
import {
  addressesOf,
  LONG,
  setForeignLock,
  existsOnAll,
  existsOnNone,
  thrownBy,
  useLocks,
  useMasters,
  valuesOn,
} from '../../support/locks';
import { promptly } from '../../support/waiting';

/** How far a call may overrun the timeout that it waits for. */
const SLACK_MS = 400;

describe('Closing a lock', () => {
  const locks = useLocks();
  const masters = useMasters(3);

  const configOf = (options: object = {}): { connections: object; options: object } => ({
    connections: addressesOf(masters),
    options: { retry_timeout: 10, node_timeout: LONG, connect_timeout: LONG, ...options },
  });

  it('is idempotent', async () => {
    const lock = await locks.open(configOf());
    await Promise.all([lock.close('123'), lock.close('123')]);
    await lock.close('123');
    expect(lock.isOpen()).to.equal(false);
  });

  it('has no effect on a lock that was never opened', async () => {
    const lock = locks.create(configOf());
    await lock.close('123');
    await lock.open('123');
    expect(lock.isOpen()).to.equal(true);
  });

  it('closes all connections', async () => {
    const lock = await locks.open(configOf());
    await lock.acquireLock('123', 'key', LONG);
    await lock.close('123');
    for (const master of masters) {
      const clients = async (): Promise<string> => String(await master.command('CLIENT', 'LIST')).trim();
      await until(async () => !(await clients()).includes('\n'), 'all connections are closed');
    }
  });

  it('keeps the held locks, and has forgotten them when it is opened again', async () => {
    const lock = await locks.open(configOf());
    await lock.acquireLock('123', 'key', LONG);
    await until(() => existsOnAll(masters, 'key'), 'every master has the lock');
    const held = await valuesOn(masters, 'key');
    await lock.close('123');

    expect(await valuesOn(masters, 'key')).to.deep.equal(held);
    await lock.open('123');
    expect(lock.getStatus().held).to.equal(0);
    expect(await lock.tryAcquireLock('123', 'key', LONG)).to.equal(false);
  });

  it('makes waiting calls throw CLOSED', async () => {
    const lock = await locks.open(configOf());
    await Promise.all(masters.map((master) => setForeignLock(master, 'key')));
    const waiting = [LONG, LONG, undefined].map((timeout) =>
      thrownBy(lock.acquireLock('123', 'key', LONG, timeout), InvalidStateException, 'CLOSED'),
    );
    expect(lock.getStatus().waiters).to.equal(3);

    await promptly(lock.close('123'), 'the lock has closed without waiting for the timeouts of the calls');
    await Promise.all(waiting);
    expect(lock.getStatus().waiters).to.equal(0);
    expect(await valuesOn(masters, 'key')).to.deep.equal(['theirs', 'theirs', 'theirs']);
  });

  it('releases a lock that is granted meanwhile', async () => {
    const lock = await locks.open(configOf());
    const calls = [lock.acquireLock('123', 'one', LONG, LONG), lock.tryAcquireLock('123', 'two', LONG)];
    const failures = calls.map((call) => thrownBy(call, InvalidStateException, 'CLOSED'));
    await lock.close('123');
    await Promise.all(failures);

    for (const key of ['one', 'two']) {
      await until(() => existsOnNone(masters, key), `${key} is free`);
    }
  });

  it('makes an open that is in progress throw CLOSED', async () => {
    await Promise.all(masters.slice(1).map((master) => master.kill()));
    const lock = locks.create(configOf());
    for (let ticks = 0; ticks < 20; ticks += 4) {
      const opened = thrownBy(lock.open('123'), InvalidStateException, 'CLOSED');
      for (let tick = 0; tick < ticks; tick++) await new Promise((resolve) => setImmediate(resolve));
      expect(await awakeMs(() => lock.close('123'))).to.be.below(SLACK_MS);
      await opened;
      expect(lock.isOpen()).to.equal(false);
    }
    await Promise.all(masters.map((master) => master.start()));
    await lock.open('123');
    expect(lock.isOpen()).to.equal(true);
  });

  it('stays closed if close is called at the very end of an open', async () => {
    // The last step of an open publishes the number of votes.
    const last = (name: string, value: number): void => {
      if (name === 'redlock.votes' && value > 0) void lock.close('123');
    };
    const counters = { incrementOne() {}, stats() {}, last };
    const references = References.fromTuples(new Descriptor('app', 'counters', 'test', 'default', '1.0'), counters);
    const lock = locks.create(configOf(), references);
    await thrownBy(lock.open('123'), InvalidStateException, 'CLOSED');

    expect(lock.isOpen()).to.equal(false);
  });

  it('interrupts an open that is waiting for discovery', async () => {
    const discovery = { resolveAll: () => new Promise(() => {}) };
    const references = References.fromTuples(new Descriptor('app', 'discovery', 'hung', 'default', '1.0'), discovery);
    const lock = locks.create({ connection: { discovery_key: 'masters' } }, references);
    const opened = thrownBy(lock.open('123'), InvalidStateException, 'CLOSED');

    expect(await awakeMs(() => lock.close('123'))).to.be.below(SLACK_MS);
    await opened;
  });
});
