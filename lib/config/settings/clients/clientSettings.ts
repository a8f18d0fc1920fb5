/**
 * Reads the connection settings of an application's Redis client. Each client package and version stores them
 * differently, so this file converts them all to the names that `ioredis` uses.
 */
import dns from 'node:dns';
import type { LookupFunction } from 'node:net';
import { configError, USE_REDIS_URI } from '../../../contract/configErrors';
import { hasMethod } from '../../../contract/hasMethod';
import { STOP_FIRST } from '../../../contract/remedies';
import { formatHostAndPort, type HostAndPort } from '../../MasterEndpoint';
import { URI_SCHEME_PATTERN, parseUri } from '../uri/redisUri';
import { isSentinelClient, sentinelOptions } from './sentinelClient';

export type Maybe<T> = T | null | undefined;

/** A client's settings under the option names of `ioredis`. No package sets all of them. */
export interface ClientSettings {
  readonly host?: Maybe<string>;
  readonly port?: Maybe<number | string>;
  readonly path?: Maybe<string>;
  readonly family?: Maybe<number>;
  /** A replacement for `dns.lookup`, in the form that sockets take. */
  readonly lookup?: Maybe<LookupFunction>;
  readonly connectTimeout?: Maybe<number>;
  readonly commandTimeout?: Maybe<number>;
  readonly db?: Maybe<number>;
  /** The database that a cluster client asks for. The lock does not use it, so `db` is 0. */
  readonly clusterDb?: Maybe<number>;
  readonly keyPrefix?: Maybe<string | Uint8Array>;
  readonly username?: Maybe<string>;
  readonly password?: Maybe<string>;
  readonly credentialsProvider?: Maybe<CredentialsProvider>;
  readonly tls?: Maybe<object | boolean>;
  readonly name?: Maybe<string>;
  readonly sentinels?: Maybe<readonly ClientSettings[]>;
  readonly sentinelUsername?: Maybe<string>;
  readonly sentinelPassword?: Maybe<string>;
  readonly sentinelCredentialsProvider?: Maybe<CredentialsProvider>;
  readonly sentinelTLS?: Maybe<object | boolean>;
  readonly enableTLSForSentinelMode?: Maybe<boolean>;
  readonly natMap?: Maybe<NatMap>;
  /** The seed nodes. Only set for a cluster client. */
  readonly nodes?: Maybe<readonly ClientSettings[]>;
}

/** Maps an address that Sentinels or a cluster announce to the address at which the application can reach it. */
export type NatMap = Readonly<Record<string, HostAndPort>> | ((address: string) => Maybe<HostAndPort>);

/** A credentials provider of `redis` 5. It has either `credentials` or, if it streams updates, `subscribe`. */
export interface CredentialsProvider {
  readonly credentials?: () => Promise<ClientCredentials>;
  readonly subscribe?: (listener: object) => Promise<[ClientCredentials, { dispose(): void }]>;
}

type ClientCredentials = Pick<ClientSettings, 'username' | 'password'>;

/**
 * The options of `redis` (node-redis). Versions 4 and later nest the address and TLS in `socket`. `prefix` and `user`
 * are from version 3.
 */
interface NodeRedisSettings extends ClientSettings {
  readonly socket?: ClientSettings;
  readonly database?: number;
  readonly prefix?: string;
  readonly user?: string;
}

/** The options of `createSentinel()` in `redis` 5 and later. */
interface NodeRedisSentinelSettings {
  readonly name: string;
  readonly sentinelRootNodes: readonly HostAndPort[];
  readonly nodeClientOptions?: NodeRedisSettings;
  readonly sentinelClientOptions?: NodeRedisSettings;
  readonly nodeAddressMap?: NatMap;
  readonly keyPrefix?: string | Uint8Array;
}

/** The `dnsLookup` option of an `ioredis` cluster. It may return the host name itself instead of an address. */
type ClusterLookup = (name: string, callback: (error: Maybe<Error>, address: string) => void) => void;

/** The default `connectTimeout` of `ioredis` and `iovalkey`, which they copy into the options of every client. */
const IOREDIS_CONNECT_TIMEOUT_MS = 10_000;

