import { serverBinary } from '../masterSource';
import { PATIENT_MS, until } from '../until';
import { ClusterNode } from './ClusterNode';
import { parseNodes, type NodeView } from './clusterView';

export const SLOTS = 16_384;

/** This timeout outlasts any stall of a busy machine, so no node is marked as failed unless a spec wants that. */
const STABLE = ['cluster-node-timeout', 60_000, 'cluster-replica-no-failover', 'no'] as const;
const FAST_FAILOVER = ['cluster-node-timeout', 1_000, 'cluster-replica-no-failover', 'no'] as const;
const FAST_GOSSIP = ['cluster-node-timeout', 1_000, 'cluster-replica-no-failover', 'yes'] as const;
/** A replica abandons a planned failover within this time. */
const FAILOVER_MS = 6_000;

export interface ClusterOptions {
  /** Default: 3. They share the slots evenly. */
  readonly primaries?: number;
  /** How many replicas each primary has. Default: 0. */
  readonly replicas?: number;
  /** Additional arguments of each node. */
  readonly args?: readonly string[];
  /** Enables {@link RedisCluster.cutOff}, by putting proxies between the nodes. */
  readonly isCuttable?: boolean;
  /** The path of redis-server or valkey-server. Default: the one on the PATH. */
  readonly binary?: string;
}

/** A Redis Cluster on free ports of this machine. It needs Redis 7.0 or later, or Valkey. */
export class RedisCluster {
  private members: readonly ClusterNode[] = [];
  private readonly cut = new Set<ClusterNode>();
  private hasFastFailover = false;

  private constructor(
    private readonly binary: string,
    private readonly options: ClusterOptions,
  ) {}

  /** Starts a cluster, and resolves when all slots are served and all replicas are connected. */
  static async start(options: ClusterOptions = {}): Promise<RedisCluster> {
    const cluster = new RedisCluster(options.binary ?? (await serverBinary()), options);
    try {
      await cluster.begin(options.primaries ?? 3, options.replicas ?? 0);
      return cluster;
    } catch (error) {
      await cluster.stop();
      throw error;
    }
  }

  /** All nodes, starting with the original primaries. */
  get nodes(): readonly ClusterNode[] {
    return this.members;
  }

  /** The running nodes that are not cut off. */
  get connected(): readonly ClusterNode[] {
    return this.members.filter((node) => node.isRunning && !this.cut.has(node));
  }

  /** The primary of a slot. After a failover the old primary may still claim it, so the highest epoch wins. */
  async ownerOf(slot: number): Promise<ClusterNode> {
    const claims = await Promise.all(
      this.connected.map(async (node) => ({ node, own: (await viewOf(node)).find(({ isMyself }) => isMyself) })),
    );
    const owners = claims.filter(({ own }) => own?.isPrimary && own.serves(slot));
    const [latest] = owners.sort((a, b) => (b.own?.epoch ?? 0) - (a.own?.epoch ?? 0));
    if (latest === undefined) throw new Error(`no node serves slot ${slot}`);
    return latest.node;
  }

  async replicasOf(primary: ClusterNode): Promise<readonly ClusterNode[]> {
    const [observer = primary] = this.connected;
    const ids = (await viewOf(observer)).filter((node) => node.primary === primary.id).map(({ id }) => id);
    return this.members.filter(({ id }) => ids.includes(id));
  }

  /** Resolves when all connected nodes agree on the slot owners, and all replicas are connected. */
  async waitUntilUp(): Promise<void> {
    // Nodes gossip twice per node timeout, so a short timeout makes them converge sooner.
    if (!this.hasFastFailover) await this.configure(FAST_GOSSIP);
    await until(
      async () => {
        const { connected } = this;
        if (!agree(await Promise.all(connected.map(viewOf)), connected)) return false;
        return (await Promise.all(connected.map(isServing))).every(Boolean);
      },
      'the cluster is up',
      PATIENT_MS,
    );
    if (!this.hasFastFailover) await this.configure(STABLE);
  }

  /** Adds a node, as a replica of a primary or without slots. */
  async add(primary: ClusterNode | null = null): Promise<ClusterNode> {
    const others = this.connected;
    const node = await this.startNode();
    await Promise.all(others.map((peer) => node.meet(peer)));
    if (this.hasFastFailover) await this.configure(FAST_FAILOVER);
    await this.waitUntilUp();
    if (primary !== null) {
      await this.follow(node, primary);
      await this.waitUntilUp();
    }
    return node;
  }

  /** Stops a node, and removes it from the others' tables. */
  async remove(node: ClusterNode): Promise<void> {
    await node.stop();
    this.members = this.members.filter((member) => member !== node);
    await Promise.all(this.connected.map((peer) => peer.command('CLUSTER', 'FORGET', node.id)));
  }

  /**
   * A planned failover, in which the replica takes over without losing data. Redis allows only one failover of a
   * primary per two node timeouts.
   */
  async failOver(replica: ClusterNode): Promise<void> {
    await this.promote(replica);
    await this.waitUntilUp();
  }

