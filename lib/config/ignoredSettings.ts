/**
 * Rejects a setting that nothing reads, if it would decide where locks are stored or who logs in. Applying an address or a
 * database would be unsafe, because during a rolling update the older processes would still ignore it.
 */
import { configError } from '../contract/configErrors';
import { ErrorCode } from '../contract/ErrorCode';
import type { InjectedClient } from './clients';
import { readClientSettings } from './clientSettings';
import { CONNECTION_KEYS, type ConnectionConfig } from './ConnectionConfig';
import { readCredentials } from './credentials';
import { findCriticalSetting, type CriticalSetting } from './criticalSettings';
import { KNOWN_OPTIONS } from './LockOptions';
import type { RedisTarget } from './MasterEndpoint';
import { DEFAULT_PORT, parseUri } from './redisUri';
import type { Section } from './Section';
import { isDisabled, isSchemeKey, isTlsFlag, requestsTls, SET_ON_CLIENT } from './tls';

/** What a connection uses, under the names of its settings. */
type Values = Readonly<Record<string, string | number | boolean | null | undefined>>;

/**
 * A setting is tolerated if it asks for nothing, or for what the connections use anyway. Applications often pass one
 * object to both their Redis client and the lock.
 *
 * @param unread the settings that nothing reads
 * @param connections the connections that these settings may be meant for
 * @throws ConfigException BAD_CONNECTION
 */
export function rejectIgnoredSettings(
  unread: Section,
  connections: readonly ConnectionConfig[],
  credentials: readonly Section[],
): void {
  for (const key of unread.keys()) {
    const setting = findCriticalSetting(key);
    const value = unread.text(key);
    if (setting === null || value === null || isDisabled(value)) continue;
    if (setting.name === 'port' && value === String(DEFAULT_PORT)) continue;
    const differing = connections.find((connection) => {
      const values = valuesOf(connection, credentials);
      // These two are harmless without Sentinels. To node-redis, for example, `name` is the name of the client.
      if (['master_name', 'role'].includes(setting.name) && values['role'] === undefined) return false;
      return !hasValue(values, setting.name, value);
    });
    if (differing !== undefined) throw ignoredSettingError(unread, setting, differing);
  }
}

/**
 * Removes the settings that only repeat what every connection's client uses. The checks for TLS settings and misspelt
 * options would otherwise reject them, although they are in effect.
 *
 * @param places the sections outside the connections
 */
export function withoutRepeatedSettings(
  root: Section,
  places: readonly Section[],
  connections: readonly ConnectionConfig[],
): Section {
  const repeated = places.flatMap((place) =>
    place
      .keys()
      .filter((key) => !KNOWN_OPTIONS.includes(key) && (findCriticalSetting(key) !== null || requestsTls(place, key)))
      .filter((key) => connections.every(({ client }) => client !== undefined && isUsedBy(client, place, key)))
      .map((key) => place.fullKey(key)),
  );
  return root.filter((key) => !repeated.includes(key));
}

function isUsedBy(client: InjectedClient, place: Section, key: string): boolean {
  const value = place.text(key) ?? '';
  const values = valuesOfClient(client);
  const path = key.replace(/^(?:(?:redis|socket|defaults|\w*options?)\.)*/i, '');
  if (isTlsFlag(path) || isSchemeKey(path)) return values['tls'] === requestsTls(place, key);
  const settings: unknown = readClientSettings(client.unwrap(), '');
  const own = path
    .split('.')
    .reduce((section, name): unknown => Reflect.get(Object(section) as object, name), settings);
  if (value !== '' && hasValue({ own } as Values, 'own', value)) return true;
  const name = findCriticalSetting(key)?.name ?? '';
  return name === 'uri' ? hasUri(values, value) : name in values && hasValue(values, name, value);
}

function hasUri(values: Values, uri: string): boolean {
  try {
    const { target, db, tls, credentials, parameters } = parseUri('', uri);
    if (!['tcp', 'unix'].includes(target.kind) || parameters.tls.size > 0) return false;
    const { username, password } = credentials;
    const parts: Values = {
      ...valuesOfTarget(target),
      db: db?.toString(),
      tls,
      username,
      password: password?.reveal(),
    };
    return Object.entries(parts).every(([name, part]) => !part || hasValue(values, name, String(part)));
  } catch {
    // The caller rejects the setting. Advice on the syntax of a URI that has no effect would mislead.
    return false;
  }
}

function hasValue(values: Values, name: string, value: string): boolean {
  const own = String(values[name] ?? '').trim();
  return name === 'host' ? own.toLowerCase() === value.toLowerCase() : own === value;
}

function valuesOfClient(client: InjectedClient): Values {
  const settings = readClientSettings(client.unwrap(), '');
  const { host, port, path, db, name, sentinels, username, password } = settings;
  const role = sentinels ? 'master' : undefined;
  const tls = Boolean(settings.tls && (!sentinels || settings.enableTLSForSentinelMode));
  const login = { username: username ?? 'default', password };
  return { host, port, path, db: db ?? 0, role, master_name: name, tls, key_prefix: client.keyPrefix(), ...login };
}

function valuesOfTarget(target: RedisTarget): Values {
  if (target.kind === 'tcp') return { host: target.host, port: target.port };
  if (target.kind === 'unix') return { path: target.path };
  return target.kind === 'sentinel' ? { master_name: target.masterName, role: 'master' } : {};
}

function valuesOf({ section, endpoint, client, tls }: ConnectionConfig, credentials: readonly Section[]): Values {
  if (client !== undefined) return valuesOfClient(client);
  const shared = credentials.length === 1 ? credentials.map(readCredentials) : [];
  const logins = [...(endpoint?.credentialSources ?? []), ...shared].map((source) => source.credentials);
  return {
    ...(endpoint && valuesOfTarget(endpoint.target)),
    uri: section.text('uri') ?? section.text('url'),
    db: endpoint?.db,
    tls: tls !== null,
    username: logins.find(({ username }) => username !== null)?.username ?? 'default',
    password: logins.find(({ password }) => password !== null)?.password?.reveal(),
  };
}

function ignoredSettingError(
  unread: Section,
  { key, name, risk, remedy }: CriticalSetting,
  connection: ConnectionConfig,
): Error {
  const { section, client } = connection;
  // A URI cannot have keys beside it, and `connection.db` would not apply to a client.
  const isInUri = (section.has('uri') || section.has('url')) && ['host', 'port', 'db'].includes(name);
  const place = isInUri ? `Put it in the URI of ${section.displayName}` : `Use ${section.fullKey(name)}`;
  const advice = client === undefined ? (remedy ?? place) : SET_ON_CLIENT;
  const isMisplaced = CONNECTION_KEYS.includes(key) && unread.path !== 'options';
  const problem = isMisplaced ? 'has no effect here' : 'is not a known setting';
  return configError(unread.fullKey(key), `${problem}, and ignoring it could ${risk}. ${advice}`).withCode(
    ErrorCode.BAD_CONNECTION,
  );
}
