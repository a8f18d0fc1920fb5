import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'chai';
import { Cluster } from 'ioredis';
import { createCluster } from 'redis';
import OldRedlock from 'redlock';
import { spy } from 'sinon';
import { RedisLock } from '../../../lib';
import { LUA } from '../../../lib/protocol/scripts.generated';
import { MAX_CONCURRENT_ROUNDS } from '../../../lib/quorum/limits/RoundLimiter';
import Redlock, { ExecutionError, Lock, ResourceLockedError } from '../../../lib/redlock';
import type { ClusterNode } from '../../support/cluster/ClusterNode';
import { moveSlot } from '../../support/cluster/moveSlot';
import { RedisCluster } from '../../support/cluster/RedisCluster';
import { until } from '../../support/until';
import { GENEROUS_TIMEOUTS } from '../../support/locks';

/** Longer than any test. */
const LONG = 600_000;
/** Long enough to renew a lock on a busy machine. */
const SHORT = 3_000;
const ONCE = { retryCount: 0 };
const PATIENT = { retryCount: -1, retryDelay: 20, retryJitter: 5 };

/** Resolves to whether the call succeeded. Any error but an `ExecutionError` fails the test. */
const succeeds = (call: Promise<unknown>): Promise<boolean> =>
  call.then(
    () => true,
    (error: Error) => (error.name === 'ExecutionError' ? false : Promise.reject(error)),
  );

