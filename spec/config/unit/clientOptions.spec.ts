/** The connection options of `ioredis` and `redis` (node-redis), in every place where a user could put them. */
import { expect } from 'chai';
import { type ClusterOptions, Redis, type RedisOptions } from 'ioredis';
import { ConfigException } from 'pip-services4-commons-node';
import type { RedisClientOptions, RedisClusterOptions, RedisSentinelOptions } from 'redis6';
import { DropInOptions } from '../../../lib/compat/dropInOptions';
import { Redlock } from '../../../lib/compat/Redlock';
import { type LockConfig, parseConfig } from '../../../lib/config/LockConfig';
import type { MasterEndpoint } from '../../../lib/config/MasterEndpoint';
import { resolveMasters } from '../../../lib/config/resolveMasters';
import { ConfigParams } from '../../../lib/contract/ConfigParams';
import { configErrorOf } from './configErrorOf';
import { parseFile } from './parseFile';

type Settings = Readonly<Record<string, unknown>>;
type Check = (master: MasterEndpoint) => boolean;
type Example = readonly [value: unknown, isApplied: Check];

/** For an option that the lock has no way to apply. */
const never: Check = () => false;
const isEncrypted: Check = ({ tls }) => tls !== null;
const hasPassword: Check = ({ password }) => password?.reveal() === 'hunter2';
const isAt =
  (expected: string): Check =>
  ({ address }) =>
    address === expected;
const isInDatabase: Check = ({ db }) => db === 2;
/** These connections have no Sentinels, so there is nobody to log in to. */
const isForSentinels: Check = () => true;

const NODE = { host: 'b', port: 7000 };
const TLS: readonly Example[] = [true, {}, { rejectUnauthorized: false }, { servername: 'b' }, { ca: null }].map(
  (value) => [value, isEncrypted],
);
const SOCKET: readonly Example[] = [
  [{ host: 'b' }, isAt('b:6379')],
  [{ port: 7000 }, isAt('a:7000')],
  [{ path: '/run/redis.sock' }, never],
  [{ tls: true, rejectUnauthorized: false }, isEncrypted],
];
const NODE_REDIS_CLIENT: readonly Example[] = [
  ...SOCKET.map(([socket, check]): Example => [{ socket }, check]),
  [{ database: 2 }, isInDatabase],
  [{ password: 'hunter2' }, hasPassword],
];

/** The options that decide where locks are stored, who logs in, or whether traffic is encrypted. */
const CRITICAL = {
  path: [['/run/redis.sock', never]],
  host: [['b', isAt('b:6379')]],
  port: [[7000, isAt('a:7000')]],
  url: [['redis://b', isAt('b:6379')]],
  socket: SOCKET,
  db: [[2, isInDatabase]],
  database: [[2, isInDatabase]],
  keyPrefix: [['app:', never]],
  prefix: [['app:', never]],
  username: [['app', ({ username }) => username === 'app']],
  user: [['app', ({ username }) => username === 'app']],
  password: [['hunter2', hasPassword]],
  auth_pass: [['hunter2', hasPassword]],
  credentialsProvider: [[{ type: 'async-credentials-provider', credentials: () => ({}) }, never]],
  tls: [...TLS, [{ host: 'b' }, isAt('b:6379')], [{ pfx: 'client.pfx' }, never]],
  sentinels: [[[NODE], never]],
  sentinelRootNodes: [[[NODE], never]],
  sentinelUsername: [['app', isForSentinels]],
  sentinelPassword: [['hunter2', isForSentinels]],
  sentinelTLS: TLS,
  enableTLSForSentinelMode: [[true, isEncrypted]],
  rootNodes: [[[{ url: 'redis://b' }], never]],
  natMap: [[{ '10.0.0.1:6379': NODE }, never]],
  nodeAddressMap: [[{ '10.0.0.1:6379': NODE }, never]],
  useSRVRecords: [[true, never]],
  redisOptions: [
    ...TLS.map(([tls, check]): Example => [{ tls }, check]),
    [{ password: 'hunter2' }, hasPassword],
    [{ keyPrefix: 'app:' }, never],
  ],
  defaults: NODE_REDIS_CLIENT,
  nodeClientOptions: NODE_REDIS_CLIENT,
  sentinelClientOptions: NODE_REDIS_CLIENT,
} satisfies Record<string, readonly Example[]>;

