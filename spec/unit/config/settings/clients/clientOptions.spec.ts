/** The connection options of `ioredis` and `redis` (node-redis), in every place where a user could put them. */
import { resolve } from 'node:path';
import { expect } from 'chai';
import { type ClusterOptions, Redis, type RedisOptions } from 'ioredis';
import { ConfigException } from 'pip-services4-commons-node';
import type { RedisClientOptions, RedisClusterOptions, RedisSentinelOptions } from 'redis6';
import { dropInOptionsOf } from '../../../../../lib/compat/dropInOptions';
import { type LockConfig, parseConfig } from '../../../../../lib/config/LockConfig';
import type { MasterEndpoint } from '../../../../../lib/config/MasterEndpoint';
import { PASS_THE_CLIENT } from '../../../../../lib/contract/configErrors';
import { ConfigParams } from '../../../../../lib/contract/ConfigParams';
import { configErrorOf } from '../../../../support/configErrorOf';
import { resolveMasters } from '../../../../support/resolveMasters';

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

/** Their values are functions, which the lock cannot use. */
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
  const options = dropInOptionsOf(settings);
  return parseConfig({ ...options.login, connections: [client] }, options.forRedisLock(true));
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
  'in the options of the drop-in class': (options) => dropIn({ options }),
};

const masterOf = async (config: LockConfig): Promise<MasterEndpoint> =>
  (await resolveMasters(null, config, null))[0] as MasterEndpoint;

