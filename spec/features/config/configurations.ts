/** Configurations as applications write them, each with the place where it stores its locks. */
import { readFileSync } from 'node:fs';
import { Cluster, Redis } from 'ioredis';
import { parse } from 'yaml';
import { ConfigParams } from '../../../lib';
import { certificatePath } from '../../support/certificatePath';

export const PASSWORD = 's3cret';
export const CA_FILE = certificatePath('authority.crt');

/** The servers that the configurations name. `auth` and `tls` need the password, and the Sentinel monitors `auth`. */
export interface Servers {
  readonly ports: Readonly<Record<'plain' | 'second' | 'third' | 'auth' | 'tls' | 'cluster' | 'sentinel', number>>;
  readonly socketPath: string;
  /** Registers a client of the application, so that it is closed afterwards. */
  readonly keep: <T extends object>(client: T) => T;
}

type Settings = Readonly<Record<string, unknown>>;

/** The arguments of `RedisLock`, or those of the drop-in class. */
export type Arguments =
  | readonly [config: unknown, options?: Settings]
  | { readonly clients: readonly object[]; readonly settings: Settings | undefined };

/** `place` is `server/database/prefix` for each master, or `cluster`. */
export type Row = readonly [title: string, place: string, make: (setup: Setup) => Arguments | Promise<Arguments>];

interface NodeRedis {
  createClient(options: object): { connect(): Promise<unknown> };
}

/** Loads a package without its types, because the declarations of different versions conflict. */
// eslint-disable-next-line @typescript-eslint/no-require-imports
const load = <T>(name: string): T => require(name) as T;

const [host, password, ca] = ['127.0.0.1', PASSWORD, readFileSync(CA_FILE)];
const THREE = 'plain/0/,second/0/,third/0/';

type Setup = ReturnType<typeof setupOf>;

/** Returns the addresses of the servers in the forms that the rows need, and factories for clients. */
export function setupOf({ ports, socketPath, keep }: Servers) {
  const urls = [ports.plain, ports.second, ports.third].map((port) => `redis://${host}:${port}`);
  return {
    keep,
    socketPath,
    urls,
    plain: { host, port: ports.plain },
    auth: { host, port: ports.auth },
    secure: { host: 'localhost', port: ports.tls, password },
    node: { host, port: ports.cluster },
    sentinels: [{ host, port: ports.sentinel }],
    sentinel: `${host}:${ports.sentinel}`,
    url: `redis://${host}:${ports.plain}`,
    authUrl: `redis://:${password}@${host}:${ports.auth}`,
    tlsUrl: `rediss://default:${password}@localhost:${ports.tls}`,
    sentinelUrl: `redis+sentinel://:${password}@${host}:${ports.sentinel}/main`,
    clusterUrl: `redis-cluster://${host}:${ports.cluster}`,
    ioredis: (target: string | object, options: object = {}): Redis =>
      keep(typeof target === 'string' ? new Redis(target, options) : new Redis(target)),
    async nodeRedis(name: string, options: object): Promise<object> {
      const client = keep(load<NodeRedis>(name).createClient(options));
      if (name !== 'redis3') await client.connect();
      return client;
    },
  };
}

const yaml = (...lines: string[]): Arguments => [parse(lines.join('\n'))];

/** Passes one object to both the client and the lock. */
const shared = async (options: Settings, create: (options: Settings) => object): Promise<Arguments> => [
  await Promise.resolve(create(options)),
  options,
];

const dropIn = (clients: readonly object[], settings?: Settings): Arguments => ({ clients, settings });

