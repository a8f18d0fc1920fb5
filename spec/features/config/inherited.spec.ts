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

  const rows: [title: string, config: unknown, names: string[], options?: object][] = [
    ['the second argument', uri, ['options.key_prefix'], new Options()],
    ['the options', { uri, options: new Options() }, ['options.key_prefix']],
    ['defaults of defaults', uri, ['options.retryCount'], inherit(inherit({ retryCount: 9 }))],
    ['a hidden property', uri, ['options.quorum'], Object.defineProperty({}, 'quorum', { value: 1 })],
    ['a whole section', inherit({ options: prefixed }, { uri }), ['options.key_prefix']],
    ['a dotted key', inherit({ 'options.key_prefix': 'x' }, { uri }), ['options.key_prefix']],
    ['the top level', inherit({ db: 2, port: 7000, tls: {} }, { host }), ['db', 'port', 'tls']],
    ['a connection', { connection: inherit({ database: 2 }, { host }) }, ['connection.database']],
    ['a list', [uri, inherit({ db: 2 }, { host })], ['connections.1.db']],
    ['socket options', { socket: inherit({ port: 7000 }, { host }) }, ['socket.port']],
    ['a further master', { connections: inherit({ b: 'redis://b' }, { a: uri }) }, ['connections.b']],
    ['all masters', inherit({ connections: [uri] }), ['connections']],
    ['discovery', { connection: inherit({ db: 2 }, { discovery_key: 'k' }) }, ['connection.db']],
    ['misplaced settings', inherit({ db: 3, keyPrefix: 'x' }, { connections: uri }), ['db', 'keyPrefix']],
    ['a database among the options', uri, ['options.db'], inherit({ db: 3 })],
    ['a part of the prefix in use', inherit({ keyPrefix: 'shop:' }, { uri }), [], { key_prefix: 'shop:locks:' }],
    ['an overridden default', uri, [], inherit({ key_prefix: 'other:' }, prefixed)],
    ['default values', inherit({ db: 0, port: 6379, tls: undefined }, { host }), []],
    ['parts of the URI', inherit({ host, port: 7000, db: 2 }, { uri }), []],
    ['parts of the socket options', inherit({ host, port: 7000 }, { socket: { host, port: 7000 } }), []],
    ['one of several', inherit({ port: 6379, db: 2 }, { host }), ['db']],
    ['a method', inherit({ db: () => 2 }, { host }), []],
    ['a client', [inherit({ db: 2 }, { options: { host }, duplicate() {} })], []],
    ['the prefix in use', inherit({ keyPrefix: 'shop:' }, { uri }), [], prefixed],
    ['options that a logger applies', inherit({ options: { ...prefixed, logger: console } }, { uri }), []],
    ["the application's settings", inherit({ url: 'https://shop', db: { name: 'shop' } }, { host }), []],
    ['a URL', [new URL(uri)], []],
    ['ConfigParams', ConfigParams.fromValue({ connection: { uri }, options: prefixed }), []],
  ];
  for (const [title, config, names, options] of rows) {
    it(`causes ${names.length > 0 ? 'a' : 'no'} warning: ${title}`, () => {
      expect(namesIn(parseConfig(config, options).warnings)).to.deep.equal(names);
    });
  }

  it('is not applied, and the warning says if applying it would move the locks', () => {
    const { connections, options, warnings } = parseConfig(
      inherit({ db: 2 }, { host }),
      inherit({ ...prefixed, ttl: 99 }),
    );
    expect([connections[0]?.endpoint?.db, options.keyPrefix, options.ttlMs]).to.deep.equal([0, '', 30_000]);
    expect(warnings.map((line) => line.includes('move the locks'))).to.deep.equal([true, true, false]);
    expect(parseConfig(inherit({ connections: [uri] }, { host })).warnings.join()).to.include('move the locks');
  });

  it('is not read unless it has the name of a setting', () => {
    let readCount = 0;
    parseConfig(inherit(Object.defineProperty({}, 'mailer', { get: () => (readCount += 1) }), { host }));
    expect(readCount).to.equal(0);
  });

  it("is not read if it is the application's database, socket or cluster, which a getter may connect to", () => {
    const get = spy();
    for (const own of [{ connections: uri }, { connection: { host } }])
      for (const name of ['db', 'database', 'socket', 'cluster'])
        parseConfig(inherit(Object.defineProperty({}, name, { get }), own));
    expect(get.callCount).to.equal(0);
  });

  it("leaves the members of the application's database alone", () => {
    const get = spy();
    const db = Object.defineProperty({}, 'pool', { get, enumerable: true });
    parseConfig(inherit({ db }, { host }));
    parseConfig(inherit({ db, socket: db, cluster: db }, { connections: uri }));
    expect(get.callCount).to.equal(0);
  });

  it('has advice that names the right section, because the parser would refuse it in a wrong one', () => {
    const [ofDatabase, ofPrefix] = parseConfig(inherit({ db: '3', keyPrefix: 'x' }, { connections: uri })).warnings;
    expect(ofDatabase).to.include('in each connection or its URI');
    expect(ofPrefix).to.include('as options.key_prefix');
  });

  it('is read if it is a getter of the database beside an address', () => {
    const connection = inherit(Object.defineProperty({}, 'db', { get: () => 2 }), { host });
    expect(namesIn(parseConfig(connection).warnings)).to.deep.equal(['db']);
    expect(namesIn(parseConfig({ connection }).warnings)).to.deep.equal(['connection.db']);
  });

  it('is not called safe to remove, because the application may have built its client from it', () => {
    const options = new Options();
    const client = new Redis({ host, keyPrefix: options.key_prefix, lazyConnect: true });
    expect(parseConfig(client, options).warnings.join()).to.include('so would removing it').and.include(STOP_FIRST);
  });

  it('causes no unhandled rejection if it is a promise', async () => {
    const get = (): Promise<never> => Promise.reject(new Error('DATABASE_URL is not set'));
    expect(parseConfig(inherit(Object.defineProperty({}, 'db', { get }), { host })).warnings).to.deep.equal([]);
    await new Promise((resolve) => setImmediate(resolve));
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
      expect(namesIn(warnings)).to.deep.equal(['options.key_prefix']);
    } finally {
      await plain.quit();
    }
  });
});