/** Their values are functions, which no setting may be. The drop-in class leaves them to the client. */
const FUNCTIONS = ['Connector', 'dnsLookup', 'resolveSrv'] as const;

/** `name` and `role` matter only with Sentinels, and `protocol` is a version of RESP here. They have their own tests. */
type Special = 'name' | 'role' | 'protocol';

// prettier-ignore
const HARMLESS = [
  'autoPipeliningIgnoredCommands', 'autoResendUnfulfilledCommands', 'autoResubscribe', 'blockingTimeout',
  'blockingTimeoutGrace', 'cacheTypeMapping', 'clientInfoTag', 'clientSideCache', 'clusterNodeRetryStrategy',
  'clusterRetryStrategy', 'commandOptions', 'commandQueue', 'commandsQueueMaxLength', 'commandTimeout',
  'commandTimeoutIncludesOfflineQueue', 'connectionName', 'connectTimeout', 'disableClientInfo', 'disableOfflineQueue',
  'disconnectTimeout', 'emitInvalidate', 'enableAutoPipelining', 'enableOfflineQueue', 'enableReadyCheck',
  'failoverDetector', 'family', 'functions', 'himportFieldsets', 'himportRegistry', 'keepAlive', 'lazyConnect',
  'maintEndpointType', 'maintNotifications', 'maintRelaxedCommandTimeout', 'maintRelaxedSocketTimeout', 'masterPoolSize',
  'maxCommandRedirections', 'maxCommandRediscovers', 'maxLoadingRetryTime', 'maxRedirections', 'maxRetriesPerRequest',
  'metrics', 'minimizeConnections', 'modules', 'monitor', 'noDelay', 'offlineQueue', 'passthroughClientErrorEvents',
  'pingInterval', 'preferredSlaves', 'readOnly', 'readonly', 'reconnectOnError', 'replicaPoolSize', 'replyMapping',
  'reserveClient', 'RESP', 'retryDelayOnClusterDown', 'retryDelayOnFailover', 'retryDelayOnMoved', 'retryDelayOnTryAgain',
  'retryStrategy', 'scaleReads', 'scanInterval', 'scripts', 'sentinelCommandTimeout', 'sentinelMaxConnections',
  'sentinelReconnectStrategy', 'sentinelRetryStrategy', 'shardedSubscriberHealthCheckInterval', 'shardedSubscribers',
  'showFriendlyErrorStack', 'slotsRefreshInterval', 'slotsRefreshTimeout', 'socketTimeout', 'stringNumbers',
  'subscriberNodeRole', 'topologyRefreshOnReconnectionAttemptStrategy', 'updateSentinels', 'useReplicas',
] as const;

type Listed = keyof typeof CRITICAL | Special | (typeof FUNCTIONS | typeof HARMLESS)[number];
type Option = keyof (RedisOptions & ClusterOptions & RedisClientOptions & RedisClusterOptions & RedisSentinelOptions);
/** The type check fails, and names the option, when a client gains one that the lists above lack. */
export const UNLISTED: Record<Exclude<Option, Listed>, never> = {};

const client = new Redis({ host: 'a', lazyConnect: true });
function dropIn(settings: Settings): LockConfig {
  const options = new DropInOptions(settings);
  return parseConfig({ ...options.connectionSettings, connections: [client] }, options.forRedisLock(true));
}

