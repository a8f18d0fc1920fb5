import { expect } from 'chai';
import { parseConfig } from '../../../lib/config/LockConfig';
import type { MasterEndpoint } from '../../../lib/config/MasterEndpoint';
import { ConfigParams, type ConfigSource } from '../../../lib/contract/ConfigParams';
import type { IContext } from '../../../lib/contract/Context';
import { Descriptor } from '../../../lib/contract/Descriptor';
import { References } from '../../../lib/contract/References';
import { configErrorOf, configMessageOf } from '../../support/configErrorOf';
import { useWording } from '../../support/wording';
import { resolveMasters } from '../../support/resolveMasters';

const expectWording = useWording(__filename);

class Discovery {
  readonly lookups: [context: IContext, key: string][] = [];

  constructor(private readonly known: Record<string, (ConfigParams | null)[] | null>) {}

  async resolveAll(context: IContext, key: string): Promise<(ConfigParams | null)[] | null | undefined> {
    this.lookups.push([context, key]);
    return this.known[key];
  }
}

const connection = (...tuples: unknown[]): ConfigParams => ConfigParams.fromTuples(...tuples);

let warnings: string[] = [];

const resolve = (source: ConfigSource, ...discoveries: Discovery[]): Promise<readonly MasterEndpoint[]> => {
  const tuples = discoveries.flatMap((discovery, index) => [
    new Descriptor('app', 'discovery', 'memory', `d${index}`, '1.0'),
    discovery,
  ]);
  warnings = [];
  return resolveMasters('123', parseConfig(source), new References(tuples), null, (text) => warnings.push(text));
};

const namesAndAddresses = async (source: ConfigSource, ...discoveries: Discovery[]): Promise<string[]> =>
  (await resolve(source, ...discoveries)).map(({ name, address }) => `${name} ${address}`);