/** The members of a standalone client that reveal its settings, across all supported packages. */
interface Client {
  readonly options?: NodeRedisSettings & { readonly Connector?: unknown };
  /** `redis` 3 stores the address here. */
  readonly connection_options?: ClientSettings;
  /** `redis` 3 stores the credentials here, including those of a later `auth()`. */
  readonly auth_pass?: string;
  readonly auth_user?: Maybe<string>;
  /** `redis` 3: the database of the last confirmed SELECT, and the commands that await a reply or are not sent yet. */
  readonly selected_db?: number;
  readonly command_queue?: CommandQueue;
  readonly offline_queue?: CommandQueue;
  /** `ioredis` tracks the current database here, including changes made by SELECT. */
  readonly condition?: { readonly select?: number } | null;
  /** While `ioredis` 4 or 5 reconnects, `condition` is reset and the database to restore is kept here. */
  readonly prevCondition?: { readonly select?: number } | null;
  readonly isPipeline?: boolean;
  readonly client?: { readonly baseUrl?: unknown };
}

interface CommandQueue {
  toArray(): readonly { readonly command: string; readonly args: readonly number[] }[];
}

/** The members of a cluster client that reveal its settings, across all supported packages. */
interface ClusterClient {
  /** `ioredis` and `iovalkey`. An entry may be just a port. */
  readonly startupNodes?: readonly (string | number | WithUri)[];
  readonly options?: ClientSettings & {
    readonly redisOptions?: ClientSettings;
    readonly useSRVRecords?: boolean;
    readonly dnsLookup?: ClusterLookup;
  };
  nodes?(): readonly { readonly options: ClientSettings }[];
  /** `redis` 5 and later. */
  readonly _options?: {
    readonly rootNodes: readonly (WithUri & NodeRedisSettings)[];
    readonly defaults?: NodeRedisSettings;
    readonly nodeAddressMap?: NatMap;
    readonly keyPrefix?: string | Uint8Array;
  };
  /** `redis` 4 keeps its options private, so they can only be read from the per-node clients after it has connected. */
  readonly nodeByAddress?: ReadonlyMap<string, ClusterNodeEntry>;
}

type WithUri = ClientSettings & { readonly url?: string };

interface ClusterNodeEntry {
  readonly client?: { readonly options?: NodeRedisSettings & { readonly socket?: HostAndPort } };
}

export const isCluster = (client: object): boolean =>
  (client as { readonly isCluster?: boolean }).isCluster === true || 'slots' in client;

/**
 * Rejects a client whose address cannot be determined, because the lock has to open its own connection to that address.
 *
 * @throws ConfigException BAD_CONNECTION
 */
export function rejectUnsupportedClient(client: object, path: string): void {
  const { isPipeline, options, connection_options } = client as Client;
  const advice = "Pass { host, port } or 'redis://host:port' instead";
  // The Upstash and Vercel KV clients store the URL of their REST API here.
  if (typeof (client as Client).client?.baseUrl === 'string')
    throw configError(path, `is a client that uses HTTP. ${USE_REDIS_URI}`);
  // A client of Valkey GLIDE also has `exec` and lacks `duplicate`, but unlike a MULTI it can be closed.
  const isMulti = hasMethod(client, 'exec') && !hasMethod(client, 'duplicate') && !hasMethod(client, 'close');
  if (isPipeline === true || isMulti)
    throw configError(path, 'is a MULTI or a pipeline. Pass the client that created it');
  rejectSeveralPlaces(client, path);
  if (isCluster(client) || isSentinelClient(client)) return;
  const isKnown = hasMethod(client, 'duplicate') && (options ?? connection_options) !== undefined;
  if (!isKnown) throw configError(path, `is a client whose address cannot be read. ${advice}`);
  if (options?.Connector)
    throw configError(path, `is a client with a custom Connector, which the lock cannot reuse. ${advice}`);
}

function rejectSeveralPlaces(client: object, path: string): void {
  // The `createMultiDb` functions of `redis` 6 return clients that switch servers, and keep their manager in `_mgr`.
  if ('_mgr' in client)
    throw configError(
      path,
      'is a multi-database client, whose switches would give a lock two holders. ' +
        'Pass the address of the database that all processes are using now instead',
    );
  if (isCluster(client) || isSentinelClient(client)) return;
  if (usableList((client as Client).options?.nodes))
    throw configError(
      path,
      'is a client of one server, but has the nodes of a cluster in its options. ' +
        `Remove them, or pass a cluster client. That can move the locks. ${STOP_FIRST}`,
    );
}

