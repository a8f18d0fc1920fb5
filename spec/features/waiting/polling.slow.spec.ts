import { expect } from 'chai';
import { ConflictException } from 'pip-services4-commons-node';
import type { RedisLock } from '../../../lib';
import type { Master } from '../../support/Master';
import { RedisServer } from '../../support/RedisServer';
import { LONG, setForeignLock, thrownBy, GENEROUS_TIMEOUTS, useLocks, useMasters } from '../../support/locks';
import { inBackground, channelsOn, promptly } from '../../support/waiting';

interface Setting {
  readonly locks: ReturnType<typeof useLocks>;
  readonly masters: readonly Master[];
  readonly options: object;
}

/** Defines the tests for waiters that get no notifications and can only poll. */
function itPolls({ locks, masters, options }: Setting): void {
  const open = locks.opener(masters, { retry_timeout: 15, ...GENEROUS_TIMEOUTS, ...options });

  afterEach('no subscription was used', async () => {
    const stats = await Promise.all(masters.map((master) => master.command('INFO', 'commandstats')));
    expect(String(stats)).not.to.match(/cmdstat_subscribe/);
    expect((await Promise.all(masters.map(channelsOn))).flat()).to.eql([]);
  });
  beforeEach(async () => {
    await Promise.all(masters.map((master) => master.command('CONFIG', 'RESETSTAT')));
  });

  it('acquire a lock after another instance has released it', async () => {
    const [holder, lock] = [await open(), await open()];
    await holder.acquireLock('123', 'key', LONG);
    const acquired = inBackground(lock.acquireLock('123', 'key', LONG, LONG));
    // Masters reply in order, so after this round trip the first attempt has failed.
    await lock.acquireLock('123', 'another key', LONG);
    await holder.releaseLock('123', 'key');

    await promptly(acquired, 'the waiter has the lock');
  });

  it("acquire a lock after another instance's lock has expired", async () => {
    const [holder, lock] = [await open(), await open()];
    await holder.acquireLock('123', 'key', 100, LONG);

    await promptly(lock.acquireLock('123', 'key', LONG, LONG), 'the waiter has the lock');
  });

  it('acquire it in order within one instance, without a retry', async () => {
    const lock = await open({ retry_timeout: LONG });
    const served: number[] = [];
    const visit = async (index: number): Promise<void> => {
      await lock.acquireLock('123', 'key', LONG, LONG);
      served.push(index);
      await lock.releaseLock('123', 'key');
    };
    const indices = Array.from({ length: 50 }, (_, index) => index);
    await promptly(Promise.all(indices.map((index) => inBackground(visit(index)))), 'all callers are served');

    expect(served).to.eql(indices);
  });

  it('hold it one at a time across instances', async () => {
    const instances = await Promise.all([open(), open(), open()]);
    let holders = 0;
    const visit = async (lock: RedisLock): Promise<void> => {
      await lock.acquireLock('123', 'key', LONG, LONG);
      holders += 1;
      expect(holders).to.equal(1);
      await new Promise((resolve) => setImmediate(resolve));
      holders -= 1;
      await lock.releaseLock('123', 'key');
    };
    const visits = [0, 1, 2, 3].flatMap(() => instances.map((lock) => inBackground(visit(lock))));

    await promptly(Promise.all(visits), 'all callers are served');
  });

  it('throw LOCK_TIMEOUT when their time is up', async () => {
    await Promise.all(masters.map((master) => setForeignLock(master, 'key')));
    const lock = await open();
    const startedMs = performance.now();
    await thrownBy(lock.acquireLock('123', 'key', LONG, 60), ConflictException, 'LOCK_TIMEOUT');

    expect(performance.now() - startedMs).to.be.at.least(60);
  });
}

for (const size of [1, 3, 5]) {
  describe(`Callers that wait with options.notify off, on ${size} masters`, () => {
    const locks = useLocks();
    const masters = useMasters(size);
    itPolls({ locks, masters, options: { notify: false } });
  });
}

describe('Callers that wait on masters without RESP3', () => {
  const locks = useLocks();
  const masters: RedisServer[] = [];

  before(async () => {
    // Without HELLO, the server behaves like one before Redis 6.
    const args = ['--rename-command', 'HELLO', ''];
    masters.push(...(await Promise.all([0, 1, 2].map(() => RedisServer.start({ args })))));
  });
  afterEach(async () => {
    await Promise.all(masters.map((master) => master.command('FLUSHALL')));
  });
  after(async () => {
    await Promise.all(masters.map((master) => master.stop()));
  });
  itPolls({ locks, masters, options: {} });
});