  /** Like {@link failOver}, but does not wait until the other nodes know of it. */
  async promote(replica: ClusterNode): Promise<void> {
    const hasTakenOver = async (): Promise<boolean> => String(await replica.command('ROLE')).startsWith('master');
    await until(
      async () => {
        if (await hasTakenOver()) return true;
        // The replica gives up after five seconds, which may be too little on a busy machine, so this retries.
        await replica.command('CLUSTER', 'FAILOVER');
        await until(hasTakenOver, 'the replica has taken over', FAILOVER_MS);
        return true;
      },
      'the replica has taken over',
      PATIENT_MS,
    );
  }

  /**
   * Shortens the node timeout, so that an unresponsive primary is soon replaced by its replica. From then on, a busy
   * machine may cause a failover too.
   */
  async enableFastFailover(): Promise<void> {
    this.hasFastFailover = true;
    await this.configure(FAST_FAILOVER);
  }

  /** Partitions a node from the other nodes. Its clients can still reach it. */
  async cutOff(node: ClusterNode): Promise<void> {
    if (!this.options.isCuttable) throw new Error('the cluster was started without isCuttable');
    await this.stopReplication(node);
    this.cut.add(node);
    for (const { bus } of this.members) bus?.cut();
  }

  /** Ends all partitions. */
  async rejoin(): Promise<void> {
    for (const { bus } of this.members) bus?.resetBrokenLinks();
    const isolated = [...this.cut];
    this.cut.clear();
    await Promise.all(isolated.map((node) => node.command('ACL', 'SETUSER', 'default', '+psync', '+sync')));
  }

  /** Keeps a node's replicas from receiving further writes, as if they were lagging far behind. */
  async stopReplication(node: ClusterNode): Promise<void> {
    await node.command('ACL', 'SETUSER', 'default', '-psync', '-sync');
    await node.command('CLIENT', 'KILL', 'TYPE', 'replica');
  }

  async stop(): Promise<void> {
    await Promise.all(this.members.map((node) => node.stop()));
  }

  private async begin(primaries: number, replicas: number): Promise<void> {
    const starts = Array.from({ length: primaries * (1 + replicas) }, () => this.startNode());
    // Wait for every start, so that all running nodes are registered and get stopped if one has failed.
    await Promise.allSettled(starts);
    const nodes = (this.members = await Promise.all(starts));
    const bound = (index: number): number => Math.round((SLOTS * index) / primaries);
    await Promise.all(
      nodes.slice(0, primaries).map(async (node, index) => {
        await node.command('CLUSTER', 'ADDSLOTSRANGE', bound(index), bound(index + 1) - 1);
        await node.command('CLUSTER', 'SET-CONFIG-EPOCH', index + 1);
      }),
    );
    // Introducing every pair is faster than waiting for gossip.
    await Promise.all(nodes.flatMap((node, index) => nodes.slice(index + 1).map((peer) => node.meet(peer))));
    await this.configure(FAST_GOSSIP);
    await until(
      async () => agree(await Promise.all(nodes.map(viewOf)), nodes),
      'the nodes know each other',
      PATIENT_MS,
    );
    const followers = nodes.slice(primaries);
    await Promise.all(followers.map((node, index) => this.follow(node, nodes[index % primaries] ?? node)));
    await this.waitUntilUp();
  }

  private async startNode(): Promise<ClusterNode> {
    const isCut = (sought: string): boolean => [...this.cut].some(({ id }) => id === sought);
    const options = { binary: this.binary, args: this.options.args ?? [] };
    const node = await ClusterNode.start(options, this.options.isCuttable ? isCut : null);
    this.members = [...this.members, node];
    return node;
  }

  private async follow(node: ClusterNode, primary: ClusterNode): Promise<void> {
    await node.command('CLUSTER', 'REPLICATE', primary.id);
  }

  private async configure(settings: readonly (string | number)[]): Promise<void> {
    await Promise.all(this.connected.map((node) => node.command('CONFIG', 'SET', ...settings)));
  }
}

async function viewOf(node: ClusterNode): Promise<readonly NodeView[]> {
  return parseNodes(await node.command('CLUSTER', 'NODES'));
}

/** Whether all nodes can reach each other, and have the same view of each node. */
function agree(views: readonly (readonly NodeView[])[], nodes: readonly ClusterNode[]): boolean {
  return nodes.every(({ id }) => {
    const seen = views.map((view) => view.find((node) => node.id === id && node.isReachable)?.summary);
    return seen.every((summary) => summary !== undefined && summary === seen[0]);
  });
}

/** Whether a node accepts commands and, if it is a replica, is connected to its primary. */
async function isServing(node: ClusterNode): Promise<boolean> {
  if (!String(await node.command('CLUSTER', 'INFO')).includes('cluster_state:ok')) return false;
  return !String(await node.command('INFO', 'replication')).includes('master_link_status:down');
}
