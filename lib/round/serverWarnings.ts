import { tagOf } from '../config/MasterEndpoint';
import type { Master } from '../master/Master';
import { isDurable, type ServerInfo } from '../master/ServerInfo';

/**
 * Tells an operator what to know of the server behind a master, once for each cause.
 *
 * @param shared the masters with the same server
 * @param spare how many masters may be away while there is a quorum
 * @param durable whether the operator says that a restart loses nothing
 */
export function warnOfServer(
  { label, endpoint }: Master,
  server: ServerInfo,
  shared: readonly Master[],
  spare: number,
  durable: boolean,
  warn: (message: string, cause?: string) => void,
): void {
  const { runId, maxmemoryPolicy: policy } = server;
  if (policy !== 'noeviction') {
    warn(`Redis master ${label} may evict locks: its maxmemory-policy is ${policy}`, `eviction ${runId}`);
  }
  if (durable && !isDurable(server)) {
    const doubt = server.isAppending ? 'has replicas, which may take its place with less' : 'has appendonly off';
    warn(`options.durable does not hold for Redis master ${label}, which ${doubt}`, `durability ${runId}`);
  }
  if (endpoint.target.kind === 'sentinel' && !server.needsReplicas) {
    const remedy = 'set min-replicas-to-write and min-replicas-max-lag';
    warn(`Redis master ${label} goes on voting where it is cut off from its Sentinels: ${remedy}`);
  }
  if (tagOf(endpoint) !== '' && shared.length > Math.max(1, spare)) {
    const slots = shared.map(({ address }) => address).join(' and ');
    const harm = 'while it is down, and for restart_guard afterwards, nobody gets a new lock';
    warn(
      `One node of the cluster serves ${slots}: ${harm}. Three primaries avoid that`,
      `shared ${runId} ${shared.length}`,
    );
  }
}
