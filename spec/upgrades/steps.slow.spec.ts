/** A program that has taken the steps of CHANGELOG.md works with both versions, so it can take them before it updates. */
import { once } from 'node:events';
import { expect } from 'chai';
import * as current from '../../lib';
import { RESERVED_PREFIX } from '../../lib/protocol/constants';
import { codeOf } from '../support/codeOf';
import { addressesOf, GENEROUS_TIMEOUTS, LONG, useMasters } from '../support/locks';
import { rejectionOf } from '../support/waiting';
import { lastRelease } from './releasedVersions';

type Library = typeof current;

describe('After the upgrade steps, with the last release and with this version,', () => {
  const masters = useMasters(1);
  const opened: current.RedisLock[] = [];
  afterEach(() => Promise.all(opened.splice(0).map((lock) => lock.close())));

  /** Creates a lock of each version, which finds the master in this database by discovery. */
  function createBoth(db = 0, options: object = {}): readonly (readonly [Library, current.RedisLock])[] {
    return [lastRelease(), current].map((library) => {
      const { ConfigParams, Descriptor, RedisLock, References } = library;
      const logger = { warn(): void {} };
      const lock = new RedisLock({
        connection: { discovery_key: 'k' },
        options: { ...GENEROUS_TIMEOUTS, logger, ...options },
      });
      const resolveAll = async () => addressesOf(masters).map((address) => ConfigParams.fromValue({ ...address, db }));
      lock.setReferences(References.fromTuples(new Descriptor('app', 'discovery', 'x', 'y', '1.0'), { resolveAll }));
      opened.push(lock);
      return [library, lock] as const;
    });
  }

  it('a timer that calls abort() gives STOPPED with the result', async () => {
    for (const [, lock] of createBoth()) {
      const stop = new AbortController();
      const work = async (): Promise<string> => {
        setTimeout(() => stop.abort(), 1);
        await once(stop.signal, 'abort');
        return 'half';
      };
      const error = await rejectionOf(lock.mutex('key', { stopOn: stop.signal }).withLock(work));

      expect(error).to.include({ code: 'STOPPED', result: 'half' });
    }
  });

  it("a handler recognizes a stop by a framework's signal, whatever its reason", async () => {
    for (const [{ isLockError }, lock] of createBoth()) {
      for (const reason of [undefined, 'left', new Error('cancelled'), new DOMException('late', 'TimeoutError')]) {
        const signal = AbortSignal.abort(reason);
        const error = await rejectionOf(lock.mutex('key', { stopOn: signal }).acquire());

        expect(isLockError(error, 'STOPPED') || error === signal.reason).to.equal(true);
      }
    }
  });

  for (const [title, db, options] of [
    ['without options.db_num', 0, {}],
    ['with options.db_num and the same db from discovery', 2, { db_num: 2 }],
  ] as const) {
    it(`a lock ${title} has one holder, in that database`, async () => {
      const leases = [];
      for (const [, lock] of createBoth(db, options)) leases.push(await lock.mutex('key').tryAcquire());

      expect(leases.map((lease) => lease !== null)).to.eql([true, false]);
      expect(
        await masters[0]?.command('EVAL', `redis.call('select', ${db}) return redis.call('exists', 'key')`, 0),
      ).to.equal(1);
      await leases[0]?.release();
    });
  }

  it('a full master gives null or NO_QUORUM for a reserved key', async () => {
    const locks = createBoth().map(([, lock]) => lock);
    await Promise.all(locks.map((lock) => lock.open(null)));
    await masters[0]?.command('SET', 'key', `${RESERVED_PREFIX}a-waiter`, 'PX', LONG);
    await masters[0]?.command('CONFIG', 'SET', 'maxmemory', 1);
    const [before, after] = await Promise.all(locks.map((lock) => codeOf(lock.mutex('key').tryAcquire())));
    await masters[0]?.command('CONFIG', 'SET', 'maxmemory', 0);

    expect(before).to.be.oneOf([null, 'NO_QUORUM']);
    expect(after).to.equal('NO_QUORUM');
  });

  it('a log filter for both phrases finds the debug line of a timeout', async () => {
    const lines: string[] = [];
    const logger = { warn(): void {}, debug: (...parts: unknown[]) => lines.push(parts.join(' ')) };
    await masters[0]?.command('SET', 'key', 'a-holder', 'PX', LONG);
    for (const [, lock] of createBoth(0, { logger })) await rejectionOf(lock.mutex('key', { timeout: 0 }).acquire());

    const found = lines.flatMap((line) => /Timed out (?:after|acquiring)/.exec(line) ?? []);
    expect(found).to.eql(['Timed out after', 'Timed out acquiring']);
  });
});
