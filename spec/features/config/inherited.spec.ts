import { expect } from 'chai';
import { Redis } from 'ioredis';
import { spy } from 'sinon';
import { ConfigParams, Redlock } from '../../../lib';
import { parseConfig } from '../../../lib/config/LockConfig';
import { STOP_FIRST } from '../../../lib/contract/remedies';
import { existsOnAll, GENEROUS_TIMEOUTS, useMasters } from '../../support/locks';

const inherit = (defaults: object, own: object = {}): object => Object.assign(Object.create(defaults) as object, own);
const namesIn = (warnings: readonly string[]): readonly string[] =>
  warnings.flatMap((line) => /^(\S+) is ignored because .*inherited/.exec(line)?.[1] ?? []);

class Options {
  readonly #prefix = 'shop:';
  get key_prefix(): string {
    return this.#prefix;
  }
  get ttl(): number {
    throw new Error('LOCK_TTL is not set');
  }
}

describe('A setting that is inherited or a getter of a class', () => {
  const masters = useMasters(1);
  const [host, uri] = ['a', 'redis://a:7000/2'];
  const prefixed = { key_prefix: 'shop:' };
  const tlsGetter = Object.defineProperty({}, 'tls', { get: () => true });

  const rows: [title: string, config: unknown, names: string[], options?: object][] = [
    ['the second argument', uri, ['options.ttl', 'options.key_prefix'], new Options()],
    ['the options', { uri, options: new Options() }, ['options.ttl', 'options.key_prefix']],
    ['defaults of defaults', uri, ['options.retryCount'], inherit(inherit({ retryCount: 9 }))],
    ['a hidden property', uri, ['options.quorum'], Object.defineProperty({}, 'quorum', { value: 1 })],
    ['a whole section', inherit({ options: prefixed }, { uri }), ['options']],
    ['a section beside a second argument', inherit({ options: prefixed }, { uri }), ['options'], { ttl: 99 }],
    ['a section with only a logger', inherit({ options: { logger: console } }, { uri }), []],
    ['a dotted key', inherit({ 'options.key_prefix': 'x' }, { uri }), ['options.key_prefix']],
    ['the top level', inherit({ db: 2, port: 7000, tls: {} }, { host }), ['db', 'port', 'tls']],
    ['a connection', { connection: inherit({ database: 2 }, { host }) }, ['connection.database']],
    ['a list', [uri, inherit({ db: 2 }, { host })], ['connections.1.db']],
    ['socket options', { socket: inherit({ port: 7000 }, { host }) }, ['socket.port']],
    ['all masters', inherit({ connections: [uri] }), ['connections']],
    ['discovery', { connection: inherit({ db: 2 }, { discovery_key: 'k' }) }, ['connection.db']],
    ['a misplaced prefix', inherit({ keyPrefix: 'x' }, { connections: uri }), ['keyPrefix']],
    ['a prefix in a connection', [inherit({ keyPrefix: 'x' }, { uri })], ['connections.0.keyPrefix']],
    ['other names for settings in use', inherit({ database: 0, ssl: true }, { host, db: 0, tls: true }), []],
    ['a part of the prefix in use', inherit({ keyPrefix: 'shop:' }, { uri }), [], { key_prefix: 'shop:locks:' }],
    ['an overridden default', uri, [], inherit({ key_prefix: 'other:' }, prefixed)],
    ['parts of the URI', inherit({ host, port: 7000, db: 2, tls: false }, { uri }), []],
    ['TLS beside a URI', { connection: inherit({ tls: true }, { uri }) }, ['connection.tls']],
    ['a TLS section beside a URI', inherit({ ssl: { servername: host } }, { url: uri }), ['ssl']],
    ['TLS beside a URI that has it', inherit({ tls: true }, { uri: 'rediss://a' }), []],
    ['TLS that a variable turns off', inherit({ tls: 'false' }, { uri }), []],
    ['a TLS section that is turned off', inherit({ tls: { enabled: false } }, { uri }), []],
    ['TLS in a unit test', inherit({ tls: true }, { uri: 'memory://a' }), []],
    ['a TLS getter beside a host', inherit(tlsGetter, { host }), ['tls']],
    ['a TLS getter, which may only repeat the URI', inherit(tlsGetter, { uri }), []],
    ['parts of the socket options', inherit({ host, port: 7000 }, { socket: { host, port: 7000 } }), []],
    ['a method', inherit({ db: () => 2 }, { host }), []],
    ['a client', [inherit({ db: 2 }, { options: { host }, duplicate() {} })], []],
    ['the prefix in use', inherit({ keyPrefix: 'shop:' }, { uri }), [], prefixed],
    ['options that a logger applies', inherit({ options: { ...prefixed, logger: console } }, { uri }), []],
    ["the application's settings", inherit({ url: 'https://shop', db: {}, port: 80 }, { connections: uri }), []],
    ['a URL', [new URL(uri)], []],
    ['ConfigParams', ConfigParams.fromValue({ connection: { uri }, options: prefixed }), []],
  ];
  for (const [title, config, names, options] of rows) {
    it(`causes ${names.length > 0 ? 'a' : 'no'} warning: ${title}`, () => {
      expect(namesIn(parseConfig(config, options).warnings)).to.deep.equal(names);
    });
  }

  it('is not applied, and the warning says where a prefix belongs', () => {
    const { connections, options, warnings } = parseConfig(
      inherit({ db: 2 }, { host }),
      inherit({ ...prefixed, ttl: 99 }),
    );
    expect([connections[0]?.endpoint?.db, options.keyPrefix, options.ttlMs]).to.deep.equal([0, '', 30_000]);
    expect(warnings.join()).to.include('move the locks').and.include('as options.key_prefix');
  });

  it('is never read, because a getter may connect, throw or exit', () => {
    const get = spy();
    const names = ['db', 'database', 'port', 'url', 'tls', 'socket', 'cluster', 'ttl', 'key_prefix', 'mailer'];
    const getters = Object.defineProperties({}, Object.fromEntries(names.map((name) => [name, { get }])));
    const connection = inherit(getters, { host });
    for (const config of [connection, { connection }, inherit(getters, { connections: uri })])
      expect(namesIn(parseConfig(config, inherit(getters)).warnings)).to.include('options.ttl');
    expect(get.callCount).to.equal(0);
  });

  it('is not looked for in a proxy, which may throw for an unknown name as that of envalid does', () => {
    const strict =
      (trap: 'get' | 'has' | 'getOwnPropertyDescriptor') =>
      (target: object, name: string): never =>
        (name in target ? Reflect[trap](target, name) : expect.fail(`${name} is not set`)) as never;
    const options = new Proxy(
      { retries: 2 },
      { get: strict('get'), has: strict('has'), getOwnPropertyDescriptor: strict('getOwnPropertyDescriptor') },
    );
    expect(new Redlock([new Redis({ host, lazyConnect: true })], { options }).settings.retryCount).to.equal(2);
  });

  it('is not called safe to remove, because the application may have built its client from it', () => {
    const options = new Options();
    const client = new Redis({ host, keyPrefix: options.key_prefix, lazyConnect: true });
    expect(parseConfig(client, options).warnings.join()).to.include('so would removing it').and.include(STOP_FIRST);
  });

  it('is not read again if it has supplied a client, because it may create one each time', () => {
    const get = spy(() => new Redis({ host, lazyConnect: true }));
    expect(parseConfig(inherit(Object.defineProperty({}, 'connection', { get }))).warnings).to.deep.equal([]);
    expect(get.callCount).to.equal(1);
  });

  it('causes one warning in the drop-in class, even beside an instance without it', async () => {
    const client = new Redis(masters[0]?.port ?? 0, '127.0.0.1');
    const warnings: string[] = [];
    const own = { ...GENEROUS_TIMEOUTS, logger: { warn: (line: string) => warnings.push(line) } };
    const plain = new Redlock([client], { options: own });
    try {
      for (const key of ['first', 'second']) {
        const redlock = new Redlock([client], { options: Object.assign(new Options(), own) });
        expect(await redlock.using([key], 30_000, () => existsOnAll(masters, key))).to.equal(true);
      }
      expect(namesIn(warnings)).to.deep.equal(['options.ttl', 'options.key_prefix']);
    } finally {
      await plain.quit();
    }
  });
});
