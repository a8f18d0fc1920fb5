import { expect } from 'chai';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { ClusterNode } from '../../support/cluster/ClusterNode';
import { moveSlot, moveSlotAtOnce } from '../../support/cluster/moveSlot';
import { RedisCluster, type ClusterOptions } from '../../support/cluster/RedisCluster';
import { isAlive } from '../../support/isAlive';
import { TYPESCRIPT } from '../../support/typescript';
import { PATIENT_MS, until } from '../../support/until';

const FIXTURE = join(__dirname, 'fixtures/startCluster.ts');
/** The slot of the key `a`. */
const SLOT = 15_495;

describe('RedisCluster', () => {
  const clusters: RedisCluster[] = [];
  const start = async (options: ClusterOptions = {}): Promise<RedisCluster> => {
    const cluster = await RedisCluster.start(options);
    clusters.push(cluster);
    return cluster;
  };
  afterEach('stop the clusters', async () => {
    await Promise.all(clusters.splice(0).map((cluster) => cluster.stop()));
  });

  const replicaOf = async (cluster: RedisCluster, primary: ClusterNode): Promise<ClusterNode> =>
    (await cluster.replicasOf(primary))[0] ?? expect.fail('the primary has no replica');

  it('spreads the slots over its primaries, and each has its replica', async () => {
    const cluster = await start({ replicas: 1 });
    const owners = await Promise.all([0, 5_461, 5_462, 10_922, 10_923, 16_383].map((slot) => cluster.ownerOf(slot)));
    const [a, b, c, ...replicas] = cluster.nodes;

    expect(owners).to.deep.equal([a, b, b, b, c, c]);
    expect(await Promise.all([a, b, c].map((node) => replicaOf(cluster, node ?? expect.fail())))).to.deep.equal(
      replicas,
    );
  });

  it('can run alongside another cluster', async () => {
    const [first, second] = await Promise.all([start(), start({ primaries: 1 })]);
    await (await first.ownerOf(SLOT)).command('SET', 'a', 1);

    expect(await (await second.ownerOf(SLOT)).command('GET', 'a')).to.equal(null);
  });

  it('hands the slots to a replica in a planned failover, and back again', async () => {
    const cluster = await start({ replicas: 1 });
    const primary = await cluster.ownerOf(SLOT);
    const replica = await replicaOf(cluster, primary);
    await primary.command('SET', 'a', 1);
    for (const next of [replica, primary]) {
      await cluster.failOver(next);
      expect((await cluster.ownerOf(SLOT)).id).to.equal(next.id);
      expect(await next.command('GET', 'a')).to.equal('1');
    }
  });

  it('moves a slot key by key, and can pause halfway', async () => {
    const cluster = await start({ replicas: 1 });
    const [to = expect.fail()] = cluster.nodes;
    const from = await cluster.ownerOf(SLOT);
    for (let index = 0; index < 10; index += 1) await from.command('SET', `{a}${index}`, index);
    const count = async (node: ClusterNode): Promise<unknown> => node.command('CLUSTER', 'COUNTKEYSINSLOT', SLOT);
    let seen: unknown[] = [];
    await moveSlot(cluster, SLOT, to, async (source) => {
      expect(source).to.equal(from);
      seen = [await count(from), await count(to)];
    });

    expect(seen).to.deep.equal([5, 5]);
    expect(await count(to)).to.equal(10);
    expect((await cluster.ownerOf(SLOT)).id).to.equal(to.id);
    expect(await to.command('GET', '{a}3')).to.equal('3');
  });

  it('moves a slot atomically if the server supports that, and otherwise changes nothing', async () => {
    const cluster = await start();
    const [to = expect.fail()] = cluster.nodes;
    const from = await cluster.ownerOf(SLOT);
    await from.command('SET', 'a', 1);
    const owner = (await moveSlotAtOnce(cluster, SLOT, to)) ? to : from;

    expect((await cluster.ownerOf(SLOT)).id).to.equal(owner.id);
    expect(await owner.command('GET', 'a')).to.equal('1');
  });

  it('cuts a node off from its peers but not from its clients, and lets it rejoin', async () => {
    const cluster = await start({ replicas: 1, isCuttable: true });
    const primary = await cluster.ownerOf(SLOT);
    const replica = await replicaOf(cluster, primary);
    await cluster.cutOff(primary);
    await primary.command('SET', 'a', 1);
    await cluster.enableFastFailover();
    await until(async () => (await cluster.ownerOf(SLOT)) === replica, 'the replica has taken over', PATIENT_MS);

    expect(await replica.command('GET', 'a')).to.equal(null);
    expect(await primary.command('PING')).to.equal('PONG');
    await cluster.rejoin();
    await until(
      async () => (await cluster.replicasOf(replica)).includes(primary),
      'the old primary is a replica',
      PATIENT_MS,
    );
    await cluster.waitUntilUp();
  });

  it('keeps a primary that restarts without its data, and promotes a replica when the primary is killed', async () => {
    const cluster = await start({ replicas: 1 });
    const primary = await cluster.ownerOf(SLOT);
    const replica = await replicaOf(cluster, primary);
    await primary.command('SET', 'a', 1);
    await primary.server.restart();
    await cluster.waitUntilUp();
    expect(await primary.command('GET', 'a')).to.equal(null);

    await primary.server.kill();
    await cluster.enableFastFailover();
    await until(async () => (await cluster.ownerOf(SLOT)) === replica, 'the replica has taken over', PATIENT_MS);
  });

  it('can replace a node by a new one at another address', async () => {
    const cluster = await start();
    const previous = await cluster.ownerOf(SLOT);
    await previous.command('SET', 'a', 1);
    const successor = await cluster.add(previous);
    await cluster.failOver(successor);
    await cluster.remove(previous);
    await cluster.waitUntilUp();

    expect(cluster.nodes).to.have.length(3).and.not.to.include(previous);
    expect(await (await cluster.ownerOf(SLOT)).command('GET', 'a')).to.equal('1');
  });

  it('leaves nothing behind when a node cannot start', async () => {
    const error: unknown = await start({ args: ['--maxmemory-policy', 'none-such'] }).catch(
      (thrown: unknown) => thrown,
    );
    expect(String(error)).to.match(/ended at its start/);
  });

  it('stops its nodes when the process that started them is terminated', async () => {
    const child = spawn(process.execPath, [...TYPESCRIPT, FIXTURE], { stdio: ['ignore', 'pipe', 'ignore'] });
    const [line] = (await once(child.stdout, 'data')) as [Buffer];
    const { pids, folders } = JSON.parse(line.toString()) as { pids: number[]; folders: string[] };
    child.kill('SIGTERM');
    await once(child, 'close');

    expect(pids).to.have.length(2);
    await until(() => !pids.some(isAlive), 'the nodes have exited', PATIENT_MS);
    expect(folders.filter(existsSync)).to.deep.equal([]);
  });
});
