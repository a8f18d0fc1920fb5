import { createSecureContext } from 'node:tls';
import { inspect } from 'node:util';
import { expect } from 'chai';
import { Redis } from 'ioredis';
import RedisMock from 'ioredis-mock';
import { parseConfig } from '../../../../../lib/config/LockConfig';
import type { MasterEndpoint } from '../../../../../lib/config/MasterEndpoint';
import { configErrorOf } from '../../../../support/configErrorOf';
import { resolveMasters } from '../../../../support/resolveMasters';

/** Loads a package without its types, because the declarations of different versions conflict. */
const load = (name: string): Record<string, (...args: unknown[]) => object> =>
  // eslint-disable-next-line @typescript-eslint/no-require-imports
  require(name) as Record<string, (...args: unknown[]) => object>;

const clientFactory = (name: string) => {
  const loaded = load(name);
  const Client = (loaded['Redis'] ?? loaded['default'] ?? loaded) as unknown as new (...args: unknown[]) => object;
  return (...args: unknown[]): object => new Client(...args);
};

const endpointsOf = (given: unknown, options: object | null = null): Promise<readonly MasterEndpoint[]> =>
  resolveMasters(null, parseConfig(given, options), null);

/** Summarizes in one line the settings that the lock copies from a client. */
async function copiedSettings(client: object): Promise<string> {
  const { options } = parseConfig(client);
  const [master] = await endpointsOf(client);
  const { address, db, username, password, tls, injected } = master as MasterEndpoint;
  const credentials = password === null ? 'no auth' : `${username ?? 'default'}:${password.reveal()}`;
  return [address, `db ${db}`, credentials, options.keyPrefix, tls && 'tls', injected?.family || null]
    .filter(Boolean)
    .join(' ');
}

describe('The settings of an injected client', () => {
  for (const name of ['ioredis', 'ioredis5', 'ioredis4', 'iovalkey']) {
    const create = clientFactory(name);
    const lazyConnect = true;
    const settings: [given: unknown[], expected: string][] = [
      [[{ lazyConnect }], 'localhost:6379 db 0 no auth'],
      [[6380, 'A', { lazyConnect, keyPrefix: 'shop:' }], 'a:6380 db 0 no auth shop:'],
      [['redis://:p%40@h:7000/3', { lazyConnect }], 'h:7000 db 3 default:p@'],
      [[{ username: 'u', password: 'p', lazyConnect }], 'localhost:6379 db 0 u:p'],
      [[{ host: '::1', password: 'p', lazyConnect }], '[::1]:6379 db 0 default:p'],
      [['rediss://h', { lazyConnect }], 'h:6379 db 0 no auth tls'],
      [[{ path: '/run/redis.sock', username: 'u', lazyConnect }], '/run/redis.sock db 0 u:'],
      [[{ tls: { host: 'azure', port: 6380 }, lazyConnect }], 'azure:6380 db 0 no auth tls'],
    ];
    it(`are copied from ${name}`, async () => {
      // Some versions default `family` to 4.
      for (const [given, expected] of settings)
        expect((await copiedSettings(create(...given))).replace(/ 4$/, '')).to.equal(expected);
    });
  }

  for (const name of ['redis', 'redis4', 'redis6']) {
    const { createClient } = load(name);
    const settings: [given: object | undefined, expected: string][] = [
      [undefined, 'localhost:6379 db 0 no auth'],
      [{ url: 'redis://u:p@h:7000/3' }, 'h:7000 db 3 u:p'],
      [{ url: 'rediss://h' }, 'h:6379 db 0 no auth tls'],
      [{ socket: { host: 'h', port: 7000, family: 6 }, password: 'p', database: 2 }, 'h:7000 db 2 default:p 6'],
      [{ socket: { path: '/run/redis.sock' } }, '/run/redis.sock db 0 no auth'],
    ];
    it(`are copied from ${name}`, async () => {
      for (const [given, expected] of settings)
        expect(await copiedSettings(createClient?.(given) ?? {})).to.equal(expected);
    });
  }

  it('are copied from redis3', async () => {
    // This version always connects, so it is given a closed port and told not to retry.
    const client = load('redis3')['createClient']?.({
      ...{
        host: '127.0.0.1',
        port: 1,
        db: 2,
        prefix: 'shop:',
        user: 'u',
        password: 'p',
        retry_strategy: () => undefined,
      },
    }) as unknown as NodeJS.EventEmitter;
    client.on('error', () => {});

    expect(await copiedSettings(client)).to.equal('127.0.0.1:1 db 2 u:p shop: 4');
  });

  it('map one or several ioredis-mock clients to a single in-memory master', async () => {
    const [first, second] = [new RedisMock({ db: 1 }), new RedisMock({ host: 'b' })];
    const addresses = async (given: unknown): Promise<string[]> =>
      (await endpointsOf(given)).map(({ address }) => address);

    expect(await addresses(first)).to.deep.equal(['memory://mock-localhost-6379-1']);
    expect(await addresses([first, second])).to.deep.equal(['memory://mock-b-6379-0']);
    expect(await addresses([second, first])).to.deep.equal(['memory://mock-b-6379-0']);
    const cluster = new RedisMock.Cluster(['redis://a']);
    expect(await addresses(cluster)).to.deep.equal(['memory://mock-localhost-6379-0']);
  });
});

