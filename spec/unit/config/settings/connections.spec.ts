import { expect } from 'chai';
import { CONNECTION_KEYS } from '../../../../lib/config/settings/ConnectionConfig';
import { parseConfig } from '../../../../lib/config/LockConfig';
import type { MasterEndpoint } from '../../../../lib/config/MasterEndpoint';
import { Secret } from '../../../../lib/config/Secret';
import { ConfigParams, type ConfigSource } from '../../../../lib/contract/ConfigParams';
import { configErrorOf } from '../../../support/configErrorOf';
import { useWording } from '../../../support/wording';
import { resolveMasters } from '../../../support/resolveMasters';

const expectWording = useWording(__filename);
const mastersOf = (source: ConfigSource): Promise<readonly MasterEndpoint[]> =>
  resolveMasters(null, parseConfig(source), null);

const namesAndAddresses = async (source: ConfigSource): Promise<string[]> =>
  (await mastersOf(source)).map(({ name, address }) => `${name} ${address}`);

/** The result of a template in which no variable was set. */
const BLANK: ConfigSource = {
  connections: ' ',
  connection: '',
  credentials: null,
  credential: undefined,
  options: ' ',
};

describe('The connections in a configuration', () => {
  const shapes: [title: string, source: ConfigSource, masters: string[]][] = [
    [
      'the documented example',
      ConfigParams.fromTuples('host', 'localhost', 'port', 6379),
      ['connection localhost:6379'],
    ],
    ['a host at the top level', { host: 'a' }, ['connection a:6379']],
    ['a URI at the top level', { uri: 'redis://a:1' }, ['connection a:1']],
    ['a url at the top level', { url: 'redis://a:1' }, ['connection a:1']],
    ['urls', { connections: [{ url: 'redis://a:1' }, { url: new URL('redis://b:2') }] }, ['0 a:1', '1 b:2']],
    ['a url and the same URI', { connection: { url: 'redis://a:1', uri: 'redis://a:1' } }, ['connection a:1']],
    ['one connection', { connection: { host: 'a', port: 7000 } }, ['connection a:7000']],
    ['a connection with ip', { connection: { ip: '10.0.0.1' } }, ['connection 10.0.0.1:6379']],
    ['host if ip is also set', { connection: { ip: '10.0.0.1', host: 'a' } }, ['connection a:6379']],
    ['a list', { connections: [{ host: 'a' }, { host: 'b' }] }, ['0 a:6379', '1 b:6379']],
    ['named sections', { connections: { x: { host: 'a' }, Y: { host: 'b' } } }, ['x a:6379', 'Y b:6379']],
    [
      'numbered keys',
      ConfigParams.fromTuples('connections.0.host', 'a', 'connections.1.host', 'b', 'connections.0.port', 1),
      ['0 a:1', '1 b:6379'],
    ],
    ['dotted keys in a plain object', { 'connections.a.host': 'a' }, ['a a:6379']],
    [
      'connections if connection is also set',
      { connection: { host: 'b' }, connections: [{ host: 'a' }] },
      ['0 a:6379'],
    ],
    ['connection when connections is empty', { connection: { host: 'b' }, connections: [] }, ['connection b:6379']],
    ['a section if the top level has the same host', { host: 'a', connection: { host: 'a' } }, ['connection a:6379']],
    [
      'a bare and a bracketed IPv6 host',
      { connections: [{ host: '::1' }, { host: '[::2]' }] },
      ['0 [::1]:6379', '1 [::2]:6379'],
    ],
    ['a list of URIs', { connections: ['redis://a:1', 'rediss://u:p@b'] }, ['0 a:1', '1 b:6379']],
    ['named URIs', { connections: { x: 'redis://a', y: { host: 'b' } } }, ['x a:6379', 'y b:6379']],
    [
      'numbered URIs',
      ConfigParams.fromTuples('connections.0', 'redis://a', 'connections.1', 'redis://b:2'),
      ['0 a:6379', '1 b:2'],
    ],
    [
      'comma-separated URIs',
      { connections: 'redis://u:p%2C1@a, rediss://b:2,unix:///c.sock' },
      ['0 a:6379', '1 b:2', '2 /c.sock'],
    ],
    [
      'an array that ConfigParams converted to a string',
      ConfigParams.fromTuples('connections', ['redis://a', 'redis://b']),
      ['0 a:6379', '1 b:6379'],
    ],
    ['one URI in a list', { connections: 'redis://a' }, ['0 a:6379']],
    ['a URI as connection', { connection: 'redis://a:1/2' }, ['connection a:1']],
    ['a string of URIs if connection is also set', { connections: 'redis://a', connection: 'redis://b' }, ['0 a:6379']],
    [
      'uri if host and port are also set',
      { connection: { uri: 'redis://a:1', host: 'b', port: 2 } },
      ['connection a:1'],
    ],
  ];
  for (const [title, source, masters] of shapes) {
    it(`are read from ${title}`, async () => expect(await namesAndAddresses(source)).to.deep.equal(masters));
  }

  it('accept a database, and a username and password under either of their names', async () => {
    const [first, second] = await mastersOf({
      connections: [
        { host: 'a', db: 3, username: 'u1', password: ' p1 ' },
        { host: 'b', user: 'u2', pass: 'p2' },
      ],
    });
    expect([first?.db, first?.username, first?.password?.reveal()]).to.deep.equal([3, 'u1', ' p1 ']);
    expect([second?.db, second?.username, second?.password?.reveal()]).to.deep.equal([0, 'u2', 'p2']);
  });

  it('can be URIs with a user, a password, a database and TLS', async () => {
    const sources = [['redis://b', 'rediss://u:p%2C%251@a:1/2'], 'redis://b/0,rediss://u:p%2C%251@a:1/2'];
    for (const connections of sources) {
      const [, master] = await mastersOf({ connections });
      expect(master).to.deep.include({ db: 2, username: 'u', address: 'a:1' });
      expect([master?.password?.reveal(), master?.tls === null]).to.deep.equal(['p,%1', false]);
    }
  });

  for (const blank of ['', ' ', null, undefined, [], {}]) {
    it(`may have settings with the value ${JSON.stringify(blank)}, which count as absent`, async () => {
      // An empty TLS section turns on encryption.
      const keys = CONNECTION_KEYS.filter((key) => key !== 'host' && !/^(?:tls|ssl)\b/.test(key));
      const connection = Object.fromEntries([...keys.map((key) => [key, blank] as const), ['host', 'a']]);
      const bare = await mastersOf({ host: 'a' });
      for (const source of [{ connection }, connection]) {
        expect(await mastersOf(source)).to.deep.equal(bare);
        expect(parseConfig(source).warnings).to.deep.equal([]);
      }
      const shadowed = { ...connection, host: blank, uri: 'redis://u:p@b' };
      expect(await namesAndAddresses({ connection: shadowed })).to.deep.equal(['connection b:6379']);
      expect(await namesAndAddresses({ ...connection, connections: ['redis://a'] })).to.deep.equal(['0 a:6379']);
      expect(await namesAndAddresses({ connections: blank, connection: blank, host: 'a' })).to.deep.equal([
        'connection a:6379',
      ]);
    });
  }

  it('resolve to complete, frozen endpoints', async () => {
    const masters = await mastersOf({ host: 'a' });
    expect(masters).to.deep.equal([
      {
        name: 'connection',
        address: 'a:6379',
        target: { kind: 'tcp', host: 'a', port: 6379 },
        db: 0,
        username: null,
        password: null,
        sentinelCredentials: null,
        reloadCredentials: null,
        tls: null,
      },
    ]);
    for (const value of [masters, masters[0], masters[0]?.target]) expect(value).to.be.frozen;
  });

  it('are frozen at every level', () => {
    const config = parseConfig({
      connections: [{ uri: 'rediss://u:p@a' }, { discovery_key: 'k' }],
      credentials: [{ password: 'p' }, { store_key: 'k' }],
    });
    const seen: object[] = [config];
    for (const value of seen) {
      expect(value, Object.keys(value).join()).to.be.frozen;
      // A Secret is not frozen, but it has no public field to change.
      for (const child of Object.values(value) as unknown[]) {
        if (typeof child === 'object' && child !== null && !(child instanceof Secret)) seen.push(child);
      }
    }
    expect(seen.length).to.be.greaterThan(15);
  });

  it('are missing from an empty configuration, which open rejects', async () => {
    for (const source of [
      {},
      { connections: [] },
      { options: { ttl: 10 } },
      { connections: {}, connection: {} },
      BLANK,
    ]) {
      expect(parseConfig(source).connections).to.deep.equal([]);
      expect((await configErrorOf(() => mastersOf(source))).code).to.equal('NO_CONNECTION');
    }
  });

  const misspelt: [source: ConfigSource, hint: RegExp][] = [
    [{ conections: [{ host: 'a' }] }, /conections .*`connections`/],
    [{ 'conection.host': 'a' }, /conection .*`connection`/],
    [{ hots: 'a' }, /hots .*`host`/],
  ];
  for (const [source, hint] of misspelt) {
    it(`are missing, and the error suggests the right name: ${Object.keys(source).join()}`, async () => {
      const error = await configErrorOf(() => mastersOf(source));
      expect(error.code).to.equal('NO_CONNECTION');
      expect(error.message).to.match(hint);
    });
  }

  const bad: [title: string, source: ConfigSource, key: string, cause?: string][] = [
    ['an empty host', { connections: { a: { host: '' } } }, 'connections.a.host', 'no host'],
    ['a blank host', { connection: { host: '  ' } }, 'connection.host', 'no host'],
    ['a host that is null', { connection: { host: null } }, 'connection.host', 'no host'],
    ['a blank host at the top level', { host: ' ' }, 'host', 'no host'],
    ['a blank ip', { connection: { ip: '' } }, 'connection.host', 'no host'],
    ['a blank host together with others', { connections: [{ host: 'a' }, { host: '' }] }, 'connections.1.host'],
    ['a blank host together with settings', { connection: { host: '', password: 'hunter2' } }, 'connection.host'],
    ['no host at all', { connection: { port: 1 } }, 'connection.host', 'no host'],
    ['a port alone at the top level', { port: 1 }, 'host', 'no host'],
    ['several hosts', { connection: { host: 'a,b' } }, 'connection.host'],
    ['several hosts with space', { connection: { host: 'a b' } }, 'connection.host'],
    ['several hosts with semicolon', { connection: { host: 'a;b' } }, 'connection.host'],
    ['a host with a port in it', { connection: { host: 'a:1' } }, 'connection.host'],
    ['a URI as host', { connection: { host: 'redis://u:hunter2@a' } }, 'connection.host'],
    ['brackets around a name', { connection: { host: '[a]' } }, 'connection.host'],
    ['port 0', { connection: { host: 'a', port: 0 } }, 'connection.port'],
    ['port 65536', { connection: { host: 'a', port: 65536 } }, 'connection.port'],
    ['a garbage port', { connections: [{ host: 'a', port: '63x' }] }, 'connections.0.port'],
    ['a negative db', { connection: { host: 'a', db: -1 } }, 'connection.db'],
    ['a garbage db', { connection: { host: 'a', db: 'x' } }, 'connection.db'],
    [
      'a url together with another URI',
      { connection: { uri: 'redis://a', url: 'redis://:hunter2@b' } },
      'connection.url',
    ],
    ['a wrong url', { connections: [{ url: 'redis://:hunter2@a:0' }] }, 'connections.0.url'],
    ['a misspelt host', { connections: [{ hots: 'a' }] }, 'connections.0.host'],
    ['a misspelt host at the top level', { hots: 'a', port: 6379 }, 'host'],
    ['a blank uri', { connection: { uri: '' } }, 'connection.host', 'no host'],
    ['a blank uri at the top level', { uri: '' }, 'host', 'no host'],
    ['a blank discovery key', { connection: { discovery_key: '' } }, 'connection.host', 'no host'],
    ['an entry without settings', { connections: [{ host: 'a' }, {}] }, 'connections.1', 'an empty entry'],
    ['an entry that is null', { connections: { a: null } }, 'connections.a', 'an empty entry'],
    ['an entry that is blank', { connections: ['redis://a', ' '] }, 'connections.1', 'an empty entry'],
    ["a setting where a connection's name belongs", { connections: { host: 'hunter2' } }, 'connections.host'],
    ['a list as connection', { connection: [{ host: 'a' }, { host: 'b' }] }, 'connection'],
    ['a list of URIs as connection', { connection: ['redis://a'] }, 'connection'],
    ['an entry without a name', { 'connections..host': 'a' }, 'connections..host'],
    ['a host and port as an entry', { connections: ['a:6379'] }, 'connections.0'],
    ['hosts and ports with commas', { connections: 'redis://a,b:6379' }, 'connections.1'],
    ['a value as connections', { connections: 'hunter2' }, 'connections.0'],
    ['an empty entry between commas', { connections: 'redis://a,,redis://b' }, 'connections.1', 'an empty entry'],
    ['a trailing comma', { connections: 'redis://a,' }, 'connections.1', 'an empty entry'],
    ['a comma in a password', { connections: 'redis://u:hunter2,hunter2@a' }, 'connections.1'],
    ['a password that looks like a port up to a comma', { connections: 'redis://app:1234,hunter2@a' }, 'connections.1'],
    ['several URIs as one entry', { connections: ['redis://:hunter2@a,redis://b'] }, 'connections.0.uri'],
    ['several URIs as connection', { connection: 'redis://a,redis://b' }, 'connection.uri'],
    ['a wrong port in a URI', { connections: ['redis://u:hunter2@a:0'] }, 'connections.0.uri'],
    [
      'a URI together with its section',
      { 'connections.a': 'redis://:hunter2@a', 'connections.a.db': 1 },
      'connections.a',
    ],
    ['URIs together with sections', { connections: 'redis://:hunter2@a', 'connections.a.host': 'a' }, 'connections'],
    ['connection together with its section', { connection: 'redis://a', 'connection.db': 1 }, 'connection'],
    ['connection as a value', { connection: 'hunter2' }, 'connection'],
    ['a credential as a value', { credentials: { a: 'redis://hunter2' } }, 'credentials.a'],
    ['an unknown protocol', { connection: { host: 'a', protocol: 'http' } }, 'connection.protocol'],
    ['credentials as a value', { credentials: 'hunter2' }, 'credentials'],
    ['a wrong port together with discovery', { connection: { discovery_key: 'k', port: 0 } }, 'connection.port'],
  ];
  for (const [title, source, key, cause] of bad) {
    it(`are rejected with ${title}`, async () => {
      const error = await configErrorOf(() => parseConfig(source));
      expect([error.code, error.details.getAsString('key')]).to.deep.equal(['BAD_CONNECTION', key]);
      expectWording(error.message.replace(key, 'KEY'), cause).to.include('KEY').and.not.include('hunter2');
    });
  }

  const duplicates: [title: string, one: object, other: object][] = [
    ['the same host and port', { host: 'a', port: 6379 }, { host: 'a' }],
    ['the same host in another case', { host: 'Redis-A' }, { uri: 'redis://redis-a' }],
    ['two databases of one server', { host: 'a', db: 1 }, { host: 'a', db: 2 }],
    ['one socket', { uri: 'unix:///a.sock' }, { uri: 'unix:///a.sock?db=1' }],
  ];
  for (const [title, one, other] of duplicates) {
    it(`are rejected when two of them have ${title}`, async () => {
      const error = await configErrorOf(() => mastersOf({ connections: { x: { host: 'z' }, one, other } }));
      expect(error.code).to.equal('DUPLICATE_MASTER');
      expect(error.message).to.match(/\bone\b.*\bother\b/);
      expect(error.message).to.include(error.details.getAsString('address'));
      expect(error.details.getAsString('address')).not.to.equal('');
      expect(error.details.getAsString('connections')).to.equal('one, other');
    });
  }

  it('may differ only in their port, socket path or host name', async () => {
    const connections = [
      { host: 'localhost' },
      { host: '127.0.0.1' },
      { host: 'localhost', port: 1 },
      { uri: 'unix:///a' },
      { uri: 'unix:///A' },
      { host: 'fe80::1%eth0' },
      { host: 'fe80::1%eth1' },
    ];
    expect(await mastersOf({ connections })).to.have.length(7);
  });
});
