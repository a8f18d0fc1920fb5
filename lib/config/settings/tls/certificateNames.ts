/** Decides which names the certificate of a server may carry if a cluster or Sentinels have announced that server. */
import { isIP } from 'node:net';
import { checkServerIdentity, type PeerCertificate } from 'node:tls';
import type { HostAndPort, TlsSettings } from '../../MasterEndpoint';

/**
 * Lets a server that is announced by IP address present a certificate for one of the configured host names. Hosted
 * clusters, such as Azure's, have one certificate for the cluster's name and none for the nodes' addresses, and
 * Sentinels announce a promoted replica by its address. This trusts no one new: whoever has that certificate could
 * already answer at the configured name.
 *
 * Settings with their own `servername` or identity check are returned unchanged.
 *
 * @param seeds the configured cluster nodes or Sentinels
 */
export function acceptSeedNames(tls: TlsSettings | null, seeds: readonly HostAndPort[]): TlsSettings | null {
  const names = seeds.map(({ host }) => host).filter((host) => isIP(host) === 0);
  if (tls === null || tls.servername !== null || tls.checkServerIdentity !== undefined || names.length === 0)
    return tls;
  const check = (host: string, certificate: PeerCertificate): Error | undefined => {
    const mismatch = checkServerIdentity(host, certificate);
    if (mismatch === undefined || isIP(host) === 0) return mismatch;
    return names.some((name) => checkServerIdentity(name, certificate) === undefined) ? undefined : mismatch;
  };
  return Object.freeze({ ...tls, checkServerIdentity: check });
}
