/**
 * Refuses the TLS settings that a connection would lose, although no word in their names says TLS: the options of
 * `tls.connect` outside a `tls` section, and what a credential store returns beside a password.
 */
import { configError, PASS_THE_CLIENT } from '../../contract/configErrors';
import { ErrorCode } from '../../contract/ErrorCode';
import type { InjectedClient } from '../settings/clients/clients';
import type { ConnectionConfig } from '../settings/ConnectionConfig';
import type { RedisTarget } from '../MasterEndpoint';
import { normalizeKey, type Section } from '../Section';
import {
  FILE_NAMES,
  isDisabled,
  isTlsFlag,
  POLICY_KEYS,
  rejectUnusedTlsSettings,
  requestsTls,
  VERIFICATION_KEYS,
} from '../settings/tls/tls';

/** Captures our name for a certificate from a normalized one such as `cacert` or `certfile`. */
const CERTIFICATE_NAME = /^(ca|crl|cert)(?:certs?)?(?:file|path)?$/;
/** The lock cannot apply these, because their values are not text. */
const OPAQUE_NAMES: readonly string[] = ['secureContext', 'pfx'];
/** Without these, an encrypted connection would trust other servers than its user has chosen. */
const TRUST_NAMES: readonly string[] = ['ca', 'crl', 'secureContext'];

/**
 * Checks the settings in one section against the connections that they may be meant for.
 *
 * @throws ConfigException BAD_CONNECTION
 */
export function rejectMisplacedTls(place: Section, connections: readonly ConnectionConfig[]): void {
  if (connections.some(({ tls }) => tls !== null)) {
    for (const name of ['tls', 'ssl', 'socket']) rejectOpaqueSettings(place.subsection(name));
  }
  rejectLooseSettings(place, connections);
  // With a `url`, the scheme decides for `redis` (node-redis), so one `socket` section often serves both schemes.
  if (place.has('url')) return;
  const plain = connections.filter(({ tls }) => tls === null);
  rejectLooseSettings(place.subsection('socket'), plain);
}

/**
 * Checks what a credential store or function has returned. The lock takes only the user and password from it.
 *
 * @throws ConfigException BAD_CONNECTION
 */
export function rejectStoredTls(stored: Section, connection: ConnectionConfig): void {
  if (connection.client !== undefined) return rejectStoredTlsForClient(stored, connection.client);
  rejectMisplacedTls(stored, [connection]);
  for (const key of stored.keys().filter((candidate) => isStoredRequest(stored, candidate))) {
    const name = FILE_NAMES.get(key) ?? /^(?:tls|ssl)\.(\w+)/.exec(key)?.[1] ?? '';
    if (!wouldLose(connection, name)) continue;
    const problem = 'comes from a credential store or function, from which the lock takes only the user and password';
    const setting = connection.section.fullKey(['', 'enabled'].includes(name) ? 'tls: true' : `tls.${name}`);
    throw tlsError(stored.fullKey(key), `${problem}. Set ${setting} in the configuration${optOut(connection)}`);
  }
}

/** The client has never sent the stored password, so the lock must not be the one to send it unencrypted. */
function rejectStoredTlsForClient(stored: Section, client: InjectedClient): void {
  const requests = stored.filter((key) => isStoredRequest(stored, key));
  if (!requests.isBlank && usesNetwork(client.target()) && client.settings().tls === null)
    rejectUnusedTlsSettings(requests, null);
}

/** A store may describe the secret itself with a key such as `encrypted`, which the user cannot remove. */
function isStoredRequest(stored: Section, key: string): boolean {
  if (key === 'uri' || key === 'url') return /^(?:rediss|valkeys)\b/i.test(stored.text(key) ?? '');
  return (isTlsFlag(key) || /tls|ssl|protocol|scheme/i.test(key)) && stored.has(key) && requestsTls(stored, key);
}

function rejectOpaqueSettings(material: Section): void {
  const name = OPAQUE_NAMES.find((candidate) => material.hasValueAtOrBelow(candidate));
  if (name !== undefined) throw tlsError(material.fullKey(name), `cannot be applied. ${PASS_THE_CLIENT}`);
}

function rejectLooseSettings(place: Section, connections: readonly ConnectionConfig[]): void {
  const isOff = turnsTlsOff(place);
  for (const key of place.keys()) {
    const [given = ''] = key.split('.');
    const name = tlsNameOf(given, place.text(key) ?? '');
    if (name === null) continue;
    const connection = connections.find((each) => (each.tls !== null || !isOff) && wouldLose(each, name));
    if (connection === undefined) continue;
    const advice = OPAQUE_NAMES.includes(name)
      ? PASS_THE_CLIENT
      : `Move it to ${connection.section.fullKey(`tls.${name}`)}`;
    throw tlsError(place.fullKey(given), `is a TLS setting that has no effect here. ${advice}${optOut(connection)}`);
  }
}

/**
 * Returns the key of a `tls` section that a setting stands for, or null. Applications have a `key` and a `passphrase`
 * of their own, so those do not count, and a private key comes with a `cert` anyway.
 */
function tlsNameOf(given: string, value: string): string | null {
  // `rejectUnauthorized: false` asks for TLS with any certificate.
  if (VERIFICATION_KEYS.includes(given)) return value === '' ? null : given;
  // The `minVersion` of an application is a number.
  if (isDisabled(value) || (given.endsWith('Version') && !value.startsWith('TLS'))) return null;
  if (['servername', ...POLICY_KEYS, ...OPAQUE_NAMES].includes(given)) return given;
  return CERTIFICATE_NAME.exec(normalizeKey(given))?.[1] ?? null;
}

/** Whether ignoring the setting with this name could let somebody else read the connection's password. */
function wouldLose({ section, endpoint, tls, client }: ConnectionConfig, name: string): boolean {
  // The lock copies the TLS settings of a client, so it is as safe as the client itself.
  if (client !== undefined) return false;
  if (tls !== null) return TRUST_NAMES.includes(name) && !tls.hasValueAtOrBelow(name);
  return (endpoint === null || usesNetwork(endpoint.target)) && !turnsTlsOff(section);
}

const usesNetwork = ({ kind }: RedisTarget): boolean => kind !== 'unix' && kind !== 'memory';

const turnsTlsOff = (section: Section): boolean =>
  section.keys().some((key) => isTlsFlag(key) && isDisabled(section.text(key) ?? 'unset'));

const optOut = ({ section, tls }: ConnectionConfig): string =>
  tls === null ? `. To connect without TLS, set ${section.fullKey('tls')} to false` : '';

const tlsError = (key: string, problem: string): Error => configError(key, problem).withCode(ErrorCode.BAD_CONNECTION);