describe('The options of Redis clients', () => {
  for (const [place, parse] of Object.entries(PLACES)) {
    it(`are applied, rejected or reported ${place}, if they decide the address, the credentials or TLS`, async () => {
      const ignored: string[] = [];
      for (const [name, examples] of Object.entries<readonly Example[]>(CRITICAL)) {
        for (const [value, isApplied] of examples) {
          try {
            const config = parse({ [name]: value });
            expect(config.warnings.join()).not.to.include('hunter2');
            // A setting that asks for TLS must never be passed over with a warning.
            const isReported = isApplied !== isEncrypted && config.warnings.some((warning) => warning.includes(name));
            if (!isApplied(await masterOf(config)) && !isReported) ignored.push(`${name}: ${JSON.stringify(value)}`);
          } catch (error) {
            if (!(error instanceof ConfigException)) throw error;
            expect(error.message).not.to.include('hunter2');
          }
        }
      }
      expect(ignored).to.deep.equal([]);
    });

    it(`are tolerated ${place}, if they decide none of these`, async () => {
      const settings = Object.fromEntries([...HARMLESS, 'name', 'role', 'protocol'].map((name) => [name, 3]));
      expect(await masterOf(parse(settings))).to.include({ address: 'a:6379', db: 0, username: null });
    });
  }

  it('are ignored with a warning if they are functions', () => {
    for (const [place, parse] of Object.entries(PLACES).filter(([title]) => !/flat|file|credential/.test(title))) {
      for (const name of [...FUNCTIONS, 'retryStrategy'])
        expect(parse({ [name]: () => {} }).warnings.join(), place).to.include(name);
      expect(parse({ redisOptions: { retryStrategy: () => 1 } }).warnings.join(), place).to.include('redisOptions');
    }
  });

  it('are ignored with one warning for each section of commands or reply types', () => {
    const code = { one: { transformReply: () => 1 } };
    const settings = { scripts: code, modules: code, functions: code, commandOptions: { typeMapping: { 36: Buffer } } };
    for (const place of ['in a connection', 'at the top level', 'in the second argument, after a client'])
      expect(PLACES[place]?.(settings).warnings, place).to.have.length(4);
  });

  it('leave a connection alone that has the name of such a section', async () => {
    const config = parseConfig({ connections: { scripts: NODE } });
    expect(await masterOf(config)).to.include({ address: 'b:7000' });
  });

  it('are reported by their own key if the rest of socket is in use', () => {
    const settings = { socket: { ...NODE, reconnectStrategy: () => 1 } };
    const namesIn = ({ warnings }: LockConfig): unknown => warnings.map((warning) => warning.split(' ')[0]);
    expect(namesIn(parseConfig(settings))).to.eql(['socket.reconnectStrategy']);
    expect(namesIn(parseConfig([settings]))).to.eql(['connections.0.socket.reconnectStrategy']);
  });

  it('cause one warning that says to pass the client, if only a client can supply them', () => {
    const natMap = { '10.0.0.1:6379': NODE, '10.0.0.2:6379': NODE };
    const group = { sentinels: [NODE], name: 'm' };
    for (const settings of [{ natMap }, { natMap: () => NODE }, { tls: true, sentinelTLS: { ca: 'x', key: 'y' } }]) {
      const { warnings } = parseConfig([{ ...group, ...settings }]);
      expect(warnings).to.have.length(1);
      expect(warnings[0]).to.include(PASS_THE_CLIENT);
    }
    expect(parseConfig(client, { natMap }).warnings.join()).to.include('natMap').and.not.to.include(PASS_THE_CLIENT);
  });

  it('are rejected with the advice to pass the client, if ignoring them would weaken TLS or authentication', async () => {
    for (const settings of [
      { sentinels: [NODE], name: 'm', sentinelTLS: { ca: 'x' } },
      { ...NODE, tls: { checkServerIdentity: () => undefined } },
      { ...NODE, credentialsProvider: { credentials: () => ({}) } },
    ])
      expect((await configErrorOf(() => parseConfig([settings]))).message).to.include(PASS_THE_CLIENT);
  });

  const connections: readonly (readonly [settings: Settings, address: string, db: number])[] = [
    [{ sentinels: [NODE], name: 'm' }, 'm@b:7000', 0],
    [{ path: '/run/my redis?.sock', port: 6379 }, '/run/my redis?.sock', 0],
    [{ path: 'redis.sock' }, resolve('redis.sock'), 0],
    [{ socket: { path: '/run/redis.sock' } }, '/run/redis.sock', 0],
    [{ socket: NODE, database: 2 }, 'b:7000', 2],
    [{ url: 'redis://b/2', database: 2 }, 'b:6379', 2],
    [{ host: 'b', protocol: 2 }, 'b:6379', 0],
  ];
  for (const [settings, address, db] of connections) {
    it(`make a connection of ${JSON.stringify(settings)}`, async () => {
      for (const config of [parseConfig(settings), parseConfig([settings])]) {
        expect(await masterOf(config)).to.include({ address, db });
        expect(config.warnings.filter((warning) => !/^(\S+\.)?port /.test(warning))).to.deep.equal([]);
      }
    });
  }

  it("give way to this library's own settings", async () => {
    const foreign = { socket: NODE, path: '/run/redis.sock', database: 0 };
    expect(await masterOf(parseConfig({ host: 'a', db: 1, ...foreign }))).to.include({ address: 'a:6379', db: 1 });
    const group = { sentinels: [NODE], master_name: 'm', name: 'orders' };
    expect(await masterOf(parseConfig(group))).to.include({ address: 'm@b:7000' });
    expect(await masterOf(parseConfig({ url: 'redis://a/1', database: 0 }))).to.include({ db: 1 });
  });

  it('do not turn TLS on with a socket section in which it is off', async () => {
    const config = parseConfig({ socket: { ...NODE, tls: false, servername: 'b' } });
    expect(await masterOf(config)).to.include({ address: 'b:7000', tls: null });
  });

  it('are rejected if database contradicts the URI or db', async () => {
    for (const own of [{ url: 'redis://a/1' }, { host: 'a', db: 1 }]) {
      const { details } = await configErrorOf(() => parseConfig({ ...own, database: 2 }));
      expect(details.get('key')).to.equal('database');
    }
  });
});