/**
 * Reads the current settings of a client from any supported package.
 *
 * @param path the client's position in the configuration, for messages
 * @throws ConfigException BAD_CONNECTION if the address of a cluster node is invalid
 */
export function readClientSettings(client: object, path: string): ClientSettings {
  if (isCluster(client)) return clusterSettings(client, path);
  if (isSentinelClient(client)) return sentinelSettings(sentinelOptions(client) as NodeRedisSentinelSettings | null);
  const { options = {}, connection_options } = client as Client;
  if (connection_options === undefined && hasMethod(client, 'defineCommand'))
    return { ...fromIoredis(options), nodes: null, db: trackedDatabase(client) ?? options.db };
  const own = connection_options === undefined ? fromNodeRedis(options) : fromNodeRedis3(client);
  const sentinels = own.name ? usableList(own.sentinels) : null;
  return { ...own, nodes: null, sentinels, db: trackedDatabase(client) ?? own.db };
}

/** A standalone client keeps options that it ignores, such as the `nodes: []` of a configuration for both kinds. */
const usableList = <T>(list: T): T | null => (Array.isArray(list) && list.length > 0 ? list : null);

/** The database that a used client of `ioredis`, `iovalkey` or `redis` 3 has selected. Others do not tell. */
export function trackedDatabase(client: object): number | undefined {
  const { condition, prevCondition, selected_db, command_queue, offline_queue } = client as Client;
  if (command_queue === undefined) return prevCondition?.select ?? condition?.select;
  // Programs for `redis` 3 often call select() without waiting for the reply.
  const pending = [command_queue, offline_queue].flatMap((queue) => queue?.toArray() ?? []);
  return pending.findLast(({ command }) => command === 'select')?.args[0] ?? selected_db;
}

export const toAddress = ({ host, port }: ClientSettings, defaultPort: number): HostAndPort => ({
  host: host?.toLowerCase() || 'localhost',
  port: Number(port ?? defaultPort),
});

function fromIoredis(options: ClientSettings): ClientSettings {
  const { connectTimeout, commandTimeout, tls } = options;
  // The default is not passed on, or every lock would take five times as long to report that Redis is down. A client
  // that has a `commandTimeout` was tuned by the application, so its value is taken to be deliberate.
  const isDefault = connectTimeout === IOREDIS_CONNECT_TIMEOUT_MS && !commandTimeout;
  // `ioredis` has no `lookup` option, but passes everything in `tls` to the socket.
  const lookup = (tls as Maybe<ClientSettings>)?.lookup;
  return { ...options, connectTimeout: isDefault ? null : connectTimeout, lookup };
}

function fromNodeRedis3({ options = {}, connection_options, auth_user, auth_pass }: Client): ClientSettings {
  const credentials = { username: auth_user ?? options.user, password: auth_pass ?? options.password };
  return { ...options, ...connection_options, ...credentials, keyPrefix: options.prefix };
}

/** @param options null if they have not been loaded yet, in which case there are no settings */
function sentinelSettings(options: NodeRedisSentinelSettings | null): ClientSettings {
  if (options === null) return {};
  const { name, sentinelRootNodes, nodeAddressMap: natMap, keyPrefix } = options;
  const master = fromNodeRedis(options.nodeClientOptions ?? {});
  const sentinel = fromNodeRedis(options.sentinelClientOptions ?? {});
  return {
    ...master,
    name,
    natMap,
    keyPrefix,
    lookup: master.lookup ?? sentinel.lookup,
    // Unlike `ioredis`, this client applies its address map to the configured Sentinels too.
    sentinels: natMap ? sentinelRootNodes.map(addressMapper(natMap)) : sentinelRootNodes,
    sentinelUsername: sentinel.username,
    sentinelPassword: sentinel.password,
    sentinelCredentialsProvider: sentinel.credentialsProvider,
    sentinelTLS: sentinel.tls,
    enableTLSForSentinelMode: true,
  };
}