const PLACES: Readonly<Record<string, (settings: Settings) => LockConfig>> = {
  'in a connection': (settings) => parseConfig({ connections: [{ host: 'a', ...settings }] }),
  'at the top level': (settings) => parseConfig({ host: 'a', ...settings }),
  'beside the connections': (settings) => parseConfig({ connections: 'redis://a', ...settings }),
  'beside a connection': (settings) => parseConfig({ connection: { host: 'a' }, ...settings }),
  'beside a client': (settings) => parseConfig({ connection: client, ...settings }),
  'in the second argument': (settings) => parseConfig('redis://a', settings),
  'in the second argument, after a TLS URI': (settings) => parseConfig('rediss://a', settings),
  'in the second argument, after a client': (settings) => parseConfig(client, settings),
  'among flat options': (options) => parseConfig(ConfigParams.fromValue({ host: 'a', options })),
  'in a credential': (settings) => parseConfig({ host: 'a', credential: { pass: 'x', ...settings } }),
  'in a file': (settings) => parseFile(JSON.stringify({ connections: ['redis://a'], ...settings })),
  'in the settings of the drop-in class': dropIn,
  'in the options of the drop-in class': (options) => dropIn({ options }),
};

const masterOf = async (config: LockConfig): Promise<MasterEndpoint> =>
  (await resolveMasters(null, config, null))[0] as MasterEndpoint;

describe('The options of Redis clients', () => {
  for (const [place, parse] of Object.entries(PLACES)) {
    it(`are applied or rejected ${place}, if they decide the place, the login or TLS`, async () => {
      const ignored: string[] = [];
      for (const [name, examples] of Object.entries<readonly Example[]>(CRITICAL)) {
        for (const [value, isApplied] of examples) {
          try {
            if (!isApplied(await masterOf(parse({ [name]: value })))) ignored.push(`${name}: ${JSON.stringify(value)}`);
          } catch (error) {
            if (!(error instanceof ConfigException)) throw error;
            expect(error.message).not.to.include('hunter2');
          }
        }
      }
      expect(ignored).to.deep.equal([]);
    });

    it(`are tolerated ${place}, if they decide none of these`, async () => {
      const settings = Object.fromEntries([...HARMLESS, 'name', 'role'].map((name) => [name, 1]));
      expect(await masterOf(parse(settings))).to.include({ address: 'a:6379', db: 0, username: null });
    });
  }

  it('are rejected if they are functions', async () => {
    for (const name of FUNCTIONS) await configErrorOf(() => parseConfig('redis://a', { [name]: () => {} }));
  });

  it('are rejected if they name another server of a Sentinel group', async () => {
    const uri = 'redis+sentinel://a/m';
    for (const options of [{ name: 'other' }, { role: 'slave' }]) await configErrorOf(() => parseConfig(uri, options));
    expect(parseConfig(uri, { name: 'm', role: 'master' }).warnings).to.have.length(2);
  });

  it('are rejected as a protocol only in a connection, where it names the scheme', async () => {
    await configErrorOf(() => parseConfig({ host: 'a', protocol: 3 }));
    expect(parseConfig('redis://a', { protocol: 3 }).warnings).to.have.length(1);
  });

  it('are rejected by the constructor of the drop-in class', async () => {
    for (const settings of [{ db: 2 }, { key_prefix: 'app:' }, { options: { host: 'b' } }] as object[])
      await configErrorOf(() => new Redlock([client], settings));
  });
});

