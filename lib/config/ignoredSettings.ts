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
import type { RedisTarget } from './MasterEndpoint';
import { DEFAULT_PORT } from './redisUri';
import type { Section } from './Section';
import { isDisabled } from './tls';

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
      return String(values[setting.name] ?? '').trim() !== (setting.name === 'host' ? value.toLowerCase() : value);
    });
    if (differing !== undefined) throw ignoredSettingError(unread, setting, differing);
  }
}

function valuesOfClient(client: InjectedClient): Values {
  const { host, port, path, db, name, sentinels, username, password } = readClientSettings(client.unwrap(), '');
  const role = sentinels ? 'master' : undefined;
  return { host, port, path, db, role, master_name: name, username: username ?? 'default', password };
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
  const advice = remedy ?? (client === undefined ? place : `Set it on the client in ${section.path}`);
  const isMisplaced = CONNECTION_KEYS.includes(key) && unread.path !== 'options';
  const problem = isMisplaced ? 'has no effect here' : 'is not a known setting';
  return configError(unread.fullKey(key), `${problem}, and ignoring it could ${risk}. ${advice}`).withCode(
    ErrorCode.BAD_CONNECTION,
  );
}