describe('Redlock on a Redis Cluster, next to hosts that run the redlock package', () => {
  let cluster: RedisCluster;
  let redis: Cluster;
  let oldHost: OldRedlock;
  let newHost: Redlock;
  /** Holds only the keys in the voting slots, and not the plain ones. */
  let quorumOnly: RedisLock;
  const clients: Cluster[] = [];

  function connect(
    options: { keyPrefix?: string; redisOptions?: { username: string; password: string } } = {},
  ): Cluster {
    const client = new Cluster([{ host: '127.0.0.1', port: cluster.nodes[0]?.port }], options);
    clients.push(client);
    return client;
  }
  const oldHostOn = (client: Cluster): OldRedlock => new OldRedlock([client], ONCE);
  const slotOf = async (key: string): Promise<number> => redis.cluster('KEYSLOT', key);
  const onAllNodes = (...command: string[]): Promise<unknown> =>
    Promise.all(cluster.nodes.map((node) => node.command(...command)));

  /** Makes the owner of a plain key reject or delay the client's scripts, while the voting slots keep working. */
  function breakScripts(client: Cluster, reply: (send: () => Promise<unknown>) => Promise<unknown>): () => void {
    const original = client.eval.bind(client) as (...args: unknown[]) => Promise<unknown>;
    Object.assign(client, { eval: (...args: unknown[]) => reply(() => original(...args)) });
    return () => void Object.assign(client, { eval: original });
  }

  before(async () => {
    cluster = await RedisCluster.start();
    redis = connect();
    oldHost = oldHostOn(redis);
    newHost = new Redlock([connect()], ONCE);
    quorumOnly = new RedisLock(redis, GENEROUS_TIMEOUTS);
    await quorumOnly.open(null);
  });
  after(async () => {
    await quorumOnly.close(null);
    for (const client of clients) if (client.status !== 'end') await new Redlock([client]).quit();
    await cluster.stop();
  });

  it('fulfils an extension whose write of the plain key is overtaken by a release', async () => {
    const client = connect();
    const lock = await new Redlock([client], { options: GENEROUS_TIMEOUTS }).acquire(['overtaken'], LONG);
    const repair = breakScripts(client, (send) => {
      repair();
      return lock.release().then(send);
    });

    expect(await lock.extend(LONG)).to.include({ expiration: 0 });
    await until(async () => (await redis.exists('overtaken')) === 0, 'the plain key is deleted');
  });

  it('does not get a lock that an old host holds, and rolls its attempts back', async () => {
    await oldHost.acquire(['old-first'], LONG);
    const error: unknown = await newHost
      .acquire(['old-first'], LONG, { retryCount: 2, retryDelay: 10 })
      .catch((reason: unknown) => reason);

    expect(error).to.be.instanceOf(ExecutionError);
    const attempts = await Promise.all((error as ExecutionError).attempts);
    const objections = attempts.flatMap(({ votesAgainst }) => [...votesAgainst.values()]);
    expect(objections.map((objection) => objection instanceof ResourceLockedError)).to.eql([true, true, true]);
    expect(await quorumOnly.tryAcquireLock(null, 'old-first', LONG)).to.equal(true);
  });

  it('retries until the old host releases the lock', async () => {
    const held = await oldHost.acquire(['handed-on'], LONG);
    const waiter = new Redlock(newHost.clients, PATIENT);
    const contended = new Promise((resolve) => waiter.once('error', resolve));
    const acquiring = waiter.acquire(['handed-on'], LONG);
    await Promise.race([contended, acquiring]);
    await held.release();

    expect((await acquiring).value).to.equal(await redis.get('handed-on'));
  });

  it('excludes an old host from acquire through extend to release', async () => {
    const keys = ['{order}a', '{order}b'];
    const lock = await (await newHost.acquire(keys, LONG)).extend(2 * LONG);

    expect(await redis.pttl('{order}b')).to.be.above(LONG);
    expect(await succeeds(oldHost.acquire(['{order}b'], LONG))).to.equal(false);
    await lock.release();
    expect(await succeeds(oldHost.acquire(keys, LONG))).to.equal(true);
  });

  it('still excludes hosts that hold only the voting slots, in both directions', async () => {
    await quorumOnly.acquireLock(null, 'theirs', LONG);
    await newHost.acquire(['ours'], LONG);

    expect(await succeeds(newHost.acquire(['theirs'], LONG))).to.equal(false);
    expect(await redis.exists('theirs')).to.equal(0);
    expect(await quorumOnly.tryAcquireLock(null, 'ours', LONG)).to.equal(false);
  });

  it('renews the plain key during using, and deletes it afterwards', async () => {
    const seen = await newHost.using(['renewed'], SHORT, async (signal) => {
      await sleep(SHORT + 200);
      return [signal.aborted, await succeeds(oldHost.acquire(['renewed'], LONG))];
    });

    expect([...seen, await redis.exists('renewed')]).to.eql([false, false, 0]);
  });

  it('aborts using when an old host has taken a plain key that the cluster lost', async () => {
    let error: unknown;
    const using = newHost.using(['stolen'], SHORT, async (signal) => {
      await redis.set('stolen', 'token of an old host', 'PX', LONG);
      await until(() => signal.aborted, 'the signal is aborted', 5 * SHORT);
      error = signal.error;
    });

    expect(await succeeds(using)).to.equal(false);
    expect(error).to.be.instanceOf(ExecutionError);
    expect(await redis.get('stolen')).to.equal('token of an old host');
  });

  describe('when a subclass has extended the lock of using beyond its duration', () => {
    class ExtendingRedlock extends Redlock {
      override async acquire(...args: Parameters<Redlock['acquire']>): Promise<Lock> {
        const lock = await super.acquire(...args);
        await lock.extend(LONG);
        return lock;
      }
    }
    const extendingHost = (client = connect()): Redlock =>
      new ExtendingRedlock([client], { ...ONCE, options: GENEROUS_TIMEOUTS });

    for (const [loss, cause] of Object.entries({
      'its release by force': (key: string): Promise<unknown> => quorumOnly.forceRelease(key),
      'an old host that has taken the plain key': (key: string): Promise<unknown> => redis.set(key, 'old', 'PX', LONG),
    })) {
      it(`notices ${loss}, and then writes no plain key`, async () => {
        const client = connect();
        let [hasNoticed, hasWrittenSince] = [false, false];
        const using = extendingHost(client).using([loss], SHORT, async (signal) => {
          const send = client.eval.bind(client) as (...args: unknown[]) => Promise<unknown>;
          const watchedEval = (...args: unknown[]): Promise<unknown> => {
            hasWrittenSince ||= signal.aborted && args[0] === LUA.writePlainKeys;
            return send(...args);
          };
          Object.assign(client, { eval: watchedEval });
          await cause(loss);
          await until(() => signal.aborted, 'the signal is aborted');
          hasNoticed = true;
        });

        expect([await succeeds(using), hasNoticed, hasWrittenSince]).to.eql([false, true, false]);
      });
    }

    it('leaves the time of the plain key as it is, and restores a lost one for the time that is left', async () => {
      const client = connect();
      await extendingHost(client).using(['lengthened'], SHORT, async (signal) => {
        await redis.pexpire('lengthened', 2 * LONG);
        const write = spy(client, 'eval');
        await until(() => write.callCount > 1, 'the plain key has been checked');
        expect(await redis.pttl('lengthened')).to.be.above(LONG);
        await redis.del('lengthened');
        await until(async () => (await redis.exists('lengthened')) === 1, 'the plain key is restored');

        expect(await redis.pttl('lengthened')).to.be.within(LONG / 2, LONG);
        expect(signal.aborted).to.equal(false);
      });
    });

    it('keeps the lock while the plain key is unreachable', async () => {
      const client = connect();
      await extendingHost(client).using(['unreachable'], SHORT, async (signal) => {
        let failureCount = 0;
        const repair = breakScripts(client, () => Promise.reject(new Error(`failure ${(failureCount += 1)}`)));
        await until(() => failureCount > 1, 'the plain key has been checked twice');
        repair();

        expect(signal.aborted).to.equal(false);
      });
    });
  });

  it('does not abort the signal of using when a renewal is answered after the release', async () => {
    const client = connect();
    let deliver: (() => void) | undefined;
    const signal = await new Redlock([client], ONCE).using(['finished'], SHORT, async (signal) => {
      const repair = breakScripts(client, (send) => new Promise<void>((resolve) => (deliver = resolve)).then(send));
      await until(() => deliver !== undefined, 'a renewal is in flight');
      repair();
      return signal;
    });
    deliver?.();
    await sleep(100);
    await until(async () => (await redis.exists('finished')) === 0, 'the late renewal is deleted', SHORT / 2);

    expect(signal.aborted).to.equal(false);
  });

  it('ends a wait for an old host at quit', async () => {
    await oldHost.acquire(['never-free'], LONG);
    const waiter = new Redlock([connect()], { retryDelay: LONG });
    const contended = new Promise((resolve) => waiter.once('error', resolve));
    const acquiring = succeeds(waiter.acquire(['never-free'], LONG));
    await contended;
    await waiter.quit();

    expect(await acquiring).to.equal(false);
  });

  it('fails extend and release when an old host has taken the plain key', async () => {
    const [extended, released] = [await newHost.acquire(['x'], LONG), await newHost.acquire(['y'], LONG)];
    for (const key of ['x', 'y']) await redis.set(key, 'token of an old host', 'PX', LONG);

    expect([await succeeds(extended.extend(LONG)), await succeeds(released.release())]).to.eql([false, false]);
    expect(await quorumOnly.tryAcquireLock(null, 'x', LONG)).to.equal(true);
  });

  it('restores a lost plain key at the next extension', async () => {
    const lock = await newHost.acquire(['restored'], LONG);
    await redis.del('restored');
    await lock.extend(LONG);

    expect(await redis.get('restored')).to.equal(lock.value);
  });

  it('extends and releases the plain key of a lock that was rebuilt from its value', async () => {
    const { value, expiration } = await newHost.acquire(['by-value'], LONG);
    const other = new Redlock([connect()], ONCE);
    await new Lock(other, ['by-value'], value, [], expiration).extend(2 * LONG);

    expect(await redis.pttl('by-value')).to.be.above(LONG);
    await new Lock(other, ['by-value'], value, [], 0).release();
    expect(await redis.exists('by-value')).to.equal(0);
  });

  for (const origin of ['acquired', 'rebuilt']) {
    it(`leaves a lock that another host has extended, if the extension of the ${origin} lock is answered too late`, async () => {
      const client = connect();
      const redlock = new Redlock([client], ONCE);
      const acquired = await redlock.acquire([origin], LONG);
      const rebuild = (host: Redlock): Lock => new Lock(host, [origin], acquired.value, [], Date.now() + LONG);
      const repair = breakScripts(client, async (send) => {
        repair();
        const reply = await send();
        await rebuild(newHost).extend(LONG);
        return sleep(SHORT, reply);
      });

      expect(await succeeds((origin === 'acquired' ? acquired : rebuild(redlock)).extend(SHORT))).to.equal(false);
      // A deletion would have been sent before this command, on the same connection.
      expect(await client.get(origin)).to.equal(acquired.value);
      expect(await quorumOnly.tryAcquireLock(null, origin, LONG)).to.equal(false);
    });
  }

  it('releases the lock of an old host by its value', async () => {
    const { value } = await oldHost.acquire(['old-value'], LONG);
    await new Lock(newHost, ['old-value'], value, [], 0).release();

    expect(await redis.exists('old-value')).to.equal(0);
  });

  it('takes over the plain key after a forced release', async () => {
    const stuck = await newHost.acquire(['stuck'], LONG);
    await quorumOnly.forceRelease('stuck');
    const next = await newHost.acquire(['stuck'], LONG);

    expect([await succeeds(stuck.extend(LONG)), await succeeds(stuck.release())]).to.eql([false, false]);
    expect(await redis.get('stuck')).to.equal(next.value);
  });

  it('leaves the plain key in place at quit, like the rest of the lock', async () => {
    const leaving = new Redlock([connect()], ONCE);
    await leaving.acquire(['outlives'], LONG);
    await leaving.quit();

    expect(await succeeds(oldHost.acquire(['outlives'], LONG))).to.equal(false);
  });

  it('applies the keyPrefix of the client, including a hash tag in it', async () => {
    const options = { keyPrefix: '{shop}:' };
    await new Redlock([connect(options)], ONCE).acquire(['a', 'b'], LONG);

    expect(await succeeds(oldHostOn(connect(options)).acquire(['b'], LONG))).to.equal(false);
  });

  it('applies options.key_prefix to the plain key, after the keyPrefix of the client', async () => {
    const redlock = new Redlock([connect({ keyPrefix: 'shop:' })], { options: { key_prefix: 'locks:' } });
    const { value } = await redlock.acquire(['a'], LONG);

    expect(await redis.get('shop:locks:a')).to.equal(value);
  });

  it('holds the plain key through a cluster client of the redis package', async () => {
    const client = createCluster({ rootNodes: [{ url: `redis://${cluster.nodes[0]?.address}` }] });
    await client.connect();
    try {
      const { value } = await new Redlock([client], ONCE).acquire(['node-redis'], LONG);

      expect(await redis.get('node-redis')).to.equal(value);
    } finally {
      await new Redlock([client]).quit();
    }
  });

  it('follows the plain key while its slot moves', async () => {
    let lock = await newHost.acquire(['moving'], LONG);
    const slot = await slotOf('moving');
    const owner = await cluster.ownerOf(slot);
    await moveSlot(cluster, slot, cluster.nodes.find((node) => node !== owner) as ClusterNode, async () => {
      lock = await lock.extend(2 * LONG);
    });

    expect(await redis.pttl('moving')).to.be.above(LONG);
    await lock.release();
    expect(await redis.exists('moving')).to.equal(0);
  });

  it('waits for a cluster whose nodes all stall', async () => {
    const extended = await newHost.acquire(['before-stall'], LONG);
    await Promise.all(cluster.nodes.map((node) => node.server.pause()));
    const resumed = sleep(2_500).then(() => Promise.all(cluster.nodes.map((node) => node.server.resume())));
    const calls = Promise.all([newHost.acquire(['stalled'], LONG), extended.extend(LONG)]);
    const [lock, renewed] = await calls.finally(() => resumed);

    expect(await redis.get('stalled')).to.equal(lock.value);
    // A lock whose extension has failed once is polled until it expires, which would disturb the fake timers of later specs.
    await renewed.release();
  });

  describe('when redlock itself could not lock', () => {
    async function expectQuorumLockOnly(redlock: Redlock, keys: string[]): Promise<void> {
      const lock = await (await redlock.acquire(keys, LONG)).extend(LONG);
      expect(await succeeds(newHost.acquire(keys, LONG))).to.equal(false);
      await lock.release();
      await redlock.using(keys, LONG, async () => {});
    }

    it('locks keys in several slots', async () => {
      expect(await slotOf('left')).to.not.equal(await slotOf('right'));
      await expectQuorumLockOnly(newHost, ['left', 'right']);
    });

    it('locks a key that the ACL denies', async () => {
      await onAllNodes('ACL', 'SETUSER', 'app', 'on', '>secret', '+@all', '&*', '~{redlock:*', '~redlock:*');
      const client = connect({ redisOptions: { username: 'app', password: 'secret' } });
      await expectQuorumLockOnly(new Redlock([client], ONCE), ['denied']);
    });

    it('locks a key that stores data, and leaves the data alone', async () => {
      await redis.set('text', 'data');
      await redis.multi().hset('hash', 'field', 'data').pexpire('hash', LONG).exec();
      for (const key of ['text', 'hash']) await expectQuorumLockOnly(newHost, [key]);

      expect([await redis.get('text'), await redis.hget('hash', 'field')]).to.eql(['data', 'data']);
    });
  });

  describe('when the plain key is unreachable', () => {
    it('grants no lock, and deletes a key whose reply was lost', async () => {
      const client = connect();
      breakScripts(client, async (send) => {
        await send();
        throw new Error('Connection is closed.');
      });

      expect(await succeeds(new Redlock([client], ONCE).acquire(['no-reply'], LONG))).to.equal(false);
      await until(async () => (await redis.exists('no-reply')) === 0, 'the plain key is deleted');
      expect(await quorumOnly.tryAcquireLock(null, 'no-reply', LONG)).to.equal(true);
    });

    it('gives up on a hung node, queues no more writes for it, and deletes a late grant', async () => {
      const client = connect();
      const redlock = new Redlock([client], { ...PATIENT, options: { node_timeout: 500 } });
      await redlock.acquire(['warm-up'], LONG);
      const hung: (() => Promise<unknown>)[] = [];
      const repair = breakScripts(client, (send) => new Promise((resolve) => hung.push(() => send().then(resolve))));
      const acquire = (): Promise<boolean> => succeeds(redlock.acquire(['late'], LONG, ONCE));
      await until(async () => !(await acquire()) && hung.length > 0, 'a write has timed out', 20_000);
      const queued = hung.length;
      for (let call = 0; call < 5; call += 1) expect(await acquire()).to.equal(false);

      expect(hung).to.have.length(queued);
      repair();
      // A client that follows redirects can deliver the roll-back before the write.
      for (const deliver of hung.reverse()) await deliver();
      await until(async () => (await redis.exists('late')) === 0, 'the late grant is deleted');
      await redlock.acquire(['late'], LONG);
    });

    it('aborts using before the plain key expires, although the voting slots still renew', async () => {
      const client = connect();
      let isAborted = false;
      const using = new Redlock([client], ONCE).using(['cut-off'], SHORT, async (signal) => {
        breakScripts(client, () => Promise.reject(new Error('CLUSTERDOWN The cluster is down')));
        await oldHost.acquire(['cut-off'], LONG, PATIENT);
        isAborted = signal.aborted;
      });

      expect([await succeeds(using), isAborted]).to.eql([false, true]);
    });

    it('goes on renewing a lock while the plain keys of hundreds of others hang', async () => {
      const client = connect();
      const redlock = new Redlock([client], { ...PATIENT, options: { logger: { warn: () => {} } } });
      const send = client.eval.bind(client) as (...args: unknown[]) => Promise<unknown>;
      const { promise: finished, resolve: finish } = Promise.withResolvers<void>();
      const running = new Set<string>();
      let healthyWrites = 0;
      const evalOrHang = async (...args: unknown[]): Promise<unknown> => {
        if (running.has(String(args[2]))) await finished;
        if (args[2] === 'healthy') healthyWrites += 1;
        return send(...args);
      };
      Object.assign(client, { eval: evalOrHang });
      const others = Array.from({ length: MAX_CONCURRENT_ROUNDS }, (_, index) => `hung-${index}`).map((key) =>
        succeeds(redlock.using([key], 3 * SHORT, () => (running.add(key), finished))),
      );
      await until(() => running.size === others.length, 'all other locks are held', 20_000);

      const using = redlock.using(['healthy'], 3 * SHORT, async (signal) => {
        await until(() => healthyWrites > 1 || signal.aborted, 'the lock is renewed or lost', 20_000);
        return signal.aborted;
      });
      expect(await using.finally(finish)).to.equal(false);
      await Promise.all(others);
    });

    it('lets only a deliberate shortening, or its repetition, replace a longer TTL of the plain key', async () => {
      const client = connect();
      const sent = spy(client, 'eval');
      const redlock = new Redlock([client], ONCE);
      const lock = await (await redlock.acquire(['limited'], LONG / 2)).extend(LONG);
      const repair = breakScripts(client, () => Promise.reject(new Error('CLUSTERDOWN The cluster is down')));
      expect(await succeeds(lock.extend(LONG / 4))).to.equal(false);
      repair();
      const { value, expiration } = await (await lock.extend(LONG / 4)).extend(LONG / 2);
      await new Lock(redlock, ['limited'], value, [], expiration).extend(LONG / 8);

      const limits = sent.args.map((args: readonly unknown[]) => args[5]);
      expect(limits).to.eql([LONG / 2, LONG, LONG, LONG / 2, ''].map(String));
      expect(await redis.pttl('limited')).to.be.at.most(LONG / 8);
    });

    it('keeps the lock after a failed extension, for the shorter of the two durations', async () => {
      const client = connect();
      const lock = await new Redlock([client], ONCE).acquire(['shortened'], LONG);
      const repair = breakScripts(client, () => Promise.reject(new Error('CLUSTERDOWN The cluster is down')));

      expect(await succeeds(lock.extend(LONG / 2))).to.equal(false);
      expect(lock.expiration).to.be.within(Date.now(), Date.now() + LONG / 2);
      repair();
      await lock.extend(LONG);
    });
  });
});
