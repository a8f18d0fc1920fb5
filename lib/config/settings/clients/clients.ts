/**
 * Lets an application pass its own Redis client instead of an address. The lock copies the client's settings.
 *
 * Applications choose the versions of their clients, so `spec/features/internals` and `spec/features/drop-in` check
 * these undocumented members in each one:
 *
 * - `redis` 4 and later: `_options` (`clientSettings`, `compat/sharedLocks`), `_mgr` (`clientSettings`), `_clientId`
 *   (`ClientLocation`), and `_self` and the factory of leases (`sentinelClient`).
 * - `redis` 3: `connection_options`, `auth_user`, `auth_pass`, `selected_db` and the command queues (`clientSettings`).
 * - `ioredis` and `iovalkey`: `condition`, `prevCondition` and `startupNodes` (`clientSettings`), and
 *   `manuallyClosing`, `retryAttempts` and the source text of `sendCommand` (`compat/clientStates`).
 */
import { type ConnectionOptions, createSecureContext } from 'node:tls';
import { configError } from '../../../contract/configErrors';
import { type ConfigSource, isRedisClient } from '../../../contract/ConfigParams';
import { withTimeout } from '../../../runtime/sleep';
import { ClientLocation } from './ClientLocation';
import {
  type CredentialsProvider,
  type Maybe,
  addressMapper,
  rejectUnsupportedClient,
  type ClientSettings,
  readClientSettings,
  toAddress,
} from './clientSettings';
import {
  clusterTarget,
  type Credentials,
  type EndpointCredentials,
  type MasterEndpoint,
  type RedisTarget,
  type TlsSettings,
} from '../../MasterEndpoint';
import { Secret } from '../../Secret';
import { MAX_TIMER_MS } from '../../../runtime/Timer';
import type { ClientTimeouts } from '../../LockOptions';
import { DEFAULT_PORT, DEFAULT_SENTINEL_PORT } from '../uri/redisUri';
import { isSentinelClient, loadSentinelOptions } from './sentinelClient';
import { withTlsError, CHECK_PEM } from '../tls/tls';

/**
 * An application's Redis client, whose settings the lock copies for a connection of its own. The application may change
 * them at any time, for example to rotate a password, so each method reads them again.
 */
export interface InjectedClient {
  /** Returns the client. This is a method so that printing the configuration does not print the client's password. */
  unwrap(): object;
  readonly location: ClientLocation;
  /** The prefix that the client adds to every key. */
  keyPrefix(): string;
  /** The timeouts that the application has set on the client, in ms. Each is 0 if it has set none. */
  timeouts(): ClientTimeouts;
  /** Must have finished before the methods below are called. The arguments limit the wait for the client. */
  load(timeoutMs: number, signal: AbortSignal | null): Promise<void>;
  target(): RedisTarget;
  /** The TLS and network settings. */
  settings(): Pick<MasterEndpoint, 'tls' | 'injected'>;
  readCredentials(): Promise<EndpointCredentials>;
}

/**
 * Takes the injected clients out of a configuration, and leaves a placeholder section for each.
 *
 * @returns the remaining settings, and the clients by the path of their connection
 * @throws ConfigException BAD_CONNECTION for a client whose address cannot be read
 */
export function extractClients(source: ConfigSource) {
  const clients = new Map<string, InjectedClient>();
  const extract = (value: unknown, path: string): unknown => {
    if (!isRedisClient(value)) return value;
    clients.set(path, readClient(value, path));
    return { client: path };
  };
  const { connection, connections } = source as Readonly<Record<string, unknown>>;
  const list = isRedisClient(connections) ? [connections] : connections;
  const placeholders = {
    connection: extract(connection, 'connection'),
    connections:
      typeof list === 'object' && list !== null
        ? Object.fromEntries(Object.entries(list).map(([name, entry]) => [name, extract(entry, `connections.${name}`)]))
        : list,
  };
  return { settings: clients.size === 0 ? source : { ...source, ...placeholders }, clients };
}

/** Wraps a client of `ioredis`, `iovalkey`, `redis` or `ioredis-mock`. `path` is its position in the configuration. */
function readClient(client: object, path: string): InjectedClient {
  rejectUnsupportedClient(client, path);
  const read = (): ClientSettings => readClientSettings(client, path);
  return {
    unwrap: () => client,
    location: new ClientLocation(client, path),
    keyPrefix: () => prefixToString(read().keyPrefix),
    timeouts: () => timeoutsOf(read()),
    load: (timeoutMs, signal) => loadSettings(client, path, timeoutMs, signal),
    target: () => (isMock(client) ? mockTarget(read()) : targetOf(read(), path)),
    settings() {
      const settings = read();
      const { family, lookup, sentinels, enableTLSForSentinelMode, tls, sentinelTLS } = settings;
      const injected = {
        family: family ?? 0,
        sentinelTls: tlsOf(sentinelTLS, path),
        connectTimeoutMs: timeoutsOf(settings).connectMs,
        ...(lookup && { lookup }),
      };
      return { tls: sentinels && !enableTLSForSentinelMode ? null : tlsOf(tls, path), injected };
    },
    readCredentials: () => readClientCredentials(read()),
  };
}

