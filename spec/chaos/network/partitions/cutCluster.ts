import { SLOTS } from '../../../support/cluster/RedisCluster';
import { PATIENT_MS, until } from '../../../support/until';
import { client, master } from '../rules';
import { mustAcquire, outcomeOf } from './contest';
import type { Deployment, Server } from './Deployment';
import type { Outcome } from './verdict';

export const TTL_MS = 10_000;
/**
 * Twice the default. A quarantine already allows for the default, which an old primary exceeds so briefly that two
 * holders in the control would be a matter of chance.
 */
export const NODE_TIMEOUT_MS = 30_000;

/** With five primaries, two can be cut off while the others still have the majority that elects a replica. */
const PRIMARIES = 5;
/** The primaries that serve the voting slots 5399 and 10845. Only these need a replica. */
const CUT_PRIMARIES = [master(1), master(3)];

/**
 * Cuts off a client with the primaries of two voting slots, on which it takes a lock and renews it until they stop
 * accepting writes. Their replicas are promoted at once, so only the quarantine keeps the other side from that lock.
 */
export async function cutCluster(deployment: Deployment, restartGuardMs: number): Promise<Outcome> {
  const replicas = await startCluster(deployment);
  const config = {
    connection: { cluster: `${master(0)}:6379` },
    options: { ttl: TTL_MS, restart_guard: restartGuardMs },
  };
  const oldSide = await deployment.startService(client(0), config);
  const newSide = await deployment.startService(client(1), config);

  const cutAtMs = deployment.cutOff([client(0), ...CUT_PRIMARIES]);
  await mustAcquire(oldSide);
  for (const replica of replicas) {
    await replica.command('CLUSTER', 'FAILOVER', 'FORCE');
    await untilReply(replica, ['ROLE'], /^master/);
  }
  return outcomeOf(oldSide, newSide, cutAtMs, await mustAcquire(newSide));
}

/** Starts each node on a machine of its own, and returns the replicas. */
async function startCluster(deployment: Deployment): Promise<readonly Server[]> {
  const hosts = Array.from({ length: PRIMARIES + CUT_PRIMARIES.length }, (_, index) => master(index));
  const nodes = await Promise.all(hosts.map((host) => deployment.startRedis(host, 'server', nodeConfig)));
  const firstSlotOf = (index: number): number => Math.round((SLOTS * index) / PRIMARIES);
  for (const [index, node] of nodes.entries()) {
    if (index < PRIMARIES)
      await node.command('CLUSTER', 'ADDSLOTSRANGE', firstSlotOf(index), firstSlotOf(index + 1) - 1);
    await node.command('CLUSTER', 'SET-CONFIG-EPOCH', index + 1);
    for (const { host, port } of nodes.slice(0, index)) await node.command('CLUSTER', 'MEET', host, port);
  }
  for (const node of nodes) await untilReply(node, ['CLUSTER', 'INFO'], /cluster_state:ok/);

  const replicas = nodes.slice(PRIMARIES);
  for (const [index, replica] of replicas.entries()) {
    const id = String(await nodes.find(({ host }) => host === CUT_PRIMARIES[index])?.command('CLUSTER', 'MYID'));
    await replica.command('CLUSTER', 'REPLICATE', id);
    await untilReply(replica, ['ROLE'], /,connected,/);
    // A primary votes only for a node that it knows to be a replica.
    for (const node of nodes) await untilReply(node, ['CLUSTER', 'REPLICAS', id], /slave/);
  }
  return replicas;
}

function nodeConfig(dir: string): string {
  const cluster = ['cluster-enabled yes', `cluster-node-timeout ${NODE_TIMEOUT_MS}`, 'repl-diskless-sync-delay 0'];
  return ['port 6379', `dir "${dir}"`, 'protected-mode no', ...cluster, ''].join('\n');
}

function untilReply(node: Server, command: readonly string[], pattern: RegExp): Promise<void> {
  const what = `${command.join(' ')} on ${node.host} matches ${String(pattern)}`;
  return until(async () => pattern.test(String(await node.command(...command))), what, PATIENT_MS);
}
