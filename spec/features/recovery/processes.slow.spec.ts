import { randomUUID } from 'node:crypto';
import { expect } from 'chai';
import type { RedisLock } from '../../../lib';
import { GUARD_KEY } from '../../../lib/protocol/constants';
import { encodeClaim } from '../../../lib/protocol/guardRecord';
import { membershipField } from '../../../lib/protocol/guardScripts';
import { hostTimestamp } from '../../../lib/admission/hostClock';
import { addressesOf, existsOnAll, GENEROUS_TIMEOUTS, LONG, useLocks, useMasters } from '../../support/locks';
import type { Master } from '../../support/Master';
import { untilReady } from '../../support/readiness';
import { useSlowRecoveries } from '../../support/slowRecoveries';
import { until } from '../../support/until';
import { Contender } from './fixtures/Contender';
import { copyClaimOn, incarnationOf, membershipIdsOf, admissionOf } from '../../support/guardRecords';

describe('The recovery of a master that several processes use', function () {
  this.timeout(300_000);

  const locks = useLocks();
  useSlowRecoveries();
  const masters = useMasters(3);
  const processes: Contender[] = [];
  afterEach(async () => {
    await Promise.all(processes.splice(0).map((contender) => contender.kill()));
  });

  const config = (): Record<string, unknown> => ({ connections: addressesOf(masters), options: GENEROUS_TIMEOUTS });
  const first = (): Master => masters[0] ?? expect.fail('there is no master');
  const stateOf = (lock: RedisLock): unknown => lock.getStatus().masters[0]?.state;
  const start = async (): Promise<Contender> => {
    const contender = await Contender.start();
    processes.push(contender);
    await contender.open(1, config());
    return contender;
  };
  /** Opens an instance in this process, and acquires the key `held`. */
  const openHolder = async (): Promise<RedisLock> => {
    const lock = await locks.open(config());
    await untilReady(lock);
    await lock.acquireLock('123', 'held', LONG);
    await until(() => existsOnAll(masters, 'held'), 'every master has the lock');
    return lock;
  };
  /** Flushes the first master, and lets only the contender detect the data loss. */
  const loseDataSeenBy = async (contender: Contender): Promise<void> => {
    await first().command('FLUSHALL');
    expect(await contender.attempt('held', LONG, 1)).to.include({ granted: 0 });
    await until(async () => (await admissionOf(first())) === 'recovering', 'the data loss is known');
  };

  it('is finished by another process if the first one is killed before the copy', async () => {
    // Open the holder last. A child can take seconds to start, and the holder's first periodic read of the guard record
    // would then detect the flush too early.
    const [contender, lock] = [await start(), await openHolder()];
    await loseDataSeenBy(contender);
    processes.splice(0);
    await contender.kill();
    const incarnation = await incarnationOf(first());
    expect({ admission: await admissionOf(first()), claim: await copyClaimOn(first()) }).to.eql({
      admission: 'recovering',
      claim: '',
    });
    expect(stateOf(lock)).to.equal('ready');
    await until(async () => {
      await lock.acquireLock('123', 'another key', LONG);
      await lock.releaseLock('123', 'another key');
      return stateOf(lock) === 'recovering';
    }, 'the other process knows of the data loss');
    await until(() => stateOf(lock) === 'ready', 'the master is ready');

    expect({ admission: await admissionOf(first()), incarnation: await incarnationOf(first()) }).to.eql({
      admission: 'admitted',
      incarnation: incarnation,
    });
    expect(await existsOnAll(masters, 'held')).to.equal(true);
  });

  it('is finished by another process if the first one dies while it holds the copy claim', async () => {
    const lock = await openHolder();
    const other = await locks.open(config());
    await first().command('FLUSHALL');
    await other.tryAcquireLock('123', 'another key', LONG);
    await until(async () => (await admissionOf(first())) === 'recovering', 'the data loss is known');
    const [membershipId = ''] = await membershipIdsOf(first());
    const abandonedClaim = encodeClaim({ processId: randomUUID(), renewedAt: hostTimestamp() });
    await first().command('HSET', GUARD_KEY, `claim${membershipField(membershipId)}`, abandonedClaim);
    await until(() => stateOf(other) === 'ready', 'the master is ready');

    expect(await admissionOf(first())).to.equal('admitted');
    expect(await existsOnAll(masters, 'held')).to.equal(true);
    expect(lock.getStatus().held).to.equal(1);
  });

  it('happens once when several processes take part', async () => {
    const lock = await openHolder();
    const others = await Promise.all([start(), start()]);
    await first().command('FLUSHALL');
    const attempts = await Promise.all(others.map((contender) => contender.attempt('held', LONG, 5)));
    await until(async () => (await admissionOf(first())) === 'admitted', 'the master has recovered');
    attempts.push(...(await Promise.all(others.map((contender) => contender.attempt('held', LONG, 5)))));

    expect(attempts.map(({ granted }) => granted)).to.deep.equal([0, 0, 0, 0]);
    expect(await existsOnAll(masters, 'held')).to.equal(true);
    expect(lock.getStatus().held).to.equal(1);
  });

  it('is not repeated by a process that was suspended before the copy', async () => {
    const [lock, contender] = [await openHolder(), await start()];
    await loseDataSeenBy(contender);
    contender.pause();
    try {
      await until(async () => {
        await lock.acquireLock('123', 'another key', LONG);
        await lock.releaseLock('123', 'another key');
        return stateOf(lock) === 'recovering';
      }, 'the other process knows of the data loss');
      await until(() => stateOf(lock) === 'ready', 'the master is ready');
      await lock.releaseLock('123', 'held');
      const incarnation = await incarnationOf(first());
      contender.resume();
      let round = 0;
      await until(async () => {
        round += 1;
        expect(await contender.attempt(`free ${round}`, LONG, 1)).to.include({ granted: 1 });
        return (await first().command('EXISTS', `free ${round}`)) === 1;
      }, 'the first master has the lock');

      expect({ admission: await admissionOf(first()), incarnation: await incarnationOf(first()) }).to.eql({
        admission: 'admitted',
        incarnation: incarnation,
      });
      expect(await first().command('EXISTS', 'held')).to.equal(0);
    } finally {
      contender.resume();
    }
  });
});