describe('Injected clients', () => {
  const lazyConnect = true;

  it('are read again when the lock opens and when it reloads credentials', async () => {
    const client = new Redis({ host: 'a', password: 'old', lazyConnect });
    const config = parseConfig(client);
    client.options.password = 'new';
    const [master] = await resolveMasters(null, config, null);
    client.options.password = 'newest';

    expect(master?.password?.reveal()).to.equal('new');
    expect((await master?.reloadCredentials?.())?.credentials.password?.reveal()).to.equal('newest');
  });

  it('supply their Sentinels, Sentinel credentials and NAT map', async () => {
    const sentinels = [{ host: 'S1' }, { port: 7000 }];
    const natMap = { '10.0.0.1:6379': { host: 'outside', port: 1 } };
    const client = new Redis({
      sentinels,
      name: 'main',
      sentinelPassword: 's',
      password: 'p',
      tls: {},
      natMap,
      lazyConnect,
    });
    const [master] = await endpointsOf(client);
    const { target, tls, injected, sentinelCredentials } = master as MasterEndpoint;

    expect(master?.address).to.equal('main@s1:26379,localhost:7000');
    expect(sentinelCredentials?.password?.reveal()).to.equal('s');
    expect([tls, injected?.sentinelTls]).to.deep.equal([null, null]);
    const mapAddress = target.kind === 'sentinel' ? target.mapAddress : undefined;
    expect(mapAddress?.({ host: '10.0.0.1', port: 6379 })).to.deep.equal({ host: 'outside', port: 1 });
    expect(mapAddress?.({ host: '10.0.0.2', port: 6379 })).to.deep.equal({ host: '10.0.0.2', port: 6379 });
  });

  it('supply their TLS settings', async () => {
    const secureContext = createSecureContext();
    const checkServerIdentity = (): undefined => undefined;
    const given = { secureContext, servername: 'a', rejectUnauthorized: false, checkServerIdentity };
    const [master] = await endpointsOf(new Redis({ tls: given, lazyConnect }));

    expect(master?.tls).to.deep.equal(given);
  });

  it('must all have the same keyPrefix, which goes before key_prefix', async () => {
    const [shop, bare] = [new Redis({ keyPrefix: 'shop:', lazyConnect }), new Redis({ host: 'b', lazyConnect })];

    expect(parseConfig([shop], { key_prefix: 'mutex:' }).options.keyPrefix).to.equal('shop:mutex:');
    const error = await configErrorOf(() => parseConfig([shop, bare]));
    expect(error.message).to.equal(
      'connections.1 is a client with the keyPrefix "", but connections.0 has "shop:". Use the same keyPrefix for all masters',
    );
  });

  it('do not reveal secrets when the configuration or an error is printed', async () => {
    const client = new Redis({ password: 'hunter2', tls: { key: 'hunter2' }, lazyConnect });
    const error = await configErrorOf(() => endpointsOf(client));

    expect(error.message).to.match(/^connections\.0 is a client with invalid TLS settings/);
    const printed = [error, parseConfig(client)];
    expect(JSON.stringify(printed) + inspect(printed, { depth: 20, showHidden: true })).not.to.include('hunter2');
  });

  const { createClientPool } = load('redis');
  const unreadable = 'is a client whose address cannot be read. Pass { host, port }';
  const unsupported: [title: string, client: () => unknown, message: string][] = [
    ['a redis client pool', () => createClientPool?.(), unreadable],
    ['a GLIDE client', () => ({ customCommand() {}, exec() {}, close() {} }), unreadable],
    ['a pipeline', () => new Redis({ lazyConnect }).pipeline(), 'is a MULTI or a pipeline'],
    ['a cluster pipeline', () => new Redis.Cluster([], { lazyConnect }).pipeline(), 'is a MULTI or a pipeline'],
    ['a redis MULTI', () => (load('redis')['createClient']?.() as { multi(): unknown }).multi(), 'is a MULTI or a pip'],
    [
      'a client with a custom Connector',
      () => new Redis({ lazyConnect, Connector: class {} as never }),
      'with a custom Connector',
    ],
    ['a promise of a client', () => Promise.resolve(new Redis({ lazyConnect })), 'is a Promise'],
  ];
  for (const [title, client, message] of unsupported) {
    it(`cannot be ${title}`, async () => {
      const error = await configErrorOf(() => parseConfig({ connections: ['redis://a', client()] }));
      expect(error.code).to.equal('BAD_CONNECTION');
      expect(error.message).to.include(`connections.1 ${message.startsWith('with') ? 'is a client ' : ''}${message}`);
    });
  }
});
