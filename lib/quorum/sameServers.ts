import { formatHostAndPort } from '../config/MasterEndpoint';
import type { Master } from '../master/Master';

/** Whether two instances use the same servers, and with `byDatabase` also the same database on each. */
export function haveSameServers(first: readonly Master[], second: readonly Master[], byDatabase: boolean): boolean {
  const nameOf = ({ endpoint: { address, db } }: Master): string => `${address.toLowerCase()}/${byDatabase ? db : ''}`;
  if (first.map(nameOf).sort().join() !== second.map(nameOf).sort().join()) return false;
  const [ours, theirs] = [first.flatMap(clusterIdsOf), second.flatMap(clusterIdsOf)];
  return ours.length === 0 || ours.some((id) => theirs.includes(id));
}

/** A voting slot has the same address in every cluster, so only a common seed or run ID shows that two are one. */
function clusterIdsOf({ endpoint: { target }, server }: Master): readonly string[] {
  return target.kind === 'slot' ? target.cluster.nodes.map(formatHostAndPort).concat(server?.runId || []) : [];
}
