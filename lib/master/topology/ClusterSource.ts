/** Finds the node that serves one voting slot of a Redis Cluster. */

import type { HostAndPort, MasterEndpoint, VotingSlot } from '../../config/MasterEndpoint';
import { MasterError } from '../../protocol/errors';
import { ClusterNodes } from './ClusterNodes';
import type { MasterLocation, TopologySource } from './TopologySource';

/** The three voting slots poll at about the same time, so a query is reused if it is younger than this. */
const POLL_MAX_AGE_MS = 500;

/** The same limit before connecting, when the slot may just have moved. */
const URGENT_MAX_AGE_MS = 10;

interface ClusterLocation extends MasterLocation {
  /** The ids of all nodes that the replying node knows. They show which cluster it belongs to. */
  readonly nodeIds: readonly string[];
}

export class ClusterSource implements TopologySource {
  readonly messagePrefix = 'the cluster reports';
  readonly unknownMasterError: MasterError;
  readonly mapAddress: (address: HostAndPort) => HostAndPort;
  readonly #nodes: ClusterNodes;

  constructor(
    endpoint: MasterEndpoint,
    private readonly target: VotingSlot,
    timeoutMs: number,
  ) {
    const { slot, cluster } = target;
    this.unknownMasterError = new MasterError(
      endpoint.address,
      'cluster-down',
      `no cluster node serves slot ${slot}; check the cluster with redis-cli --cluster check`,
    );
    this.mapAddress = cluster.mapAddress ?? ((address) => address);
    this.#nodes = ClusterNodes.acquire(endpoint, cluster, timeoutMs);
  }

  query(isUrgent: boolean): readonly Promise<ClusterLocation | null>[] {
    const { slot } = this.target;
    return this.#nodes.query(isUrgent ? URGENT_MAX_AGE_MS : POLL_MAX_AGE_MS).map(async (view) => {
      const { nodeIds, slotRanges } = await view;
      const range = slotRanges.find(({ from, to }) => from <= slot && slot <= to);
      if (range === undefined) return null;
      return { address: range.primary.address, epoch: range.epoch, nodeIds, isReplica: false };
    });
  }

  filterRelevant(locations: readonly ClusterLocation[], queriedCount: number): readonly ClusterLocation[] {
    return this.#nodes.selectOwnCluster(locations, queriedCount);
  }

  updateEndpoint(endpoint: MasterEndpoint): void {
    this.#nodes.updateEndpoint(endpoint);
  }

  close(): Promise<void> {
    return this.#nodes.release();
  }
}
