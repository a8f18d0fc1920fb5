import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect } from 'chai';
import { ConfigException, ConnectionException, InvalidStateException } from 'pip-services4-commons-node';
import { Descriptor, References, type RedisLock } from '../../../lib';
import { LIFECYCLE } from '../../../lib/api/internalMembers';
import { addressesOf, collectWarnings, LONG, thrownBy, useLocks, useMasters } from '../../support/locks';
import { until } from '../../support/until';
import { inBackground, promptly } from '../../support/waiting';

/** Long enough that an attempt to open is still running when a call that does not wait for it has failed. */
const CONNECT_TIMEOUT_MS = 2_000;

describe('outage_timeout, if Redis has been down since the process started', () => {
  const locks = useLocks();
  const masters = useMasters(3);

  const create = (size: number, options: object): RedisLock =>
    locks.create({ connections: addressesOf(masters.slice(0, size)), options }, collectWarnings([]));
  const giveUp = (call: Promise<unknown>) =>
    promptly(thrownBy(call, ConnectionException, 'NO_QUORUM'), 'the call gives up');
  const request = (lock: RedisLock, context: string | null = null): Promise<string> =>
    lock.mutex('price', { timeout: LONG, context }).withLock(() => 'locked');

  const outages: readonly [title: string, size: number, cause: () => Promise<unknown> | undefined][] = [
    ['its only master is dead', 1, () => masters[0]?.kill()],
    ['its only master hangs', 1, () => masters[0]?.pause()],
    ['two of three masters are dead', 3, () => Promise.all([masters[0]?.kill(), masters[1]?.kill()])],
  ];
  for (const [title, size, cause] of outages) {
    it(`lets only the first call wait for the connection while ${title}, and notices the return`, async () => {
      await cause();
      const lock = create(size, { outage_timeout: 0, connect_timeout: CONNECT_TIMEOUT_MS });
      await giveUp(request(lock));

      const { read } = lock.readWriteLock('price', { timeout: LONG });
      const calls = [request(lock), read.acquire(), lock.semaphore('s', 2).tryAcquire(), lock.inspect('price')];
      await Promise.all(calls.map(giveUp));
      expect(lock[LIFECYCLE].kind).to.equal('opening');

      await Promise.all(masters.map((master) => master.resume().then(() => master.start())));
      await until(async () => (await request(lock).catch(() => null)) === 'locked', 'a call gets the lock');
    });
  }

  it('fails later calls at once, with their own trace id and the cause, while the first is still waiting', async () => {
    await masters[0]?.kill();
    const lock = create(1, { outage_timeout: 0, connect_timeout: LONG });
    const first = inBackground(request(lock));
    const error = await giveUp(request(lock, 'second'));
    // The opening also reviews its waiters periodically, which could end one of these calls in time by chance.
    for (let count = 0; count < 3; count++) {
      const outcome = request(lock).catch(() => 'failed');
      expect(await Promise.race([outcome, nextTurn('waiting')])).to.equal('failed');
    }
    await masters[0]?.start();

    expect(error.trace_id).to.equal('second');
    expect(error.message).to.include('ECONNREFUSED');
    expect(await first).to.equal('locked');
  });

  it('lets a call wait for the connection if an earlier opening has failed for another reason', async () => {
    await masters[0]?.kill();
    let discovered: readonly object[] = [];
    const discovery = { resolveAll: async () => discovered };
    const lock = locks.create(
      { connection: { discovery_key: 'masters' }, options: { outage_timeout: 0, connect_timeout: LONG } },
      References.fromTuples(new Descriptor('app', 'discovery', 'test', 'default', '1.0'), discovery),
    );
    await thrownBy(request(lock), ConfigException, 'BAD_CONNECTION');
    discovered = addressesOf(masters.slice(0, 1));
    const first = inBackground(request(lock));
    await giveUp(request(lock));
    await masters[0]?.start();

    expect(await first).to.equal('locked');
  });

  it('ends a call at the limit, and not before, if that is shorter than connect_timeout', async () => {
    await masters[0]?.kill();
    const lock = create(1, { outage_timeout: 300, connect_timeout: LONG });
    lock.isReady();
    const startedMs = performance.now();
    await giveUp(request(lock));

    expect(performance.now() - startedMs).to.be.at.least(300);
  });

  it('does not fail concurrent first calls while Redis is up, or while only a minority is down', async () => {
    await masters[2]?.kill();
    const lock = create(3, { outage_timeout: 0, node_timeout: 1_000, connect_timeout: 4_000 });

    expect(await Promise.all([request(lock), request(lock)])).to.eql(['locked', 'locked']);
  });

  it('stops connecting in the background at close', async () => {
    await masters[0]?.kill();
    const lock = create(1, { outage_timeout: 0, connect_timeout: LONG });
    const first = inBackground(request(lock));
    await giveUp(request(lock));
    await lock.close();

    await thrownBy(first, InvalidStateException, 'CLOSED');
    expect(lock[LIFECYCLE].kind).to.equal('closed');
  });
});