export const CONFIGURATIONS: readonly Row[] = [
  ['the basic options of ioredis', 'auth/2/', (s) => [{ ...s.auth, password, db: 2, family: 4 }]],
  [
    'the defaults of ioredis, spelled out',
    'auth/0/',
    (s) => [
      {
        ...s.auth,
        username: 'default',
        password,
        db: 0,
        family: 0,
        keyPrefix: '',
        connectionName: 'api',
        enableReadyCheck: false,
        maxRetriesPerRequest: null,
        lazyConnect: true,
        keepAlive: 30_000,
        connectTimeout: 10_000,
        noDelay: true,
      },
    ],
  ],
  ['a private authority', 'tls/0/', (s) => [{ ...s.secure, tls: { ca } }]],
  [
    'undefined TLS settings and credentials',
    'plain/0/',
    (s) => [{ ...s.plain, tls: undefined, password: undefined, username: undefined }],
  ],
  ['a name among the options of a URI', 'plain/0/', (s) => [s.url, { name: 'orders' }]],
  ['a Sentinel password without Sentinels', 'auth/0/', (s) => [{ ...s.auth, password, sentinelPassword: password }]],
  [
    'a password for Sentinels that need none',
    'auth/0/',
    (s) => [{ sentinels: s.sentinels, master_name: 'main', password, sentinelPassword: password }],
  ],
  [
    'a server name and a minimum TLS version',
    'tls/0/',
    (s) => [{ ...s.secure, host, tls: { ca, servername: 'localhost', minVersion: 'TLSv1.2' } }],
  ],
  [
    'TLS options of an HTTPS agent',
    'tls/0/',
    (s) => [{ ...s.secure, db: 0, tls: { rejectUnauthorized: false, requestCert: true, agent: false } }],
  ],
  ['a URL with unverified TLS', 'tls/0/', (s) => [{ url: s.tlsUrl, tls: { rejectUnauthorized: false } }]],
  [
    'a socket section that turns TLS off',
    'plain/0/',
    (s) => [{ url: s.url, socket: { tls: false, rejectUnauthorized: false, connectTimeout: 5000, keepAlive: 5000 } }],
  ],
  ['a URI with an IP version', 'auth/0/', (s) => [`redis://default:${password}@${host}:${s.auth.port}?family=0`]],
  ['a URL with a fallback address', 'auth/0/', (s) => [{ url: s.authUrl, host: 'localhost', port: 6379 }]],
  [
    'a URL with a fallback database',
    'auth/2/',
    (s) => [{ url: `${s.authUrl}/2`, host: 'localhost', port: 6379, db: 0 }],
  ],
  ['a URL that repeats the connection', 'auth/0/', (s) => [{ url: s.authUrl, connections: [s.authUrl] }]],
  ['an address that repeats the connection', 'plain/0/', (s) => [{ ...s.plain, connection: s.url }]],
  ['a URL object', 'auth/1/', (s) => [new URL(`${s.authUrl}/1`)]],
  [
    'a service binding of Cloud Foundry',
    'auth/0/',
    (s) => [{ uri: s.authUrl, ...s.auth, hostname: host, password, name: 'redis-1' }],
  ],
  [
    'the connection details of DigitalOcean',
    'tls/0/',
    (s) => [{ uri: s.tlsUrl, database: '', ...s.secure, user: 'default', protocol: 'rediss', ssl: true, tls: { ca } }],
  ],
  [
    'the settings of Laravel',
    'auth/0/',
    (s) => [{ url: null, host, username: null, password, port: String(s.auth.port), database: '0' }],
  ],
  ['a Sentinel mode that is off', 'plain/0/', (s) => [{ ...s.plain, sentinel: false }]],
  [
    'an auth section that repeats the password',
    'auth/0/',
    (s) => [{ ...s.auth, password, auth: { enabled: true, password } }],
  ],
  [
    'the name and tuning of a node-redis client',
    'auth/0/',
    (s) => [{ url: s.authUrl, name: 'worker', disableOfflineQueue: true, pingInterval: 1000 }],
  ],
  ['a socket section that repeats the URL', 'plain/0/', (s) => [{ url: s.url, socket: s.plain }]],
  ['the RESP version of node-redis', 'plain/0/', (s) => [{ url: s.url, RESP: 3 }]],
  [
    'the options of a BullMQ worker',
    'plain/0/',
    (s) => [
      {
        connection: { ...s.plain, maxRetriesPerRequest: null },
        concurrency: 5,
        defaultJobOptions: { attempts: 3, removeOnComplete: true },
      },
    ],
  ],
  ['a BullMQ connection with a URL', 'auth/0/', (s) => [{ connection: { url: s.authUrl, skipVersionCheck: true } }]],
  ['the redis section of Bull', 'plain/0/', (s) => [{ redis: s.plain, connection: s.url }]],
  [
    'the options of a NestJS microservice',
    'plain/0/',
    (s) => [{ ...s.plain, retryAttempts: 5, retryDelay: 3000, wildcards: true }],
  ],
  [
    'the options of a NestJS cache',
    'auth/0/',
    (s) => [{ store: 'redis', isGlobal: true, ...s.auth, auth_pass: password, password, ttl: 600, max: 100 }],
  ],
  [
    "the application's SQL database",
    'plain/0/',
    (s) => [{ database: { host: 'pg', port: 5432, password: 'x' }, connection: s.url }],
  ],
  [
    'a Pip.Services component',
    'auth/0/',
    (s) =>
      yaml(
        'descriptor: pip-services:lock:redis:default:1.0',
        `connection: ${JSON.stringify(s.auth)}`,
        `credential: { password: ${password} }`,
        'options: { retry_timeout: 100, timeout: 30000, retries: 3 }',
      ),
  ],
  [
    'the options of the Go lock of Pip.Services',
    'plain/0/',
    (s) => [{ connection: s.plain, options: { db_num: 0, cluster: false, max_size: 1000 } }],
  ],
  [
    'a Pip.Services credential with an access key',
    'auth/0/',
    (s) => [{ connection: s.auth, credential: { access_id: 'x', access_key: 'y', password } }],
  ],
  [
    'ConfigParams from tuples',
    'auth/0/',
    (s) => [
      ConfigParams.fromTuples(
        'connection.host',
        host,
        'connection.port',
        s.auth.port,
        'credential.username',
        'app',
        'credential.password',
        'apppw',
      ),
    ],
  ],
  [
    'ConfigParams from a string',
    'auth/0/',
    (s) => [
      ConfigParams.fromString(`connection.host=${host};connection.port=${s.auth.port};credential.password=${password}`),
    ],
  ],
  [
    'a redis 6 client and its URL',
    'auth/1/',
    (s) => shared({ url: `${s.authUrl}/1` }, (options) => s.nodeRedis('redis6', options)),
  ],
  ['a cluster URI', 'cluster', (s) => [s.clusterUrl]],
  ['a cluster URI and a flag', 'cluster', (s) => [{ url: s.clusterUrl, isCluster: true }]],
  ['the drop-in class without settings', 'plain/0/', (s) => dropIn([s.ioredis(s.url)])],
  [
    'the drop-in class with the settings of redlock',
    'plain/0/',
    (s) =>
      dropIn([s.ioredis(s.plain)], {
        driftFactor: 0.01,
        retryCount: 10,
        retryDelay: 200,
        retryJitter: 200,
        automaticExtensionThreshold: 500,
      }),
  ],
  [
    'the drop-in class with clients among the settings',
    'plain/0/',
    (s) => dropIn([s.ioredis(s.url)], { clients: [s.ioredis(s.url)], redis: s.ioredis(s.url) }),
  ],
  ["the drop-in class with its client's URL", 'auth/0/', (s) => dropIn([s.ioredis(s.authUrl)], { redis: s.authUrl })],
  [
    "the drop-in class with its client's options",
    'auth/1/',
    (s) => dropIn([s.ioredis({ ...s.auth, password, db: 1 })], { ...s.auth, password, db: 1 }),
  ],
  [
    'a label in a Sentinel connection',
    'auth/0/',
    (s) => [{ connection: { name: 'locks', sentinels: s.sentinel, master_name: 'main', password } }],
  ],
  ['a name beside a Sentinel URI', 'auth/0/', (s) => [{ name: 'orders', connection: s.sentinelUrl }]],
  [
    'a name among the options of a Sentinel client',
    'auth/0/',
    (s) => [s.ioredis({ sentinels: s.sentinels, name: 'main', password }), { name: 'orders' }],
  ],
  ['a role among the options of a Sentinel URI', 'auth/0/', (s) => [s.sentinelUrl, { role: 'worker' }]],
  [
    'a Sentinel user without a password',
    'auth/0/',
    (s) => [{ ...s.auth, password, sentinelUsername: 'default', sentinelPassword: '' }],
  ],
  [
    'a URL with a fallback user',
    'auth/0/',
    (s) => [{ url: `redis://app:apppw@${host}:${s.auth.port}`, username: 'default' }],
  ],
  [
    'a fallback address beside the connection',
    'auth/0/',
    (s) => [{ connection: s.authUrl, host: 'localhost', port: 6379 }],
  ],
  ['the URL of a cache beside three masters', THREE, (s) => [{ url: s.url, connections: s.urls }]],
  ['the address of a cache beside three masters', THREE, (s) => [{ ...s.plain, connections: s.urls }]],
  [
    'the URL and token of a REST API',
    'tls/0/',
    (s) => [{ url: `${s.tlsUrl}?ssl_ca_certs=${CA_FILE}`, token: 'abc', restUrl: 'https://rest.invalid' }],
  ],
  ['the parts of a parsed URL', 'auth/0/', (s) => [{ ...s.auth, hostname: host, username: '', password, path: '/0' }]],
  [
    'a relationship of Platform.sh',
    'plain/0/',
    (s) => [
      {
        ...s.plain,
        ip: host,
        hostname: 'cache.invalid',
        scheme: 'redis',
        service: 'redis',
        rel: 'redis',
        type: 'redis:7.0',
        public: false,
        path: null,
        username: null,
        password: null,
      },
    ],
  ],
  ['nodes for a cluster mode that is off', 'plain/0/', (s) => [{ ...s.plain, clusterMode: false, nodes: [s.plain] }]],
  ['a flag that turns authentication on', 'auth/0/', (s) => [{ ...s.auth, password, auth: true }]],
  [
    'a host name as the label of an IP address',
    'plain/0/',
    (s) => [{ connections: [{ hostname: 'redis-a', ip: host, port: s.plain.port }] }],
  ],
  ['a socket section that differs from the address', 'plain/0/', (s) => [{ ...s.plain, socket: s.auth }]],
  [
    'the redis section of a cache in another database',
    'plain/0/',
    (s) => [{ redis: { ...s.plain, db: 1 }, connection: s.url }],
  ],
  ["the application's HTTP port", 'plain/0/', (s) => [{ port: 3000, env: 'prod', connection: s.url }]],
  [
    "unverified TLS of the application's SQL database",
    'plain/0/',
    (s) => [{ database: { ssl: { rejectUnauthorized: false } }, connection: s.url }],
  ],
  [
    "the application's login service",
    'plain/0/',
    (s) => [{ auth: { jwtSecret: 'x', url: 'https://login.invalid' }, connection: s.url }],
  ],
  [
    'the credentials of a cloud provider among the options',
    'plain/0/',
    (s) => [s.url, { credentials: { accessKeyId: 'x' } }],
  ],
  [
    'a named Pip.Services component with Sentinels',
    'auth/0/',
    (s) =>
      yaml(
        'descriptor: pip-services:lock:redlock:default:1.0',
        'name: orders',
        `connection: { sentinels: "${s.sentinel}", master_name: main }`,
        `credential: { password: ${password} }`,
      ),
  ],
  [
    'an ioredis client beside its URL and a fallback address',
    'auth/0/',
    (s) => [{ url: s.authUrl, host: 'localhost', port: 6379, connection: s.ioredis(s.authUrl) }],
  ],
  ['a cluster client and a flag', 'cluster', (s) => [s.keep(new Cluster([s.node])), { cluster: true }]],
  [
    'the drop-in class with a prefix that the application adds',
    'plain/0/',
    (s) => dropIn([s.ioredis(s.plain)], { keyPrefix: 'lock:' }),
  ],
  ['the drop-in class with the prefix of a route', 'plain/0/', (s) => dropIn([s.ioredis(s.url)], { prefix: '/api' })],
  [
    'the drop-in class with a list of hosts',
    THREE,
    (s) =>
      dropIn(
        s.urls.map((url) => s.ioredis(url)),
        { hosts: s.urls },
      ),
  ],
  [
    'the drop-in class with a list of URLs',
    THREE,
    (s) =>
      dropIn(
        s.urls.map((url) => s.ioredis(url)),
        { urls: s.urls },
      ),
  ],
  [
    'the drop-in class with a list of connections',
    THREE,
    (s) =>
      dropIn(
        s.urls.map((url) => s.ioredis(url)),
        { connections: s.urls },
      ),
  ],
  [
    'the drop-in class with the name of a connection',
    'plain/0/',
    (s) => dropIn([s.ioredis(s.url)], { connection: 'main' }),
  ],
  [
    'the drop-in class with a connection section',
    'plain/0/',
    (s) => dropIn([s.ioredis(s.plain)], { connection: s.plain }),
  ],
  [
    'the drop-in class with the database of a cache',
    'auth/3/',
    (s) => dropIn([s.ioredis({ ...s.auth, password, db: 3 })], { ...s.auth, password, db: 1, lockDb: 3 }),
  ],
  [
    "the drop-in class with the application's TLS flags",
    'tls/0/',
    (s) => dropIn([s.ioredis({ ...s.secure, tls: { ca } })], { ...s.secure, tlsEnabled: true, enableTLS: true }),
  ],
  [
    'the drop-in class with the path of an authority',
    'tls/0/',
    (s) => dropIn([s.ioredis(s.tlsUrl, { tls: { ca } })], { url: s.tlsUrl, tlsCaFile: CA_FILE }),
  ],
  [
    'the drop-in class with Sentinels as a string',
    'auth/0/',
    (s) =>
      dropIn([s.ioredis({ sentinels: s.sentinels, name: 'main', password })], {
        sentinels: s.sentinel,
        masterName: 'main',
        password,
      }),
  ],
  [
    'the drop-in class with sections of its own',
    'plain/0/',
    (s) =>
      dropIn([s.ioredis(s.url)], {
        retryOptions: { count: 3 },
        redlockOptions: { retryCount: 2 },
        lockTtls: { orders: 5000 },
      }),
  ],
  ['unverified TLS in the second argument', 'tls/0/', (s) => [s.tlsUrl, { tls: { rejectUnauthorized: false } }]],
  [
    'the password key of redis 3',
    'tls/0/',
    (s) => [{ ...s.secure, password: undefined, auth_pass: password, tls: { servername: 'localhost', ca } }],
  ],
  [
    'an ioredis client and its options',
    'auth/2/app:',
    (s) => shared({ ...s.auth, password, db: 2, keyPrefix: 'app:' }, s.ioredis),
  ],
  [
    'an ioredis client and its options as strings',
    'auth/2/',
    (s) => shared({ host, port: String(s.auth.port), password, db: '2' }, s.ioredis),
  ],
  [
    'an ioredis 4 client and its TLS options',
    'tls/0/',
    (s) =>
      shared({ ...s.secure, tls: { ca } }, (options) =>
        s.keep(new (load<new (options: object) => object>('ioredis4'))(options)),
      ),
  ],
  [
    'a redis 3 client and its options',
    'auth/1/p:',
    (s) => shared({ ...s.auth, auth_pass: password, db: 1, prefix: 'p:' }, (options) => s.nodeRedis('redis3', options)),
  ],
  [
    'a redis 4 client and its socket',
    'auth/0/',
    (s) => shared({ socket: s.auth, password }, (options) => s.nodeRedis('redis4', options)),
  ],
  ['a cluster client and its nodes', 'cluster', (s) => [s.keep(new Cluster([s.node])), { nodes: [s.node] }]],
  [
    'the drop-in class with a password that its client lacks',
    'auth/0/',
    (s) => dropIn([s.ioredis({ ...s.auth, lazyConnect: true })], { password }),
  ],
  [
    'the retry strategy of ioredis',
    'plain/0/',
    (s) => [{ ...s.plain, retryStrategy: (attempt: number) => attempt * 50 }],
  ],
  ['the socket path of ioredis', 'plain/0/', (s) => [{ path: s.socketPath }]],
  ['RESP 2 as the protocol', 'plain/0/', (s) => [{ ...s.plain, protocol: 2 }]],
  ['RESP 3 as the protocol', 'plain/0/', (s) => [{ connection: { ...s.plain, protocol: 3 } }]],
  ['the Sentinel options of ioredis', 'auth/0/', (s) => [{ sentinels: s.sentinels, name: 'main', password }]],
  ['the socket of node-redis', 'plain/0/', (s) => [{ socket: { ...s.plain, reconnectStrategy: () => 100 } }]],
  [
    'the TLS socket of node-redis',
    'tls/0/',
    (s) => [{ socket: { host, port: s.secure.port, tls: true, ca }, password }],
  ],
  ['the database of node-redis', 'auth/2/', (s) => [{ url: s.authUrl, database: 2 }]],
];
