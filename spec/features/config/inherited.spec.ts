import { expect } from 'chai';
import { Redis } from 'ioredis';
import { spy } from 'sinon';
import { Descriptor, Redlock, References } from '../../../lib';
import { parseConfig } from '../../../lib/config/LockConfig';
import { haveSameSettings } from '../../../lib/config/reconfiguration';
import { configErrorOf } from '../../support/configErrorOf';
import { existsOnAll, GENEROUS_TIMEOUTS, useMasters } from '../../support/locks';
import { resolveMasters } from '../../support/resolveMasters';

/** Creates an object that inherits `defaults` as getters, like an instance of a class. */
function inherit(defaults: object, own: object = {}): object {
  const getters = Object.entries(defaults).map(([name, value]) => [name, { get: (): unknown => value }] as const);
  return Object.assign(Object.create(Object.defineProperties({}, Object.fromEntries(getters))) as object, own);
}

const merge = (defaults: object, own: object = {}): object => ({ ...own, ...defaults });

describe('A setting that is inherited or a getter of a class', () => {
  const masters = useMasters(1);
  const [host, uri] = ['a', 'redis://a:7000/2'];
  const prefixed = { key_prefix: 'shop:' };

  const rows: Record<string, (make: typeof merge) => [config: unknown, options?: object]> = {
    'the second argument': (make) => [uri, make({ ttl: 99, ...prefixed })],
    'the options': (make) => [{ uri, options: make(prefixed) }],
    'defaults of defaults': (make) => [uri, make === merge ? prefixed : (Object.create(make(prefixed)) as object)],
    'a whole section': (make) => [make({ options: prefixed }, { uri })],
    'a dotted key': (make) => [make({ 'options.quorum': 1 }, { uri })],
    'the top level': (make) => [make({ db: 2, port: 7000, tls: {} }, { host })],
    'a connection': (make) => [{ connection: make({ database: 2 }, { host }) }],
    'a list': (make) => [[uri, make({ db: 2 }, { host: 'b' })]],
    'a Sentinel': (make) => [{ master_name: 'm', sentinels: [make({ port: 7000 }, { host })] }],
    'socket options': (make) => [{ socket: make({ port: 7000 }, { host }) }],
    'all masters': (make) => [make({ connections: [uri] })],
    'a credential': (make) => [{ uri, credential: make({ username: 'u' }, { password: 'p' }) }],
    'TLS beside a URI': (make) => [{ connection: make({ tls: true }, { uri }) }],
    'another spelling of the TLS flag': (make) => [make({ useTls: true }, { host })],
    'defaults of defaults for that flag': (make) => [
      make === merge ? { host, TLS: true } : Object.assign(Object.create(make({ TLS: true })) as object, { host }),
    ],
    'a TLS section': (make) => [{ uri, tls: make({ ca: 'ca.pem' }) }],
    'an object behind a proxy': (make) => [new Proxy(make({ tls: true }, { host }), {})],
  };
  for (const [title, argumentsFor] of Object.entries(rows)) {
    it(`applies like an own property in ${title}`, () => {
      const [inherited, plain] = [parseConfig(...argumentsFor(inherit)), parseConfig(...argumentsFor(merge))];

      expect([haveSameSettings(inherited, plain), inherited.warnings]).to.eql([true, []]);
    });
  }

  it('applies in a result of discovery and of a credential function', async () => {
    const resolveAll = async (): Promise<readonly object[]> => [inherit({ db: 2 }, { host })];
    const references = References.fromTuples(Descriptor.fromString('app:discovery:x:y:1.0'), { resolveAll });
    const credential = (): object => inherit({ username: 'u' }, { password: 'p' });
    const [master] = await resolveMasters(null, parseConfig({ discovery_key: 'k', credential }), references);

    expect(master).to.include({ db: 2, username: 'u' });
  });

  it('applies if it is a logger beside other getters', () => {
    expect(parseConfig(uri, inherit({ ...prefixed, logger: console })).observers().logger).to.equal(console);
  });

  it('is refused if it is a misplaced prefix, unless the key_prefix contains it', async () => {
    const config = inherit({ keyPrefix: 'shop:' }, { uri });

    for (const options of [{}, { key_prefix: 'locks:' }])
      expect((await configErrorOf(() => parseConfig(config, options))).details.get('key')).to.equal('keyPrefix');
    expect(parseConfig(config, { key_prefix: 'shop:locks:' }).options.keyPrefix).to.equal('shop:locks:');
  });

  for (const [name, value] of Object.entries({ tlsEnabled: true, db_num: 2, prefix: 'shop:', namespace: 'shop' })) {
    it(`is refused as ${name}, like an own property`, async () => {
      const setting = { [name]: value };
      const placements: [unknown, object?][] = [
        [inherit(setting, { host })],
        [{ connection: inherit(setting, { host }) }],
        [{ host }, inherit(setting)],
      ];
      for (const args of placements) expect((await configErrorOf(() => parseConfig(...args))).message).to.include(name);
    });
  }

  it('passes on its error, because a default in its place could send the password unencrypted', () => {
    class Connection {
      readonly host = host;
      get tls(): object {
        throw new Error('CA_FILE is not set');
      }
    }

    expect(() => parseConfig(new Connection())).to.throw('CA_FILE is not set');
  });

  const unused: readonly (readonly [own: object, names: readonly string[]])[] = [
    [{ uri }, ['mailer', 'host', 'ip', 'port', 'path']],
    [{ host, db: 1 }, ['database', 'path']],
    [{ connections: uri }, ['db', 'database', 'url', 'socket']],
    [{ 'connection.host': host }, ['db', 'database', 'url']],
    [{ host, credentials: [{ password: 'p' }] }, ['credential']],
  ];
  for (const [own, names] of unused) {
    it(`is not read under the names ${names.join(', ')} beside ${JSON.stringify(own)}`, () => {
      const get = spy();
      const getters = Object.defineProperties({}, Object.fromEntries(names.map((name) => [name, { get }])));
      parseConfig(Object.assign(Object.create(getters) as object, own));

      expect(get.callCount).to.equal(0);
    });
  }

  it("is left alone if it is the application's connection beside connections", () => {
    expect(parseConfig(inherit({ connection: new Map() }, { connections: uri })).warnings).to.eql([]);
  });

  it('is not confused with a method', () => {
    class Connection {
      readonly host = host;
      db(): number {
        return 2;
      }
    }

    expect(parseConfig(new Connection()).connections[0]?.endpoint?.db).to.equal(0);
  });

  it('is not demanded of a proxy, which may throw for an unknown name as that of envalid does', () => {
    const strict =
      (trap: 'get' | 'has' | 'getOwnPropertyDescriptor') =>
      (target: object, name: string): never => {
        if (!(name in target)) throw new Error(`${name} is not set`);
        return Reflect[trap](target, name) as never;
      };
    const options = new Proxy(
      { retries: 2 },
      { get: strict('get'), has: strict('has'), getOwnPropertyDescriptor: strict('getOwnPropertyDescriptor') },
    );
    expect(new Redlock([new Redis({ host, lazyConnect: true })], { options }).settings.retryCount).to.equal(2);
  });

  it('is not read again if it has supplied a client, because it may create one each time', () => {
    const get = spy(() => new Redis({ host, lazyConnect: true }));
    expect(parseConfig(Object.create(Object.defineProperty({}, 'connection', { get }))).warnings).to.deep.equal([]);
    expect(get.callCount).to.equal(1);
  });

  it('applies in the drop-in class, even beside an instance without it', async () => {
    const client = new Redis(masters[0]?.port ?? 0, '127.0.0.1');
    const plain = new Redlock([client], { options: GENEROUS_TIMEOUTS });
    try {
      const redlock = new Redlock([client], { options: inherit(prefixed, GENEROUS_TIMEOUTS) });
      expect(await plain.using(['key'], 30_000, () => existsOnAll(masters, 'key'))).to.equal(true);
      expect(await redlock.using(['key'], 30_000, () => existsOnAll(masters, 'shop:key'))).to.equal(true);
    } finally {
      await plain.quit();
    }
  });
});
