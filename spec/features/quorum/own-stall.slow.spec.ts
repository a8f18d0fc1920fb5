import { expect } from 'chai';
import { ConnectionException } from 'pip-services4-commons-node';
import { createSandbox } from 'sinon';
import type { Lease, RedisLock } from '../../../lib';
import { Master } from '../../../lib/master/Master';
import type { Script } from '../../../lib/protocol/Script';
import { GUARD_KEY, ROUND_LIMIT_MS } from '../../../lib/protocol/constants';
import { EXTEND } from '../../../lib/protocol/extend';
import { WRITE_FENCING_TOKEN } from '../../../lib/protocol/fencing';
import { ACQUIRE_MUTEX } from '../../../lib/protocol/lockKinds';
import { RELEASE } from '../../../lib/protocol/release';
import { VERIFY } from '../../../lib/protocol/verify';
import { openSettled, useServers } from '../../support/admission';
import { blockEventLoop } from '../../support/block';
import { existsOnAll, existsOnNone, LONG, thrownBy, useLocks } from '../../support/locks';
import { until } from '../../support/until';

describe('A round during which this process stalls', () => {
  const sandbox = createSandbox();
  afterEach(() => sandbox.restore());
  const locks = useLocks();
  const masters = useServers(3);
  const open = (options: object = {}): Promise<RedisLock> => openSettled(locks, masters, options);

  /**
   * Stalls this process right after it has sent a script to all masters, in the next `count` rounds with that script.
   *
   * @returns a function that says how many such rounds have been sent
   */
  function stallIn(script: Script, count = 1, stallMs = ROUND_LIMIT_MS + 50): () => number {
    let sent = 0;
    for (const method of ['run', 'runAcquire', 'runWithoutAdmission'] as const) {
      const run = sandbox.stub(Master.prototype, method);
      run.callsFake(function (this: Master, ...args) {
        const reply = run.wrappedMethod.apply(this, args);
        if (args[0] !== script) return reply;
        sent += 1;
        if (sent % masters.length === 0 && sent <= count * masters.length) blockEventLoop(stallMs);
        return reply;
      });
    }
    return () => sent / masters.length;
  }

  async function hold(): Promise<Lease> {
    const lease = await (await open()).mutex('key', { ttl: LONG }).acquire();
    await until(() => existsOnAll(masters, 'key'), 'every master has the lock');
    return lease;
  }

  /** Puts the masters' fencing counters ahead of the clock, so that a token needs a second round. */
  async function raiseFencingCounters(): Promise<number> {
    const highest = (Date.now() + 3_600_000) * 1000;
    await Promise.all(masters.map((master) => master.command('HSET', GUARD_KEY, 'highest', highest)));
    return highest;
  }

  it('is repeated for an acquire, even if the stall outlasts the restart_guard', async () => {
    const lock = await open({ restart_guard: 2_000 });
    stallIn(ACQUIRE_MUTEX, 1, 3_000);

    expect(await lock.tryAcquireLock(null, 'key', LONG)).to.equal(true);
  });

  it('is repeated for the second round of a fencing token', async () => {
    const lock = await open();
    const highest = await raiseFencingCounters();
    stallIn(WRITE_FENCING_TOKEN);
    const lease = await lock.mutex('key', { ttl: LONG, fencing: true }).tryAcquire();

    expect(lease?.fencingToken).to.be.above(highest);
  });

  it('is repeated for an adoption', async () => {
    const [worker, lease] = [await open(), await hold()];
    stallIn(EXTEND);

    expect((await worker.adoptLease(null, lease.handOver())).isValid()).to.equal(true);
  });

  it('is repeated for an extension', async () => {
    const lease = await hold();
    stallIn(EXTEND);
    await lease.extend(2 * LONG);

    expect(lease.remaining()).to.be.above(LONG);
  });

  it('is repeated only once, and the error then says that it was late', async () => {
    const [worker, lease] = [await open(), await hold()];
    const rounds = stallIn(EXTEND, 3);
    const error = await thrownBy(worker.adoptLease(null, lease.handOver()), ConnectionException, 'NO_QUORUM');

    expect(error.cause).to.have.property('kind', 'late');
    expect(rounds()).to.equal(2);
  });

  it('counts for a verification, which has no time limit', async () => {
    const lease = await hold();
    await Promise.all(masters.map((master) => master.command('DEL', 'key')));
    stallIn(VERIFY);
    await lease.verify();

    expect(lease.error).to.have.property('code', 'LOCK_LOST');
  });

  it('counts for a release, which has no time limit', async () => {
    const lease = await hold();
    stallIn(RELEASE);

    expect((await lease.release()).kind).to.equal('released');
    await until(() => existsOnNone(masters, 'key'), 'no master has the lock');
  });
});
