/** The support for Sentinel and Redis Cluster. A process whose masters have fixed addresses never loads it. */
export { ClusterSource } from './ClusterSource';
export { SentinelSource } from './SentinelSource';
