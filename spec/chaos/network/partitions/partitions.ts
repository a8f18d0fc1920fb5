/** The partitions in which a lock has two holders, unless a remedy of docs/guarantees.md is applied. */
import { cutCluster, NODE_TIMEOUT_MS, TTL_MS } from './cutCluster';
import { cutSentinelGroup } from './cutSentinelGroup';
import type { Deployment } from './Deployment';
import type { Outcome, Variant } from './verdict';

interface Trial {
  readonly title: string;
  run(deployment: Deployment): Promise<Outcome>;
}

type Partition = { readonly summary: string } & Readonly<Record<Variant, Trial>>;

/** The Sentinels' settings for four replicas, from "Larger Sentinel groups" in docs/special-cases.md. */
const LARGER_GROUP = { replicas: 4, quorum: 3, sentinel: { 'sentinel parallel-syncs locks': 4 } } as const;

export const PARTITIONS = {
  'sentinel-cut': {
    summary: 'the master of the Sentinel group in examples/redis is cut off',
    remedy: {
      title: 'With the files as they are',
      run: (deployment) => cutSentinelGroup(deployment, { replicas: 2 }),
    },
    control: {
      title: 'Without min-replicas-to-write',
      run: (deployment) => cutSentinelGroup(deployment, { replicas: 2, server: { 'min-replicas-to-write': null } }),
    },
  },
  'sentinel-zone': {
    summary: 'the master of a Sentinel group is cut off together with one of its four replicas',
    remedy: {
      title: 'With min-replicas-to-write 2',
      run: (deployment) => cutSentinelGroup(deployment, { ...LARGER_GROUP, server: { 'min-replicas-to-write': 2 } }),
    },
    control: {
      title: 'With min-replicas-to-write 1',
      run: (deployment) => cutSentinelGroup(deployment, { ...LARGER_GROUP, server: { 'min-replicas-to-write': 1 } }),
    },
  },
  'cluster-cut': {
    summary: 'the primaries of two voting slots are cut off from a cluster, and are replaced by force',
    remedy: {
      title: 'With a restart_guard of the TTL plus cluster-node-timeout',
      run: (deployment) => cutCluster(deployment, TTL_MS + NODE_TIMEOUT_MS),
    },
    control: {
      title: 'With a restart_guard of the TTL',
      run: (deployment) => cutCluster(deployment, TTL_MS),
    },
  },
} as const satisfies Readonly<Record<string, Partition>>;

export type PartitionName = keyof typeof PARTITIONS;

export function isPartitionName(name: string): name is PartitionName {
  return Object.hasOwn(PARTITIONS, name);
}
