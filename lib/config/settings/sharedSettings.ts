/**
 * Applies the credentials and the TLS settings that are written beside the connections or among the options, where
 * users of `ioredis` put them. Neither can move a lock to another place. `../unread/unreadSettings.ts` deals with what
 * cannot be applied.
 */
import { configError } from '../../contract/configErrors';
import { ErrorCode } from '../../contract/ErrorCode';
import type { ConnectionConfig } from './ConnectionConfig';
import { authKeyOf, credentialSections, hasPassword } from './credentials';
import { normalizeKey, Section } from '../Section';
import { isKnown } from '../unread/spelling';
import { isTlsMaterial, readTlsSection, TLS_KEYS } from './tls/tls';

/**
 * Makes such a user name and password the `credential`, unless the configuration has one already.
 *
 * @param places the sections outside the connections
 */
export function withSharedLogin(root: Section, places: readonly Section[]): Section {
  const credentialKeys = (place: Section): readonly string[] =>
    place.keys().filter((key) => /^credentials?(?:\.|$)/.test(key) && place.has(key));
  if (credentialKeys(root).length > 0) return root;
  const place = places.find((candidate) => hasPassword(candidate) || hasValidCredential(candidate));
  if (place === undefined) return root;
  const isLoose = !hasValidCredential(place);
  const keys = isLoose ? place.keys().filter((key) => authKeyOf(key) !== null) : credentialKeys(place);
  const moved = new Map(keys.map((key) => [isLoose ? `credential.${key}` : key, place.raw(key) ?? '']));
  return without(root, place, keys).overlaidWith(new Section('', moved));
}

/** Anything else under that name, such as the `credentials` of a cloud provider, is not meant for the lock. */
export function hasValidCredential(place: Section): boolean {
  try {
    return credentialSections(place).length > 0;
  } catch {
    return false;
  }
}

/**
 * Gives such a `tls` section to each connection that uses TLS, unless it sets all of those keys itself. The section
 * never turns TLS on, because it would then contradict a `redis://` URI, and either of the two may be the mistake.
 *
 * @param places the sections outside the connections
 * @returns the connections, and the configuration without the settings that they have taken
 * @throws ConfigException BAD_CONNECTION if a connection would lose a setting of either section
 */
export function withSharedTls(
  root: Section,
  places: readonly Section[],
  connections: readonly ConnectionConfig[],
): { readonly root: Section; readonly connections: readonly ConnectionConfig[] } {
  const shared = places
    .map((place) => place.filter((key) => isTlsMaterial(key) && isKnown(key, TLS_KEYS)))
    .find((section) => !section.isBlank);
  const tls = shared !== undefined && connections.some((each) => each.tls) ? readTlsSection(shared, null) : null;
  if (shared === undefined || tls === null) return { root, connections };
  const share = (connection: ConnectionConfig): ConnectionConfig => {
    const { section, endpoint, tls: own } = connection;
    if (own === null || namesIn(tls).every((name) => namesIn(own).includes(name))) return connection;
    const agrees = own.keys().every((key) => key === 'enabled' || !own.has(key) || own.raw(key) === tls.raw(key));
    if (!agrees) {
      const [name = ''] = shared.childNames();
      throw configError(
        shared.fullKey(name),
        `does not apply to ${section.displayName}, which has TLS settings of its own. Repeat the shared ones there`,
      ).withCode(ErrorCode.BAD_CONNECTION);
    }
    if (endpoint !== null) return Object.freeze({ section, tls, endpoint: Object.freeze({ ...endpoint, tls }) });
    // The results of discovery are laid over the section, so that has to contain the settings.
    const missing = tls.keys().filter((key) => key !== 'enabled' && !own.has(key));
    const added = new Map(missing.map((key) => [`${own.name}.${key}`, tls.raw(key) ?? '']));
    return Object.freeze({ section: section.overlaidWith(new Section('', added)), tls, endpoint });
  };
  const isTaken = connections.every((connection) => connection.tls !== null);
  return { root: isTaken ? without(root, shared, shared.keys()) : root, connections: connections.map(share) };
}

const namesIn = (tls: Section): readonly string[] =>
  tls.childNames().flatMap((name) => (name !== 'enabled' && tls.hasValueAtOrBelow(name) ? normalizeKey(name) : []));

function without(root: Section, place: Section, keys: readonly string[]): Section {
  const fullKeys = new Set(keys.map((key) => place.fullKey(key)));
  return root.filter((key) => !fullKeys.has(key));
}