describe('Discovery', () => {
  it('returns all connections for a key, each of which is a master', async () => {
    const discovery = new Discovery({ k: [connection('host', 'a'), null, connection('uri', 'redis://b:1')] });
    const source = { connections: { x: { discovery_key: 'k' }, y: { host: 'c' } } };
    expect(await namesAndAddresses(source, discovery)).to.deep.equal(['x.0 a:6379', 'x.1 b:1', 'y c:6379']);
    expect(discovery.lookups.map(([context, key]) => [context.get('trace_id'), key])).to.deep.equal([['123', 'k']]);
  });

  it('names a single result after its connection, without an index', async () => {
    const discovery = new Discovery({ k: [connection('ip', '10.0.0.1')] });
    expect(await namesAndAddresses({ connection: { discovery_key: 'k' } }, discovery)).to.deep.equal([
      'connection 10.0.0.1:6379',
    ]);
    expect(await namesAndAddresses({ discovery_key: 'k' }, discovery)).to.deep.equal(['connection 10.0.0.1:6379']);
  });

  it('combines the results of several components', async () => {
    const earlier = [new Discovery({ k: [connection('host', 'a')] }), new Discovery({ k: null }), new Discovery({})];
    const later = [new Discovery({ k: [connection('host', 'b')] }), new Discovery({ k: [] })];
    const source = { connections: [{ discovery_key: 'k' }] };
    expect(await namesAndAddresses(source, ...earlier, ...later)).to.deep.equal(['0.0 b:6379', '0.1 a:6379']);
  });

  it('replaces the configured values', async () => {
    const source = { connection: { discovery_key: 'k', host: 'old', port: 7, db: 2, username: 'u', password: 'p' } };
    const [master] = await resolve(
      source,
      new Discovery({ k: [connection('host', 'a', 'db', 3, 'discovery_key', 'z')] }),
    );
    expect([master?.address, master?.db, master?.username, master?.password?.reveal()]).to.deep.equal([
      'a:7',
      3,
      'u',
      'p',
    ]);
  });

  it('must have the database that options.db_num names', async () => {
    const source = { connection: { discovery_key: 'k' }, options: { db_num: 2 } };
    const resolveWith = (db: number) => resolve(source, new Discovery({ k: [connection('host', 'a', 'db', db)] }));

    expectWording(await configMessageOf(() => resolveWith(0))).to.include('options.db_num');
    expect(await resolveWith(2)).to.have.nested.property('0.db', 2);
    expect([...parseConfig(source).ignored, ...warnings]).to.eql([]);
  });

  it("leaves it to the connection's db to satisfy options.db_num if it returns no database", async () => {
    const source = { connection: { discovery_key: 'k', db: 2 }, options: { db_num: 2 } };

    for (const result of [connection('host', 'a'), connection('uri', 'redis://a')])
      expect(await resolve(source, new Discovery({ k: [result] }))).to.have.nested.property('0.db', 2);
    expect(warnings).to.eql([]);
  });

  it('replaces an address or a credential that is configured under another name', async () => {
    const discovery = new Discovery({ k: [connection('host', 'a', 'user', 'un', 'pass', 'pn')] });
    const source = { connection: { discovery_key: 'k', uri: 'redis://uo:po@old', username: 'uo', password: 'po' } };
    const [master] = await resolve(source, discovery);
    expect([master?.address, master?.username, master?.password?.reveal()]).to.deep.equal(['a:6379', 'un', 'pn']);
    const ip = await resolve(
      { connection: { discovery_key: 'k', host: 'old' } },
      new Discovery({ k: [connection('ip', 'b')] }),
    );
    expect(ip[0]?.address).to.equal('b:6379');
  });

  it('does not replace a value with a blank one', async () => {
    const source = { connection: { discovery_key: 'k', port: 7, username: 'u', password: 'p' } };
    const found = connection('host', 'a', 'port', '', 'user', ' ', 'pass', null);
    const [master] = await resolve(source, new Discovery({ k: [found] }));
    expect([master?.address, master?.username, master?.password?.reveal()]).to.deep.equal(['a:7', 'u', 'p']);
  });

  it("applies the connection's credential to each result that has no password in its URI", async () => {
    const discovery = new Discovery({ k: [connection('host', 'a'), connection('uri', 'redis://:own@b')] });
    const source = {
      connections: { x: { discovery_key: 'k' }, y: { host: 'c' } },
      credentials: { x: { password: 'px' }, y: { password: 'py' } },
    };
    const masters = await resolve(source, discovery);
    expect(masters.map(({ password }) => password?.reveal())).to.deep.equal(['px', 'own', 'py']);
  });

  it('turns on encryption with the protocol rediss', async () => {
    const [master] = await resolve(
      { discovery_key: 'k' },
      new Discovery({ k: [connection('host', 'a', 'protocol', 'REDISS')] }),
    );
    expect(master?.tls).to.be.an('object');
    const [plain] = await resolve(
      { discovery_key: 'k' },
      new Discovery({ k: [connection('host', 'a', 'protocol', 'tcp')] }),
    );
    expect(plain?.tls).to.equal(null);
  });

  it('is required for a discovery_key', async () => {
    const source = { connections: { x: { discovery_key: 'k' } } };
    for (const references of [null, new References()]) {
      expectWording(await configMessageOf(() => resolveMasters('123', parseConfig(source), references)));
    }
  });

  it('causes an error when it does not know the key', async () => {
    const error = await configErrorOf(() =>
      resolve({ discovery_key: 'k' }, new Discovery({}), new Discovery({ k: [null] })),
    );
    expect(error.code).to.equal('BAD_CONNECTION');
    expectWording(error.message).to.include('discovery_key');
    expect(error.details.getAsString('value')).to.equal('k');
  });

  const bad: [title: string, found: ConfigParams, key: string][] = [
    ['no host', connection('port', 1), 'connections.x.host'],
    ['a blank host', connection('host', ''), 'connections.x.host'],
    ['a garbage port', connection('host', 'a', 'port', 'x'), 'connections.x.port'],
    ['a wrong URI', connection('uri', 'redis://:hunter2@a:x'), 'connections.x.uri'],
  ];
  for (const [title, found, key] of bad) {
    it(`causes an error when it returns ${title}`, async () => {
      const source = { connections: { x: { discovery_key: 'k' } } };
      expectWording(await configMessageOf(() => resolve(source, new Discovery({ k: [found] })))).to.include(key);
    });
  }

  it('causes an error when it returns no list', async () => {
    const discovery = new Discovery({});
    for (const found of [connection('host', 'a'), '10.0.0.1']) {
      discovery.resolveAll = async () => found as never;
      const error = await configErrorOf(() => resolve({ discovery_key: 'k', host: 'old' }, discovery));
      expectWording(error.message).to.include('resolveAll()');
    }
  });

  it('causes an error when two addresses are equal', async () => {
    const source = { connections: { x: { discovery_key: 'k' }, y: { host: 'a' } } };
    const error = await configErrorOf(() =>
      resolve(source, new Discovery({ k: [connection('host', 'b'), connection('host', 'A')] })),
    );
    expect(error.code).to.equal('DUPLICATE_MASTER');
    expect(error.details.getAsString('connections')).to.equal('x.1, y');
  });

  for (const answers of [['aaa'], ['abca'], ['a', 'aaa'], ['aaa', 'bc'], ['aa', 'aa']]) {
    it(`refuses an address that one component repeats, in the answers ${answers.join(' and ')}`, async () => {
      const discoveries = answers.map(
        (hosts) => new Discovery({ k: [...hosts].map((host) => connection('host', host)) }),
      );
      const error = await configErrorOf(() => resolve({ discovery_key: 'k' }, ...discoveries));
      expect([error.code, error.details.getAsString('address')]).to.eql(['DUPLICATE_MASTER', 'a:6379']);
    });
  }

  it('counts equal results of several components once, and warns because a master may be missing', async () => {
    const source = { connection: { discovery_key: 'k' } };
    const one = new Discovery({ k: [connection('host', 'a', 'password', 'p'), connection('host', 'b')] });
    const other = new Discovery({ k: [connection('uri', 'redis://:p@a'), connection('host', 'B', 'zone', 'x')] });
    expect(await namesAndAddresses(source, one, other)).to.eql(['connection.0 a:6379', 'connection.1 b:6379']);
    expect(warnings).to.have.length(1);
    expect(warnings[0]).to.match(/4 .*connection.* 2/);

    await resolve(source, one);
    expect(warnings).to.eql([]);
  });

  const rivals: [title: string, first: object, second: object, code: string][] = [
    ['databases', { host: 'a' }, { host: 'a', db: 1 }, 'DUPLICATE_MASTER'],
    ['passwords', { uri: 'redis://:one@a' }, { uri: 'redis://:two@a' }, 'DUPLICATE_MASTER'],
    ['TLS settings', { host: 'a' }, { host: 'a', tls: true }, 'DUPLICATE_MASTER'],
    ['clusters', { cluster: 'a' }, { cluster: 'b' }, 'BAD_CONNECTION'],
  ];
  for (const [title, first, second, code] of rivals) {
    it(`does not choose between two results with different ${title}`, async () => {
      const discovery = new Discovery({ k: [first, second].map((result) => ConfigParams.fromValue(result)) });
      expect((await configErrorOf(() => resolve({ discovery_key: 'k' }, discovery))).code).to.equal(code);
    });
  }

  it('gives the same warning for all results with the same mistake', async () => {
    const found = ['a', 'b'].map((host) => connection('host', host, 'tls.cafile', 'ca.pem'));
    await resolve({ discovery_key: 'k' }, new Discovery({ k: found }));
    expect(new Set(warnings).size).to.equal(1);
    expect(warnings[0]).to.include('tls.cafile');
  });

  for (const [key, value] of Object.entries({ database: 2, Port: 7000, keyPrefix: 'app:' })) {
    it(`refuses a result with ${key}, which would be ignored`, async () => {
      const discovery = new Discovery({ k: [connection('host', 'a', key, value)] });
      expect((await configErrorOf(() => resolve({ discovery_key: 'k' }, discovery))).details.get('key')).to.equal(key);
    });
  }

  it("accepts a result with a registry's own namespace and prefix", async () => {
    const found = connection('host', 'a', 'port', 1, 'namespace', 'default', 'prefix', '/api');
    expect(await resolve({ discovery_key: 'k' }, new Discovery({ k: [found] }))).to.have.length(1);
  });

  it('warns of a key that resembles a port only if the result has no port', async () => {
    await resolve({ discovery_key: 'k' }, new Discovery({ k: [connection('host', 'a', 'service_port', 7)] }));
    expect(warnings.join()).to.include('service_port');

    await resolve(
      { discovery_key: 'k' },
      new Discovery({ k: [connection('host', 'a', 'port', 1, 'service_port', 7)] }),
    );
    expect(warnings).to.eql([]);
  });

  it('overrides the settings beside its key without a warning', async () => {
    const discovery = new Discovery({ k: [connection('uri', 'redis://a:7/1')] });
    await resolve({ connection: { discovery_key: 'k', port: 1, database: 2 } }, discovery);
    expect(warnings).to.eql([]);
  });

  it('has its errors rethrown unchanged', async () => {
    const [failure, discovery] = [new Error('discovery is down'), new Discovery({})];
    discovery.resolveAll = () => Promise.reject(failure);
    const thrown: unknown = await resolve({ discovery_key: 'k' }, discovery).catch((error: unknown) => error);
    expect(thrown).to.equal(failure);
  });
});
