import { expect } from 'chai';
import { ownersOf, replicaOf } from '../../features/cluster/setup';
import { RedisCluster, type ClusterOptions } from '../../support/cluster/RedisCluster';
import { freePort } from '../../support/freePort';
import type { RedisServer } from '../../support/RedisServer';
import { PATIENT_MS, until } from '../../support/until';
import { clusterAt, HASH_TAGS, TTL_MS } from './Client';
import { describeDisagreement } from './disagreement';
import { LIMITS } from './documentedLimits';
import type { Site } from './Site';
import { describeRow } from './table';

async function startCluster(site: Site, options: ClusterOptions = {}): Promise<RedisCluster> {
  const args = [...(await site.setup.serverArgs(site, 'cluster')), ...(options.args ?? [])];
  const cluster = await RedisCluster.start({ ...options, args });
  site.onClose(() => cluster.stop());
  for (const { server } of cluster.nodes) site.watch(server);
  for (const [index, hashTag] of HASH_TAGS.entries())
    await site.setup.fill(cluster.nodes[index] ?? expect.fail('too few primaries'), hashTag);
  return cluster;
}

describeRow('A primary of a cluster fails over as planned', {
  moments: { 'as it begins': {}, 'at the promotion': {}, afterwards: {} },
  alsoWithAclFile: true,
  async setUp(site) {
    // Another primary may hear of the demotion before the promotion. With full coverage, it would reject all commands
    // in between, and its vote would be missing together with that of the new primary.
    const cluster = await startCluster(site, { replicas: 1, args: ['--cluster-require-full-coverage', 'no'] });
    const [primary = expect.fail('no node serves the voting slot')] = await ownersOf(cluster);
    const replica = await replicaOf(cluster, primary);
    await site.connect([clusterAt(cluster.nodes)]);
    return async (check) => {
      await replica.command('CLUSTER', 'FAILOVER');
      await check('as it begins');
      await cluster.promote(replica);
      await check('at the promotion');
      await site.waitForAllVotes();
      await check('afterwards');
    };
  },
});

/** Saves a node's data and kills it. The result starts it on new ports with the same files, like a pod that keeps its volume. */
async function evict(site: Site, server: RedisServer): Promise<() => Promise<RedisServer>> {
  const [, folder = ''] = (await server.command('CONFIG', 'GET', 'dir')) as string[];
  await server.command('SAVE');
  await server.kill();
  return async () => {
    const bus = ['--cluster-port', String(await freePort()), '--cluster-node-timeout', String(TTL_MS)];
    return site.startServer(['--cluster-enabled', 'yes', '--dir', folder, ...bus]);
  };
}

async function waitUntilKnown(moved: RedisServer, nodes: readonly RedisServer[]): Promise<void> {
  const isHealed = async (node: RedisServer): Promise<boolean> =>
    String(await node.command('CLUSTER', 'NODES')).includes(`:${moved.port}@`) &&
    String(await node.command('CLUSTER', 'INFO')).includes('cluster_state:ok');
  for (const node of nodes) await until(() => isHealed(node), 'the node knows the new address', PATIENT_MS);
}

describeRow('The nodes of a cluster return on new addresses, one at a time', {
  moments: {
    'while the first is down, with keys of another node': { hashTag: HASH_TAGS[1] },
    'while the first is down, with its keys': {
      hashTag: HASH_TAGS[0],
      mayFail: LIMITS.plainKey,
      only: 'the drop-in class',
    },
    'when the first has returned': {},
    'when all have returned': {},
  },
  async setUp(site) {
    const cluster = await startCluster(site);
    await site.connect([clusterAt(cluster.nodes)]);
    return async (check) => {
      const nodes = cluster.nodes.map(({ server }) => server);
      for (const [index, node] of nodes.entries()) {
        const reschedule = await evict(site, node);
        if (index === 0) {
          await check('while the first is down, with keys of another node');
          await check('while the first is down, with its keys');
        }
        const moved = (nodes[index] = await reschedule());
        await waitUntilKnown(moved, nodes);
        await site.waitForAllVotes();
        if (index === 0) await check('when the first has returned');
      }
      await check('when all have returned');
    };
  },
});

describeDisagreement('One node of a cluster reports host names, and the others IP addresses', async (site) => {
  const cluster = await startCluster(site, { args: ['--cluster-announce-hostname', 'localhost'] });
  await cluster.nodes[0]?.command('CONFIG', 'SET', 'cluster-preferred-endpoint-type', 'hostname');
  await site.connect([clusterAt(cluster.nodes)]);
});