describe('A setting outside the connections', () => {
  const login = { username: 'app', password: 'hunter2' };
  const logins: readonly Settings[] = [login, { credential: login }, { credentials: [login] }];
  for (const place of ['beside the connections', 'in the second argument', 'in the second argument, after a client']) {
    it(`is applied ${place} if it is a login`, async () => {
      for (const settings of logins) {
        const config = PLACES[place]?.(settings) as LockConfig;
        const { username, password, reloadCredentials } = await masterOf(config);
        const reloaded = (await reloadCredentials?.())?.credentials.password ?? password;
        expect([username, password?.reveal(), reloaded?.reveal()]).to.deep.equal(['app', 'hunter2', 'hunter2']);
        expect(config.warnings).to.deep.equal([]);
      }
    });
  }

  it('is applied if it is the login of the Sentinels, as ioredis names it', async () => {
    const config = parseConfig('redis+sentinel://a/m', { sentinelUsername: 'app', sentinelPassword: 'hunter2' });
    const { sentinelCredentials } = await masterOf(config);
    expect([sentinelCredentials?.username, sentinelCredentials?.password?.reveal()]).to.deep.equal(['app', 'hunter2']);
  });

  it('is applied if it is a TLS section and every connection uses TLS', async () => {
    const config = parseConfig('rediss://a,rediss://b', { tls: { rejectUnauthorized: false } });
    const masters = await resolveMasters(null, config, null);
    expect(masters.map(({ tls }) => tls?.rejectUnauthorized)).to.deep.equal([false, false]);
    expect(config.warnings).to.have.length(1);
  });

  const rejected: readonly Settings[] = [
    { connections: 'rediss://a,redis://b', tls: { rejectUnauthorized: false } },
    { connections: 'rediss://a?ssl_cert_reqs=required', tls: { rejectUnauthorized: false } },
    { connections: 'redis://a/2,redis://b', db: 2 },
    { connections: 'redis://a', credential: { password: 'x' }, options: { password: 'hunter2' } },
    { connections: 'redis://a', options: { connections: 'redis://b' } },
    { connections: 'redis://a', host: 'b' },
    { connections: 'redis://a', 'db:2': null },
    { connections: [client], 'connections.0.db': 2 },
    { connection: { host: 'a' }, port: 7000 },
    { connection: { host: 'a' }, cluster: 'b' },
    { connection: { uri: 'redis://a', port: 7000 } },
    { connection: { host: 'a', 'tls:true': null } },
    { connection: { host: 'a', tsl: true } },
    { connection: { host: 'a', prot: 7000 } },
    { connection: { host: 'a', passwrod: 'hunter2' } },
    { connection: { host: 'a', clusters: 'b' } },
    { connection: { host: 'a', discoveryKey: 'k' } },
    { cluster: [{ host: 'a', password: 'hunter2' }] },
    { host: 'a', credentails: { password: 'hunter2' } },
  ];
  for (const [index, settings] of rejected.entries()) {
    it(`is rejected if it would have no effect: example ${index + 1}`, async () => {
      const { code, message } = await configErrorOf(() => parseConfig(settings));
      expect(code).to.equal('BAD_CONNECTION');
      expect(message).not.to.include('hunter2');
    });
  }

  it('is rejected if it is a list of further masters in the second argument', async () => {
    expect(await configErrorOf(() => parseConfig('redis://a', ['redis://b']))).to.have.property('code', 'BAD_OPTION');
  });

  it('is tolerated if the connections use the same value, or if it asks for nothing', () => {
    const same = { host: 'A', port: 7000, db: 2, username: 'default' };
    expect(parseConfig('redis://a:7000/2', same).warnings).to.have.length(4);
    expect(parseConfig(new Redis({ ...same, host: 'a', lazyConnect: true }), same).warnings).to.deep.equal([]);
    expect(parseConfig('redis://a', { db: 0, cluster: false, tls: false }).warnings).to.have.length(3);
    expect(parseConfig('redis://a', { tls: { enabled: false, rejectUnauthorized: false } }).warnings).to.have.length(2);
  });

  it('is tolerated if it is a section of another part of the application', () => {
    const others = { database: { host: 'b' }, cache: { url: 'redis://b', db: 2 } };
    expect(parseConfig({ connections: 'redis://a', ...others }).warnings).to.have.length(2);
  });
});