/** Only a Sentinel client of `redis` 5 has settings that cannot be read synchronously. */
async function loadSettings(
  client: object,
  path: string,
  timeoutMs: number,
  signal: AbortSignal | null,
): Promise<void> {
  if (!isSentinelClient(client)) return;
  const remedy = "Pass 'redis+sentinel://host:port/name' or { sentinels, master_name } instead";
  const unreadable = (reason: string): Error =>
    configError(path, `is a Sentinel client whose settings cannot be read, because ${reason}. ${remedy}`);
  const isBusy = (): Error => unreadable('it has no free connection (with reserveClient, set masterPoolSize to 2)');
  await withTimeout(loadSentinelOptions(client), timeoutMs, signal, isBusy);
  // Settings without Sentinels would pass for those of a plain client, and the lock would use the default address.
  if (!readClientSettings(client, path).sentinels) throw unreadable('this kind or version of client is not supported');
}

function timeoutsOf({ connectTimeout, commandTimeout }: ClientSettings): ClientTimeouts {
  const toMs = (value: Maybe<number>): number => Math.min(Math.ceil(Number(value)) || 0, MAX_TIMER_MS);
  return { connectMs: toMs(connectTimeout), commandMs: toMs(commandTimeout) };
}

function targetOf(
  { nodes, name, sentinels, natMap, path, tls, ...settings }: ClientSettings,
  configPath: string,
): RedisTarget {
  if (nodes?.length === 0) {
    const remedy = "Connect it first, or pass { cluster: 'host:port' } instead";
    throw configError(configPath, `is a Redis Cluster client whose nodes are not known yet. ${remedy}`);
  }
  const mapAddress = natMap ? addressMapper(natMap) : undefined;
  if (nodes)
    return clusterTarget(
      nodes.map((node) => toAddress(node, DEFAULT_PORT)),
      mapAddress,
    );
  if (sentinels) {
    const addresses = sentinels.map((sentinel) => toAddress(sentinel, DEFAULT_SENTINEL_PORT));
    return { kind: 'sentinel', masterName: name ?? '', sentinels: addresses, ...(mapAddress && { mapAddress }) };
  }
  if (path) return { kind: 'unix', path };
  // `ioredis` prefers an address inside `tls`, and some of Azure's samples put it there.
  const tlsAddress: ClientSettings = typeof tls === 'object' && tls !== null ? tls : {};
  const { host = settings.host, port = settings.port } = tlsAddress;
  return { kind: 'tcp', ...toAddress({ host, port }, DEFAULT_PORT) };
}

/** Recognizes `ioredis-mock`. It has no server to connect to, so the lock uses an in-memory master instead. */
const isMock = (client: object): boolean => 'data' in client && 'expires' in client;

function mockTarget({ host, port, db }: ClientSettings): RedisTarget {
  return { kind: 'memory', name: `mock-${host ?? 'localhost'}-${port ?? DEFAULT_PORT}-${db || 0}` };
}

function tlsOf(setting: Maybe<object | boolean>, path: string): TlsSettings | null {
  if (!setting) return null;
  const options: ConnectionOptions = typeof setting === 'object' ? setting : {};
  const problem = 'is a client with invalid TLS settings';
  const secureContext =
    options.secureContext ?? withTlsError(path, problem, CHECK_PEM, () => createSecureContext(options));
  const { servername, checkServerIdentity } = options;
  return {
    secureContext,
    servername: servername || null,
    rejectUnauthorized: options.rejectUnauthorized === undefined ? null : options.rejectUnauthorized !== false,
    ...(checkServerIdentity && { checkServerIdentity }),
  };
}

async function readClientCredentials({
  credentialsProvider,
  sentinelCredentialsProvider,
  sentinelUsername,
  sentinelPassword,
  ...settings
}: ClientSettings): Promise<EndpointCredentials> {
  const { username, password } = credentialsProvider ? await fetchCredentials(credentialsProvider) : settings;
  const sentinel = sentinelCredentialsProvider
    ? await fetchCredentials(sentinelCredentialsProvider)
    : { username: sentinelUsername, password: sentinelPassword };
  return {
    credentials: toCredentials(username, password),
    sentinelCredentials: toCredentials(sentinel.username, sentinel.password),
  };
}

async function fetchCredentials(provider: CredentialsProvider): Promise<Pick<ClientSettings, 'username' | 'password'>> {
  if (provider.subscribe === undefined) return (await provider.credentials?.()) ?? {};
  const [current, subscription] = await provider.subscribe({ onNext: () => {}, onError: () => {} });
  subscription.dispose();
  return current;
}

/** A username without a password gets an empty password, which Redis accepts for a `nopass` user. */
const toCredentials = (username: Maybe<string>, password: Maybe<string>): Credentials => ({
  username: username || null,
  password: username || password ? new Secret(password ?? '') : null,
});

const prefixToString = (prefix: Maybe<string | Uint8Array>): string =>
  typeof prefix === 'string' ? prefix : Buffer.from(prefix ?? '').toString();
