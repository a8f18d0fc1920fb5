/**
 * Checks that each configured master is an independent primary.
 *
 * Quorums exclude each other only if every vote comes from a different copy of the data. A server that is listed under
 * two addresses would vote twice, and a writable replica would lose its locks at its next synchronization.
 */

import { hashTagOf } from '../config/MasterEndpoint';
import { FOLLOW_THE_MASTER } from '../contract/remedies';
import { MasterError } from '../protocol/errors';
import type { Master } from '../master/Master';
import type { ServerInfo } from '../protocol/ServerInfo';

type Identified = Pick<Master, 'address' | 'label' | 'endpoint'>;

export class ServerIdentities {
  readonly #connectedMasters = new Map<string, Identified>();

  /**
   * Records that `master` is connected to `server`, until `signal` fires.
   *
   * @throws MasterError if the server is a replica, or if another master is already connected to it
   */
  register(master: Identified, server: ServerInfo, signal: AbortSignal): void {
    // If a newer handshake has superseded this one, the entry would never be removed, and the master would be rejected
    // as a duplicate of itself from then on.
    signal.throwIfAborted();
    if (server.isReplica) throw replicaError(master);

    const identity = serverKeyOf(master, server);
    const existing = this.#connectedMasters.get(identity);
    if (existing !== undefined) {
      // A substitute run id is stored with the data, so a replica or a restored backup has the same one.
      const orCopy = server.showsRestarts ? '' : ', or has a copy of its data';
      const message = `is the same server as ${existing.label}${orCopy}; list each server only once`;
      throw new MasterError(master.address, 'duplicate', message);
    }
    this.#connectedMasters.set(identity, master);
    signal.addEventListener('abort', () => this.#connectedMasters.delete(identity), { once: true });
  }

  isConnectedTo(master: Identified, server: ServerInfo): boolean {
    return this.#connectedMasters.get(serverKeyOf(master, server)) === master;
  }
}

/** The run id identifies a server. The hash tag is added because one cluster node may serve several voting slots. */
function serverKeyOf({ endpoint }: Identified, { runId }: ServerInfo): string {
  return hashTagOf(endpoint) + runId;
}

/**
 * A replica at a fixed address may be a mistake in the configuration. One that was looked up is a failover in progress.
 */
function replicaError({ address, endpoint }: Identified): MasterError {
  const { kind } = endpoint.target;
  if (kind !== 'sentinel' && kind !== 'slot') {
    return new MasterError(address, 'replica', `is a replica; ${FOLLOW_THE_MASTER}`);
  }
  const source = kind === 'slot' ? 'the cluster reports' : 'the Sentinels report';
  const message = `the server that ${source} as master is still a replica; waiting for the failover to finish`;
  return new MasterError(address, 'failover', message);
}