describe('The settings of the drop-in class', () => {
  const cyclic: Record<string, unknown> = {};
  for (let index = 0; index < 100; index += 1) cyclic[`self${index}`] = cyclic;

  it('are ignored without a warning if redlock ignores them', async () => {
    const examples = Object.entries<readonly Example[]>(CRITICAL)
      .filter(([name]) => !/pass/i.test(name))
      .flatMap(([name, values]) => values.map(([value]): Settings => ({ [name]: value })));
    const others = [
      { redisOptions: cyclic },
      { credentials: cyclic },
      { credentials: 'include' },
      { password: () => 'x' },
    ];
    for (const settings of [...examples, ...others, { connection: 'main' }, { quorum: 3 }]) {
      const config = dropIn(settings);
      expect(await masterOf(config)).to.include({
        address: 'a:6379',
        db: 0,
        username: null,
        password: null,
        tls: null,
      });
      expect([config.warnings, config.options.keyPrefix]).to.deep.equal([[], '']);
    }
  });

  it('give their login to a client that has none', async () => {
    const login = { username: 'app', password: 'hunter2' };
    for (const settings of [
      login,
      { credential: login },
      { credential: () => login },
      { ...login, credentials: 'x' },
    ]) {
      const { username, password } = await masterOf(dropIn(settings));
      expect([username, password?.reveal()]).to.deep.equal(['app', 'hunter2']);
    }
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

  it('is rejected if it is a list of further masters in the second argument', async () => {
    expect(await configErrorOf(() => parseConfig('redis://a', ['redis://b']))).to.have.property('code', 'BAD_OPTION');
  });
});

describe('A connection setting beside a client', () => {
  const tls = { ca: [Buffer.from('one'), Buffer.from('two')], rejectUnauthorized: false };
  const sentinels = [{ host: 's', port: 26379 }];
  const clientWith = (options: object): Redis => new Redis({ host: 'a', lazyConnect: true, ...options });

  const repeated: readonly (readonly [client: object, settings: Settings])[] = [
    [{ tls }, { tls }],
    [
      { port: 7000, db: 2 },
      { host: 'a', port: 7000, redis: { db: 2 } },
    ],
    [{ sentinelTLS: { rejectUnauthorized: false } }, { sentinelTLS: { rejectUnauthorized: false } }],
    [{ database: 2 }, { database: 2 }],
    [{}, { tls: { host: 'a' } }],
    [{ username: 'app' }, { username: 'app' }],
    [{ keyPrefix: 'app:' }, { keyPrefix: 'app:' }],
    [{ keyPrefix: 'app:' }, { prefix: 'app:' }],
    [{ sentinels, name: 'm' }, { sentinels }],
  ];
  for (const [index, [options, settings]] of repeated.entries()) {
    it(`causes no warning if the client has it too: example ${index + 1}`, () => {
      const own = clientWith(options);
      const { warnings, options: parsed } = parseConfig(own, settings);
      expect([warnings, parsed.keyPrefix]).to.deep.equal([[], own.options.keyPrefix]);
    });
  }

  it('is applied if it is options.key_prefix, even if the client has the same prefix', () => {
    expect(parseConfig(clientWith({ keyPrefix: 'a:' }), { key_prefix: 'a:' }).options.keyPrefix).to.equal('a:a:');
  });

  it('is tolerated if it asks for what the client does under another name', () => {
    const own = clientWith({ tls, db: 2 });
    for (const settings of [{ tls: true }, { protocol: 'rediss' }, { url: 'rediss://a/2' }])
      expect(parseConfig(own, settings).warnings).to.have.length(1);
  });

  it('is rejected if it misspells an option, even if the client was given it too', async () => {
    for (const settings of [{ restartGuard: 5 }, { key_prefix: 'app:' }]) {
      const { code } = await configErrorOf(() => parseConfig({ connection: clientWith(settings), ...settings }));
      expect(code).to.equal('BAD_OPTION');
    }
  });

  const differing: readonly (readonly [clients: readonly object[], settings: Settings, key: string])[] = [
    [[{}], { tls: true }, 'tls'],
    [[{}], { scheme: 'rediss' }, 'scheme'],
    [[{}], { redis: { tls: true } }, 'redis.tls'],
    [[{ db: 1 }], { db: 2 }, 'db'],
    [[{ tls }, { host: 'b' }], { tls }, 'tls.ca.0'],
    [[{ tls, sentinels, name: 'm' }], { tls: true }, 'tls'],
  ];
  for (const [index, [clients, settings, key]] of differing.entries()) {
    it(`is rejected if a client lacks the TLS or the database that it asks for: example ${index + 1}`, async () => {
      const { message } = await configErrorOf(() => parseConfig({ connections: clients.map(clientWith), ...settings }));
      expect(message.split(' ')[0]).to.equal(key);
      expect(message).to.match(/\bclient\b/);
    });
  }
});

describe('A username beside a URI', () => {
  it('is applied if the URI has only the password', async () => {
    for (const name of ['username', 'userName'])
      expect(await masterOf(parseConfig({ uri: 'redis://:p@a', [name]: 'app' }))).to.include({ username: 'app' });
  });

  it('is ignored if the URI has a whole login', async () => {
    expect(await masterOf(parseConfig({ uri: 'redis://app:p@a', username: 'default' }))).to.include({
      username: 'app',
    });
  });

  it("is ignored if it has another library's name, and there is no password", async () => {
    expect(await masterOf(parseConfig({ uri: 'redis://a', userName: 'app' }))).to.include({ username: null });
  });
});
