/** An instance that has waited once sends its waiter id with every later call, although most keys have no wait queue. */
import { expect } from 'chai';
import type { RedisLock } from '../../../lib';
import { QUEUE_PREFIX, RESERVED_PREFIX } from '../../../lib/protocol/constants';
import { LONG, useLocks, useMasters } from '../../support/locks';
import type { Master } from '../../support/Master';
import { until } from '../../support/until';
import { inBackground, keysOn, NO_POLLING, untilWaiting, waitersOn } from '../../support/waiting';

const QUEUE = `${QUEUE_PREFIX}key`;
const WAIT = { ttl: LONG, timeout: LONG };

/** Each kind of lock, with the number of keys that it locks. */
const KINDS = [
  ['mutex', 1, (lock: RedisLock) => lock.mutex('key', WAIT)],
  ['lock on several keys', 3, (lock: RedisLock) => lock.mutex(['first', 'key', 'last'], WAIT)],
  ['permit', 1, (lock: RedisLock) => lock.semaphore('key', 1, WAIT)],
  ['read lock', 1, (lock: RedisLock) => lock.readWriteLock('key', WAIT).read],
] as const;

describe('An instance that has waited once', () => {
  const masters = useMasters(1);
  const open = useLocks().opener(masters, NO_POLLING);
  const master = (): Master => masters[0] ?? expect.fail('no master');
  let lock: RedisLock, other: RedisLock;
  /** The id under which `lock` waits for a mutex. */
  let waiterId: string;

  beforeEach(async () => {
    [lock, other] = await Promise.all([open(), open()]);
    const held = await other.mutex('busy', WAIT).acquire();
    const waiting = inBackground(lock.mutex('busy', WAIT).withLock(() => {}));
    await untilWaiting(masters, 'busy');
    waiterId = (await waitersOn(master(), 'busy'))[0] ?? expect.fail('no waiter');
    await held.release();
    await waiting;
  });

  /** How often the master ran each command for one acquire and release, including the commands within scripts. */
  async function commandsOf(target: Pick<ReturnType<RedisLock['mutex']>, 'withLock'>): Promise<Record<string, number>> {
    // The first use may have to load a script.
    await target.withLock(() => {});
    await master().command('CONFIG', 'RESETSTAT');
    await target.withLock(() => {});
    const stats = String(await master().command('INFO', 'commandstats'));
    const counts = [...stats.matchAll(/^cmdstat_(?!ping|info)(\w+):calls=(\d+)/gm)];
    return Object.fromEntries(counts.map(([, name = '', calls]) => [name, Number(calls)]));
  }

  for (const [kind, keyCount, lockOf] of KINDS) {
    it(`only checks that a free ${kind} has no wait queue`, async () => {
      const { exists: checksBefore = 0, ...before } = await commandsOf(lockOf(other));
      const { exists: checks = 0, ...after } = await commandsOf(lockOf(lock));

      expect(after).to.eql(before);
      expect(checks - checksBefore).to.be.within(1, kind === 'mutex' ? 1 : 2 * keyCount);
    });

    for (const [left, deleted] of [
      ['keepalive', QUEUE],
      ['queue entry', `${QUEUE} *`],
    ] as const) {
      it(`removes its ${left} when it gets a free ${kind}, even if nothing else is left of its wait`, async () => {
        await (kind === 'permit' ? lockOf(other) : other.mutex('key', WAIT)).acquire();
        const poller = await open({ notify: false, retry_timeout: 50 });
        const waiting = inBackground(lockOf(poller).acquire());
        await until(async () => (await master().command('EXISTS', QUEUE)) === 1, 'the caller is queued');
        const keys = [...(await keysOn(masters, deleted)), ...(await keysOn(masters, 'key*'))];
        await master().command('DEL', 'first', ...keys);
        await waiting;

        expect(await keysOn(masters, `${QUEUE}*`)).to.eql([]);
      });
    }
  }

  it('does no work on a wait queue when it joins and leaves other readers', async () => {
    await other.readWriteLock('key', WAIT).read.acquire();
    const commands = await commandsOf(lock.readWriteLock('key', WAIT).read);

    expect(commands).to.include.keys('set').and.not.to.have.any.keys('zrem', 'zrange', 'zpopmin', 'del');
  });

  it('cancels its reservation with its release if the master has missed the grant and has no queue', async () => {
    const lease = await lock.mutex('key', WAIT).acquire();
    await master().command('SET', 'key', RESERVED_PREFIX + waiterId);
    await lease.release();

    expect(await master().command('GET', 'key')).to.equal(null);
  });
});