export function addressMapper(natMap: NatMap) {
  return (address: HostAndPort): HostAndPort => {
    // The clients look up an IPv6 address without brackets, as in `::1:6379`.
    const key = `${address.host}:${address.port}`;
    const found = typeof natMap === 'function' ? natMap(key) : (natMap[key] ?? natMap[formatHostAndPort(address)]);
    return found ? { host: found.host, port: Number(found.port) } : address;
  };
}

/** The second lookup returns an IP address unchanged, but in the form that the socket asked for. */
function toSocketLookup(dnsLookup: ClusterLookup): LookupFunction {
  return (name, options, callback) =>
    dnsLookup(name, (error, address) => (error ? callback(error, '') : dns.lookup(address, options, callback)));
}

/** Converts the options of `redis` 4 or later. */
function fromNodeRedis({ socket, database, ...settings }: NodeRedisSettings): ClientSettings {
  return { ...settings, ...socket, db: database, tls: socket?.tls === true ? socket : null };
}

/** Reads the settings of a cluster client. `nodes` is empty if the client has to connect before it reveals them. */
function clusterSettings(client: ClusterClient, path: string): ClientSettings {
  const { startupNodes, _options, nodeByAddress = new Map<string, never>() } = client;
  if (startupNodes !== undefined) return ioredisClusterSettings(client, path);
  if (_options !== undefined) {
    const { rootNodes, defaults = {}, nodeAddressMap: natMap, keyPrefix } = _options;
    const nodes = rootNodes.map((node) => parseSeedNode(fromNodeRedis(node), path));
    return { ...mergeNodeSettings(nodes, fromNodeRedis(defaults)), natMap, keyPrefix };
  }
  const settings = [...nodeByAddress.values()].map((node) => node.client?.options);
  const nodes = settings.flatMap((nodeOptions) => (nodeOptions === undefined ? [] : [fromNodeRedis(nodeOptions)]));
  const natMap: NatMap = (address) => nodeByAddress.get(address)?.client?.options?.socket;
  return { ...mergeNodeSettings(nodes, { db: nodes[0]?.db }), natMap };
}

function ioredisClusterSettings(client: ClusterClient, path: string): ClientSettings {
  const { useSRVRecords, redisOptions = {}, natMap, keyPrefix, dnsLookup } = client.options ?? {};
  // With SRV records, the startup nodes are DNS service names, so use the nodes that the client has resolved.
  const nodes = useSRVRecords
    ? (client.nodes?.() ?? []).map((node) => node.options)
    : (client.startupNodes ?? []).map((node) => parseSeedNode(node, path));
  // The defaults of a standalone client are not copied into `redisOptions`, so any timeout there is deliberate.
  const common = { ...fromIoredis(redisOptions), connectTimeout: redisOptions.connectTimeout };
  const hasOwnLookup = dnsLookup !== undefined && dnsLookup !== dns.lookup;
  return {
    ...mergeNodeSettings(nodes, common),
    ...(hasOwnLookup && { lookup: toSocketLookup(dnsLookup) }),
    natMap,
    keyPrefix,
  };
}

function parseSeedNode(node: string | number | WithUri, path: string): ClientSettings {
  if (typeof node !== 'object' && /^\d+$/.test(`${node}`)) return { port: Number(node) };
  const { url = '', ...settings } = typeof node === 'object' ? node : { url: `${node}` };
  if (url === '') return settings;
  const { target, credentials, tls } = parseUri(
    path,
    URI_SCHEME_PATTERN.test(url) ? url : `redis://${url.replace(/^\/\//, '')}`,
  );
  const { username, password } = credentials;
  return {
    ...settings,
    ...target,
    ...(username !== null && { username }),
    ...(password !== null && { password: password.reveal() }),
    ...(tls && { tls }),
  };
}

/**
 * Builds the settings shared by all nodes. Some applications put the credentials, TLS and network settings only on the
 * first node.
 */
function mergeNodeSettings(nodes: readonly ClientSettings[], common: ClientSettings): ClientSettings {
  const [first = {}] = nodes;
  const { username, password } = common.username || common.password ? common : first;
  const { lookup = first.lookup, connectTimeout = first.connectTimeout } = common;
  const tls = common.tls || first.tls;
  return { ...common, lookup, connectTimeout, username, password, tls, db: 0, clusterDb: common.db, nodes };
}
