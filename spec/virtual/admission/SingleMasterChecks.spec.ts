import { expect } from 'chai';
import { Redis } from 'ioredis';
import { spy, stub } from 'sinon';
import { type Lease, oncePer, type RedisLock } from '../../../lib';
import { heartbeatIntervalMs } from '../../../lib/admission/membership';
import { closeSharedLocks } from '../../../lib/compat/sharedLocks';
import { GRACE_MS, GUARD_KEY, RUN_MARKER_SUFFIX } from '../../../lib/protocol/constants';
import { Rounds } from '../../../lib/quorum/Rounds';
import Redlock, { Lock } from '../../../lib/redlock';
import type { SimulatedServer } from '../../simulation/server/SimulatedServer';
import { GUARD_MS, hasKey, useVirtualMasters } from '../../support/virtualMasters';
import { useYoungServers } from '../../support/youngServers';

const TTL_MS = 600_000;
const MINUTE_MS = 60_000;
const CHECK_MS = heartbeatIntervalMs(GUARD_MS);
const QUIET = { logger: { warn() {}, error() {} } };

const keysOf = (count: number, name = 'key'): string[] => Array.from({ length: count }, (_, n) => `${name} ${n}`);

describe('The checks of the locks on a single master', () => {
  const masters = useVirtualMasters();
  useYoungServers();
  let server: SimulatedServer;
  let lock: RedisLock;
  beforeEach(async () => {
    masters.disguiseTimers();
    server = masters.at(0);
    lock = await masters.open(QUIET, 1);
  });

  const acquire = (keys: string | string[], options = {}): Promise<Lease> =>
    masters.run(lock.acquireLease(null, keys, TTL_MS, options));
  const acquireAll = (keys: readonly string[]): Promise<Lease[]> =>
    masters.run(Promise.all(keys.map((key) => lock.acquireLease(null, key, TTL_MS))));
  const del = (...keys: readonly string[]): void => keys.forEach((key) => server.keyspace.delete(key));

  async function restart(data: 'kept' | 'lost' = 'lost'): Promise<void> {
    server.crash();
    server.start(data);
    await masters.advance(2 * GRACE_MS);
  }

  /** Takes locks, deletes them, and waits for the check that finds that. */
  async function deleteLocks(...keys: readonly string[]): Promise<void> {
    const leases = await acquireAll(keys);
    del(...keys);
    await masters.advanceUntil(() => leases.every((lease) => !lease.isValid()), MINUTE_MS);
  }

  async function restoresPlainLocks(): Promise<boolean> {
    const lease = await acquire('plain');
    await restart();
    return (await masters.run(lease.release())).kind === 'released';
  }

  /** How many locks each of the next checks names. */
  async function sizesOfChecks(count: number): Promise<readonly number[]> {
    const receive = spy(server, 'receive');
    const sizes: number[] = [];
    while (sizes.length < count) {
      receive.resetHistory();
      await masters.advance(CHECK_MS);
      sizes.push(receive.args.flatMap(([, text]) => text.match(/\n(key|held) \d+\r/g) ?? []).length);
    }
    receive.restore();
    return sizes;
  }

  it('notice a deleted lock at once, although the process has a thousand run markers', async () => {
    const jobs = keysOf(1_000, 'job').map((key) => oncePer(lock.mutex(key), TTL_MS, () => {}));
    await masters.run(Promise.all(jobs), GUARD_MS);
    const { signal } = await acquire('key');
    await masters.advance(2 * CHECK_MS);
    del('key');
    await masters.advance(1.5 * CHECK_MS);

    expect(signal.aborted).to.equal(true);
  });

  describe('cost', () => {
    it('an idle holder one script for each interval, with a few of its locks', async () => {
      await acquireAll(keysOf(200));
      // The first check has to send the script's source too.
      await masters.advance(1.5 * CHECK_MS);

      expect(await sizesOfChecks(3)).to.eql([10, 10, 10]);
    });

    it('nothing while the process has only run markers', async () => {
      await masters.run(oncePer(lock.mutex('job'), TTL_MS, () => {}));
      await masters.advance(CHECK_MS / 2);
      const receive = spy(server, 'receive');
      await masters.advance(MINUTE_MS);

      expect(receive.callCount).to.equal(0);
    });

    it('nothing on a server that hides its restarts', async () => {
      stub(server, 'runId').get(() => '');
      await restart();
      await acquire('key 0');

      expect(await sizesOfChecks(2)).to.eql([0, 0]);
    });

    it('more while locks are missing, and as before once they have caught up', async () => {
      await acquireAll(keysOf(40, 'held'));
      const operator = await masters.open(QUIET, 1);
      const leases = await acquireAll(keysOf(400));
      await masters.run(Promise.all(keysOf(400).map((key) => operator.forceRelease(key))));
      // Ten at a time, this would take 44 checks.
      await masters.advanceUntil(() => leases.every((lease) => !lease.isValid()), 15 * CHECK_MS);
      await masters.advance(2.5 * CHECK_MS);

      expect(await sizesOfChecks(2)).to.eql([10, 10]);
    });
  });

  describe('stop the write-back of unrenewed locks', () => {
    it('after two deletions, but not that of renewed locks and run markers', async () => {
      await deleteLocks('first');
      await deleteLocks('second');
      await acquire('renewed', { autoRenew: true });
      await masters.run(oncePer(lock.mutex('job'), TTL_MS, () => {}));

      expect(await restoresPlainLocks()).to.equal(false);
      expect(server.keyspace.keys()).to.include.members(['renewed', `job${RUN_MARKER_SUFFIX}`]);
    });

    it('after the deletion of two locks that it has written back', async () => {
      await acquireAll(keysOf(2));
      await restart();
      del(...keysOf(2));
      await masters.advance(2 * CHECK_MS);

      expect(await restoresPlainLocks()).to.equal(false);
    });

    it('after two deletions of the same key', async () => {
      await deleteLocks('key');
      await deleteLocks('key');

      expect(await restoresPlainLocks()).to.equal(false);
    });

    for (const [checksMs, isRestored] of [
      [MINUTE_MS - 3 * CHECK_MS, false],
      [MINUTE_MS + CHECK_MS, true],
    ] as const) {
      it(`${isRestored ? 'no longer' : 'still'} after ${checksMs / 1000} s of checks without a further one`, async () => {
        await acquire('held');
        await deleteLocks('first', 'second');
        await masters.advance(MINUTE_MS / 2);
        await deleteLocks('third');
        await masters.advance(checksMs);

        expect(await restoresPlainLocks()).to.equal(isRestored);
      });
    }

    it('through a pause in which the process holds no lock', async () => {
      await deleteLocks('first', 'second');
      await masters.advance(2 * MINUTE_MS);

      expect(await restoresPlainLocks()).to.equal(false);
    });

    it('although it takes more than a minute to check the held locks ten at a time', async () => {
      await deleteLocks('first', 'second');
      await acquireAll(keysOf(1_000, 'held'));
      await acquire('third');
      del('third');
      await masters.advance(MINUTE_MS + 5 * CHECK_MS);

      expect(await restoresPlainLocks()).to.equal(false);
    });
  });

  describe('keep the write-back of unrenewed locks', () => {
    async function expectRestoringAfterChecks(): Promise<void> {
      await masters.advance(4 * CHECK_MS);
      expect(await restoresPlainLocks()).to.equal(true);
    }

    it('after deletions that are more than a minute apart', async () => {
      await acquire('held');
      await deleteLocks('first');
      await masters.advance(MINUTE_MS + CHECK_MS);
      await deleteLocks('second');
      await expectRestoringAfterChecks();
    });

    it('after the deletion of one lock with several keys', async () => {
      await acquire(['a', 'b']);
      del('a', 'b');
      await expectRestoringAfterChecks();
    });

    it('after the deletion of one key with many readers', async () => {
      for (let reader = 0; reader < 25; reader++) await acquire('key', { shared: true });
      del('key');
      await expectRestoringAfterChecks();
    });

    it('after the deletion of renewed locks and of run markers', async () => {
      await acquire('held');
      for (const key of keysOf(2)) {
        await acquire(key, { autoRenew: true });
        await masters.run(oncePer(lock.mutex(`job ${key}`), TTL_MS, () => {}));
        del(key, `job ${key}${RUN_MARKER_SUFFIX}`);
      }
      await expectRestoringAfterChecks();
    });

    it('after forced releases', async () => {
      const operator = await masters.open(QUIET, 1);
      await acquireAll(keysOf(2));
      for (const key of keysOf(2)) await masters.run(operator.forceRelease(key));
      await expectRestoringAfterChecks();
    });

    it('after hand-overs that overtake a check', async () => {
      const leases = await acquireAll(keysOf(2));
      const receive = stub(server, 'receive').callsFake((connection, text) => {
        // The adopting process is faster than the check, and has replaced the tokens.
        for (const lease of leases.splice(0)) del(...lease.handOver().keys);
        receive.wrappedMethod.call(server, connection, text);
      });
      await masters.advanceUntil(() => leases.length === 0);
      await expectRestoringAfterChecks();
    });

    const MISSED_WRITE_BACKS: Record<string, () => unknown> = {
      // Another process has started the period, which is over by now.
      'the period was over': () => server.keyspace.set(GUARD_KEY, new Map([['graceServer', server.runId]])),
      'the period ended before the write-back arrived': () => {
        const receive = stub(server, 'receive').callsFake((connection, text) => {
          if (text.includes('\nkey 0\r')) {
            receive.restore();
            server.keyspace.set(GUARD_KEY, new Map([['graceServer', server.runId]]));
          }
          receive.wrappedMethod.call(server, connection, text);
        });
      },
    };

    for (const [reason, missWriteBack] of Object.entries(MISSED_WRITE_BACKS)) {
      it(`after a restart has lost locks because ${reason}, and their verification has failed`, async () => {
        const leases = await acquireAll(keysOf(2));
        const verifyLost = stub(Rounds.prototype, 'verifyLost').resolves(false);
        try {
          server.crash();
          server.start('lost');
          missWriteBack();
          await masters.advanceUntil(() => verifyLost.callCount === leases.length);
        } finally {
          verifyLost.restore();
        }
        expect(hasKey(server, 'key 0')).to.equal(false);
        await expectRestoringAfterChecks();
      });
    }
  });

  describe('of the drop-in class', () => {
    let owner: Redlock;
    let worker: Redlock;
    beforeEach(() => {
      const options = { ...QUIET, restart_guard: GUARD_MS };
      const create = (): Redlock => new Redlock([new Redis({ host: 'm0', lazyConnect: true })], { options });
      [owner, worker] = [create(), create()];
    });
    afterEach(() => masters.run(Promise.all([owner, worker].map(({ clients }) => closeSharedLocks(clients)))));

    const byValue = ({ resources, value }: Lock): Lock => new Lock(worker, resources, value, [], Infinity);

    const ENDINGS: Record<string, (held: Lock) => Promise<unknown>> = {
      'a release by value': (held) => byValue(held).release(),
      'a release by value that is repeated': (held) =>
        Promise.allSettled([byValue(held).release(), byValue(held).release()]),
      'a release by value while the server is unreachable': (held) => {
        // This closes the connections, and keeps the server's run id.
        server.crash();
        setTimeout(() => (server.isUp = true), 500);
        return byValue(held).release();
      },
      'an extension by value and its release': async (held) => (await byValue(held).extend(TTL_MS)).release(),
      'a shortening by value and its release': async (held) => (await byValue(held).extend(100)).release(),
      'a late release of a lock that its owner has extended again': async (held) => {
        const extended = await byValue(await held.extend(100)).extend(100);
        await owner.extend(Object.assign(held, { expiration: Infinity }), TTL_MS);
        await new Promise((resolve) => setTimeout(resolve, 200));
        await extended.release();
      },
      'a shortening by value': (held) => byValue(held).extend(100),
      "an extension by value and the owner's release": async (held) => {
        await byValue(held).extend(TTL_MS);
        await held.release();
      },
    };

    /** Both processes hold 30 locks, so that the checks come to the others only after a few seconds. */
    async function endTwoLocks(end: (held: Lock) => Promise<unknown>): Promise<void> {
      const holdSome = (redlock: Redlock, name: string): Promise<unknown> =>
        Promise.all(keysOf(30, name).map((key) => redlock.acquire([key], TTL_MS)));
      await masters.run(Promise.all([holdSome(owner, 'owner'), holdSome(worker, 'worker')]));
      for (const key of keysOf(2)) await masters.run(owner.acquire([key], TTL_MS).then(end));
    }

    for (const [ending, end] of Object.entries(ENDINGS)) {
      it(`keep the write-back in both processes after ${ending}`, async () => {
        await endTwoLocks(end);
        await masters.advance(8 * CHECK_MS);
        await restart();

        expect(['owner 0', 'worker 0', 'key 1'].map((key) => hasKey(server, key))).to.eql([true, true, false]);
      });
    }

    for (const [ending, end] of Object.entries(ENDINGS).slice(0, -2)) {
      it(`need not notice ${ending} for a restart with data to leave the key free`, async () => {
        await endTwoLocks(end);
        await masters.advance(1.1 * GRACE_MS);
        await restart('kept');

        expect(keysOf(2).filter((key) => hasKey(server, key))).to.eql([]);
      });
    }

    it('speed up for locks that were extended by value, so that a restart revives none that has ended', async () => {
      const keys = keysOf(400);
      const locks = await masters.run(Promise.all(keys.map((key) => owner.acquire([key], TTL_MS))));
      await masters.run(Promise.all(locks.map((held) => byValue(held).extend(TTL_MS))));
      await masters.run(Promise.all(locks.map((held) => held.release())));
      // Ten at a time, this would take 40 checks.
      await masters.advance(8 * CHECK_MS);
      await restart();

      expect(keys.filter((key) => hasKey(server, key))).to.eql([]);
    });

    it("do not speed up for locks that have another library's values", async () => {
      for (const key of keysOf(100)) server.keyspace.set(key, key.replace(' ', ''), server.clockMs() + TTL_MS);
      const extend = (key: string): Promise<Lock> =>
        new Lock(worker, [key], key.replace(' ', ''), [], Infinity).extend(TTL_MS);
      await masters.run(Promise.all(keysOf(100).map(extend)));
      await masters.advance(1.5 * CHECK_MS);

      // Each of these locks is also verified.
      expect(await sizesOfChecks(2)).to.eql([20, 20]);
    });

    it('keep a lock whose value the program has passed as a number', async () => {
      server.keyspace.set('key', '17', server.clockMs() + TTL_MS);
      const extended = await masters.run(new Lock(worker, ['key'], 17 as never, [], Infinity).extend(TTL_MS));
      await masters.advance(2 * CHECK_MS);
      await masters.run(extended.release());

      expect(hasKey(server, 'key')).to.equal(false);
    });

    it('are not needed to write back only the later of two locks on a key', async () => {
      await masters.run(owner.acquire(['a', 'b'], TTL_MS));
      del('a', 'b');
      const later = await masters.run(owner.acquire(['a'], TTL_MS));
      await restart('kept');

      expect([server.keyspace.get('a')?.value, hasKey(server, 'b')]).to.eql([later.value, false]);
    });
  });
});
