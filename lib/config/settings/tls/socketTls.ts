/**
 * Applies the TLS settings that the options of `redis` (node-redis) have in `socket`, beside a `rediss://` URL.
 *
 * The client tolerates some that the lock rejects in `tls`, such as a certificate without a key. Such a setting stays
 * unread and causes a warning, so that a configuration that works for the client is not refused.
 */
import { X509Certificate } from 'node:crypto';
import type { UnreadFunctions } from '../../input/unreadFunctions';
import type { ConnectionConfig } from '../ConnectionConfig';
import { parseHost } from '../uri/redisUri';
import type { Section } from '../../Section';
import { type IdentityCheck, isPolicyKey } from './tls';

/**
 * The connection's own TLS settings take precedence, whether they come from `tls`, from the URL or from a shared
 * section. Only `checkServerIdentity` always applies, because it may pin a certificate, and versions and ciphers
 * are taken one by one.
 */
export function withSocketTls(connection: ConnectionConfig, functions: UnreadFunctions): ConnectionConfig {
  const { section, endpoint, tls: own } = connection;
  if (endpoint === null || own === null) return connection;
  const socket = section.subsection('socket');
  const hasOwnSettings = !own.filter((key) => key !== 'enabled' && !isPolicyKey(key)).isBlank;
  const usable = socket.filter((key) =>
    isPolicyKey(key)
      ? socket.has(key) && !own.has(key)
      : section.has('url') && !hasOwnSettings && isUsable(socket, key),
  );
  const identityCheck = functions.get(socket.fullKey('checkServerIdentity')) as IdentityCheck | undefined;
  const tls =
    usable.isBlank || hasOwnSettings ? own.overlaidWith(usable) : usable.overlaidWith(own.filter(isPolicyKey));
  const applied = [
    ...usable.keys(),
    ...(identityCheck === undefined ? [] : ['checkServerIdentity']),
    ...(socket.text('tls') === 'true' ? ['tls'] : []),
  ].map((key) => `socket.${key}`);
  return Object.freeze({ section: section.filter((key) => !applied.includes(key)), tls, identityCheck, endpoint });
}

function isUsable(socket: Section, key: string): boolean {
  const value = socket.text(key) ?? '';
  if (key === 'rejectUnauthorized') return value === 'true' || value === 'false';
  if (key === 'servername') return parseHost(value) !== null;
  if (/^crl(?:\.\d+)?$/.test(key)) return value !== '';
  if (/^ca(?:\.\d+)?$/.test(key)) return isCertificate(value);
  if (!['cert', 'key', 'passphrase'].includes(key)) return false;
  return socket.has('key') && isCertificate(socket.text('cert') ?? '');
}

/** The client takes only PEM data. It does not read a file whose path it is given. */
function isCertificate(text: string): boolean {
  try {
    new X509Certificate(text);
    return true;
  } catch {
    return false;
  }
}