describe('A connection setting beside a client', () => {
  const tls = { ca: [Buffer.from('one'), Buffer.from('two')], rejectUnauthorized: false };
  const sentinels = [{ host: 's', port: 26379 }];
  const clientWith = (options: object): Redis => new Redis({ host: 'a', lazyConnect: true, ...options });

  const repeated: readonly (readonly [client: object, settings: Settings])[] = [
    [{ tls }, { tls }],
    [{ tls }, { tls: true }],
    [{}, { tls: false }],
    [{ tls }, { protocol: 'rediss' }],
    [{ tls, db: 2 }, { redis: { tls, database: 2 } }],
    [{}, { url: 'redis://A:6379' }],
    [{ tls, db: 2, password: 'hunter2' }, { uri: 'rediss://:hunter2@a/2' }],
    [{ keyPrefix: 'app:' }, { keyPrefix: 'app:' }],
    [{ keyPrefix: 'app:' }, { prefix: 'app:' }],
    [{ sentinels, name: 'm' }, { sentinels }],
  ];
  for (const [index, [options, settings]] of repeated.entries()) {
    it(`is tolerated if the client uses its value: example ${index + 1}`, () => {
      const own = clientWith(options);
      expect(() => new Redlock([own], settings)).not.to.throw();
      const { warnings, options: parsed } = parseConfig(own, settings);
      expect([warnings, parsed.keyPrefix]).to.deep.equal([[], own.options.keyPrefix]);
    });
  }

  it('is tolerated by the drop-in class if it is a section with functions, or the client itself', () => {
    const options = { tls: { checkServerIdentity: () => undefined }, retryStrategy: () => 100 };
    const own = clientWith(options);
    for (const settings of [options, { redis: options }, { redisOptions: options }, { redis: own }] as object[])
      expect(() => new Redlock([own], settings)).not.to.throw();
  });

  it('is applied if it is options.key_prefix, even if the client has the same prefix', () => {
    expect(parseConfig(clientWith({ keyPrefix: 'a:' }), { key_prefix: 'a:' }).options.keyPrefix).to.equal('a:a:');
  });

  const differing: readonly (readonly [clients: readonly object[], settings: Settings, key: string])[] = [
    [[{}], { tls: true }, 'tls'],
    [[{}], { tls: { checkServerIdentity: () => undefined } }, 'tls.checkServerIdentity'],
    [[{}], { protocol: 'rediss' }, 'protocol'],
    [[{}], { scheme: 'rediss' }, 'scheme'],
    [[{}], { redis: { tls: true } }, 'redis.tls'],
    [[{}], { redis: { db: 2 } }, 'redis.db'],
    [[{}], { path: '/run/redis.sock' }, 'path'],
    [[{}], { connections: 'redis://b' }, 'connections'],
    [[{}], { connection: { host: 'b' } }, 'connection'],
    [[{ tls }], { tls: { rejectUnauthorized: true } }, 'tls.rejectUnauthorized'],
    [[{ tls }, { host: 'b' }], { tls }, 'tls.ca.0'],
    [[{ tls, sentinels, name: 'm' }], { tls: true }, 'tls'],
    ...[
      'redis://b',
      'redis://a:7000',
      'redis://a/2',
      'rediss://a',
      'redis://:hunter2@a',
      'redis-cluster://a',
      'a b',
    ].map((url) => [[{}], { url }, 'url'] as const),
  ];
  for (const [index, [clients, settings, key]] of differing.entries()) {
    it(`is rejected by the drop-in class, under the name that the program wrote: example ${index + 1}`, async () => {
      const { message } = await configErrorOf(() => new Redlock(clients.map(clientWith), settings));
      expect(message.split(' ')[0]).to.equal(key);
      expect(message).to.include('client');
      expect(message).not.to.match(/options\.|connections\.0|no connection uses|hunter2/);
    });
  }
});

describe('A username beside a URI that has only the password', () => {
  it('is applied', async () => {
    expect(await masterOf(parseConfig({ uri: 'redis://:p@a', username: 'app' }))).to.include({ username: 'app' });
  });
});
