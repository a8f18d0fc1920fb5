import { expect } from 'chai';
import { Cluster } from 'ioredis';
import OldRedlock from 'redlock';
import Redlock, { ExecutionError } from '../../../lib/redlock';
import { RedisCluster } from '../../support/cluster/RedisCluster';
import { GENEROUS_TIMEOUTS } from '../../support/locks';

/** Longer than any test, and within the default restart guard. */
const LONG = 60_000;
const ONCE = { retryCount: 0 };
const logger = { warn: () => {} };
const options = { ...GENEROUS_TIMEOUTS, logger };

/** Resolves to whether the call succeeded. Any error but an `ExecutionError` fails the test. */
const succeeds = (call: Promise<unknown>): Promise<boolean> =>
  call.then(
    () => true,
    (error: Error) => (error.name === 'ExecutionError' ? false : Promise.reject(error)),
  );

describe('Redlock on three Redis Clusters', () => {
  let clusters: readonly RedisCluster[] = [];
  let clients: readonly [Cluster, Cluster, Cluster];
  let oldHost: OldRedlock;
  let newHost: Redlock;

  const valuesOf = (key: string): Promise<unknown[]> => Promise.all(clients.map((client) => client.get(key)));
  const connect = (cluster: RedisCluster): Cluster =>
    new Cluster([{ host: '127.0.0.1', port: cluster.nodes[0]?.port }]).on('error', () => {});

  before(async () => {
    clusters = await Promise.all([0, 1, 2].map(() => RedisCluster.start({ primaries: 2 })));
    clients = clusters.map(connect) as [Cluster, Cluster, Cluster];
    oldHost = new OldRedlock(clients, ONCE);
    newHost = new Redlock(clients, { options });
  });
  after(async () => {
    await newHost.quit();
    await Promise.all(clusters.map((cluster) => cluster.stop()));
  });

  it('gives each cluster one vote', async () => {
    const [stats] = (await Promise.all((await newHost.acquire(['votes'], LONG)).attempts)).slice(-1);

    expect([stats?.membershipSize, stats?.quorumSize, stats?.votesFor.size]).to.eql([3, 2, 3]);
  });

  it('excludes a host that lists the clusters in another order', async () => {
    await newHost.acquire(['left', 'right'], LONG);
    const reversed = new Redlock(clients.toReversed(), { options: { ...options, owner: 'reversed' } });
    await reversed.acquire(['free'], LONG);

    expect(await succeeds(reversed.acquire(['left'], LONG, ONCE))).to.equal(false);
  });

  it('excludes an old host from acquire through extend to release', async () => {
    const lock = await (await newHost.acquire(['a'], LONG)).extend(LONG);

    expect(await valuesOf('a')).to.eql([lock.value, lock.value, lock.value]);
    expect(await succeeds(oldHost.acquire(['a'], LONG))).to.equal(false);
    await lock.release();
    expect(await valuesOf('a')).to.eql([null, null, null]);
  });

  it('locks although another client has the key on one cluster', async () => {
    await clients[0].set('b', 'other', 'PX', LONG);
    await (await (await newHost.acquire(['b'], LONG)).extend(LONG)).release();

    expect(await valuesOf('b')).to.eql(['other', null, null]);
  });

  it('does not lock if two clusters have the key, with or without a TTL, and rolls back the third', async () => {
    await clients[1].set('c', 'other', 'PX', LONG);
    await clients[2].set('c', 'other');

    expect(await succeeds(newHost.acquire(['c'], LONG, ONCE))).to.equal(false);
    expect(await valuesOf('c')).to.eql([null, 'other', 'other']);
  });

  it('rejects a cluster that is listed twice', async () => {
    const twin = connect(clusters[0] as RedisCluster);
    const error = await new Redlock([twin, ...clients]).acquire(['d'], LONG).catch((reason: unknown) => reason);
    await twin.quit();

    expect(error).to.include({ code: 'DUPLICATE_MASTER' });
  });

  it('works while one cluster hangs, and fails while two do', async () => {
    // This instance has the default timeouts. With those of `newHost`, a call would wait 30 s for a hung cluster.
    const host = new Redlock(clients, { options: { logger } });
    await host.acquire(['warm-up'], LONG);
    const [first, second] = clusters;
    const signalAll = (cluster: RedisCluster | undefined, action: 'pause' | 'resume'): Promise<unknown> =>
      Promise.all((cluster?.nodes ?? []).map(({ server }) => server[action]()));
    try {
      await signalAll(first, 'pause');
      await (await (await host.acquire(['e'], LONG)).extend(LONG)).release();
      await signalAll(second, 'pause');

      expect(await host.acquire(['e'], LONG, ONCE).catch((error: unknown) => error)).to.be.instanceOf(ExecutionError);
    } finally {
      await Promise.all([signalAll(first, 'resume'), signalAll(second, 'resume')]);
    }
  });
});
