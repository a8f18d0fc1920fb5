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
import { isPolicyKey, isTlsMaterial, readTlsSection, TLS_KEYS } from './tls/tls';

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

/** The connections, and the configuration without the settings that they have taken. */
interface Sharing {
  readonly root: Section;
  readonly connections: readonly ConnectionConfig[];
}

/**
 * Gives such a `tls` section to each connection that uses TLS. The section never turns TLS on, because it would then
 * contradict a `redis://` URI, and either of the two may be the mistake.
 *
 * @param places the sections outside the connections
 * @throws ConfigException BAD_CONNECTION if a connection would lose a setting of either section
 */
export function withSharedTls(
  root: Section,
  places: readonly Section[],
  connections: readonly ConnectionConfig[],
): Sharing {
  const known = places.map((place) => place.filter((key) => isTlsMaterial(key) && isKnown(key, TLS_KEYS)));
  const certificates = known.map((place) => place.filter((key) => !isPolicyKey(key)));
  const policies = known.map((place) => place.filter(isPolicyKey));
  return shareFirst(shareFirst({ root, connections }, certificates, shareCertificates), policies, sharePolicy);
}

/** @param share returns the TLS settings of a connection that has `own` */
function shareFirst(
  { root, connections }: Sharing,
  candidates: readonly Section[],
  share: (own: Section, shared: Section) => Section | null,
): Sharing {
  const given = candidates.find((section) => !section.isBlank);
  const shared = given !== undefined && connections.some((each) => each.tls) ? readTlsSection(given, null) : null;
  if (given === undefined || shared === null) return { root, connections };
  const apply = (connection: ConnectionConfig): ConnectionConfig => {
    const { section, endpoint, tls: own } = connection;
    if (own === null || namesIn(shared).every((name) => namesIn(own).includes(name))) return connection;
    const tls = share(own, shared);
    if (tls === null) {
      const [name = ''] = given.childNames();
      throw configError(
        given.fullKey(name),
        `does not apply to ${section.displayName}, which has TLS settings of its own. Repeat the shared ones there`,
      ).withCode(ErrorCode.BAD_CONNECTION);
    }
    if (endpoint !== null) return Object.freeze({ section, tls, endpoint });
    // The results of discovery are laid over the section, so that has to contain the settings.
    const name = section.subsection('ssl').isBlank ? 'tls' : 'ssl';
    const missing = tls.keys().filter((key) => key !== 'enabled' && !own.has(key));
    const added = new Map(missing.map((key) => [`${name}.${key}`, tls.raw(key) ?? '']));
    return Object.freeze({ section: section.overlaidWith(new Section('', added)), tls, endpoint });
  };
  const isTaken = connections.every((connection) => connection.tls !== null);
  return { root: isTaken ? without(root, given, given.keys()) : root, connections: connections.map(apply) };
}

/** Returns null if the connection has other certificates of its own, because a mixture may be meant by neither. */
function shareCertificates(own: Section, shared: Section): Section | null {
  const isExempt = (key: string): boolean => key === 'enabled' || isPolicyKey(key) || !own.has(key);
  const agrees = own.keys().every((key) => isExempt(key) || own.raw(key) === shared.raw(key));
  return agrees ? shared.overlaidWith(own.filter(isPolicyKey)) : null;
}

function sharePolicy(own: Section, shared: Section): Section {
  return own.overlaidWith(shared.filter((key) => !own.has(key)));
}

const namesIn = (tls: Section): readonly string[] =>
  tls.childNames().flatMap((name) => (name !== 'enabled' && tls.hasValueAtOrBelow(name) ? normalizeKey(name) : []));

function without(root: Section, place: Section, keys: readonly string[]): Section {
  const fullKeys = new Set(keys.map((key) => place.fullKey(key)));
  return root.filter((key) => !fullKeys.has(key));
}
