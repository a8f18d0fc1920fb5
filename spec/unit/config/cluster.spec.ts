import { expect } from 'chai';
import { parseConfig } from '../../../lib/config/LockConfig';
import { formatHostAndPort, labelOf, type MasterEndpoint } from '../../../lib/config/MasterEndpoint';
import { resolveMasters } from '../../../lib/config/resolveMasters';
import { ConfigParams, type ConfigSource } from '../../../lib/contract/ConfigParams';
import { Descriptor } from '../../../lib/contract/Descriptor';
import { References } from '../../../lib/contract/References';
import { configErrorOf } from '../../support/configErrorOf';

/** References whose discovery returns the given connections, and whose store returns a fixed credential. */
const discovering = (...answers: ConfigSource[]): References =>
  References.fromTuples(
    new Descriptor('app', 'discovery', 'memory', 'd', '1.0'),
    { resolveAll: async () => answers },
    new Descriptor('app', 'credential-store', 'memory', 's', '1.0'),
    { lookup: async () => ConfigParams.fromTuples('username', 'u', 'password', 'p') },
  );
const mastersOf = (
  source: unknown,
  references = discovering({ cluster: 'a,b:1' }),
): Promise<readonly MasterEndpoint[]> => resolveMasters(null, parseConfig(source), references);

/** Returns the seed nodes, and checks that all three masters share one cluster object. */
async function nodesOf(source: unknown): Promise<string> {
  const clusters = (await mastersOf(source)).map(({ target }) => (target.kind === 'slot' ? target.cluster : null));
  expect(clusters).to.have.length(3);
  expect(new Set(clusters)).to.have.property('size', 1);
  return clusters[0]?.nodes.map(formatHostAndPort).join() ?? '';
}

describe('A Redis Cluster in a configuration', () => {
  const shapes: [title: string, source: unknown, nodes: string][] = [
    ['a comma-separated string', { connection: { cluster: 'a, B:1' } }, 'a:6379,b:1'],
    ['one node', { connections: [{ cluster: 'a' }] }, 'a:6379'],
    ['a list', { connection: { cluster: ['a', 'b:1'] } }, 'a:6379,b:1'],
    ['sections', { connections: { x: { cluster: [{ host: 'a' }, { host: '::1', port: '1' }] } } }, 'a:6379,[::1]:1'],
    ['one section', { connections: [{ cluster: { host: 'a', port: 1 } }] }, 'a:1'],
    ['one section without a port', { connection: { cluster: { host: '::1' } } }, '[::1]:6379'],
    ['IPv6 addresses', { connection: { cluster: ['[::1]:1', '[::2]'] } }, '[::1]:1,[::2]:6379'],
    ['dotted keys', ConfigParams.fromTuples('connections.x.cluster.0', 'a:1'), 'a:1'],
    ['a string at the top level', { cluster: 'a,b' }, 'a:6379,b:6379'],
    ['a list at the top level', { cluster: ['a', 'b'] }, 'a:6379,b:6379'],
    ['a result of discovery', { connection: { discovery_key: 'k' } }, 'a:6379,b:1'],
    ['a URI', 'redis-cluster://a:1,b', 'a:1,b:6379'],
    ['a URI with white space', ' Redis-Cluster://a:1, b ', 'a:1,b:6379'],
    ['a URI as connection', { connection: 'redis-cluster://[::1]:1,b/' }, '[::1]:1,b:6379'],
    ['a URI as connections', { connections: 'rediss-cluster://u:p,q@a:1,b' }, 'a:1,b:6379'],
    ['a URI in a list', ['redis-cluster://a:1,b/0'], 'a:1,b:6379'],
    ['a URI in a section', { connection: { uri: 'redis-cluster://a,b' } }, 'a:6379,b:6379'],
    ['a url at the top level', { url: 'redis-cluster://a,b' }, 'a:6379,b:6379'],
    ['a URL', new URL('redis-cluster://a:1'), 'a:1'],
    ['a list with a duplicate node, which counts once', { cluster: 'a,b,A:6379' }, 'a:6379,b:6379'],
  ];
  for (const [title, source, nodes] of shapes) {
    it(`can be ${title}`, async () => {
      expect(await nodesOf(source)).to.equal(nodes);
      expect(parseConfig(source).warnings).to.deep.equal([]);
    });
  }

  it('becomes one master for each voting slot', async () => {
    const labels = async (source: unknown): Promise<string[]> => (await mastersOf(source)).map(labelOf);
    const slots = ['slot 5399', 'slot 10845', 'slot 16305'];
    expect(await labels({ cluster: 'a' })).to.deep.equal(slots);
    expect(await labels(['redis-cluster://a'])).to.deep.equal(slots);
    const named = ['main.0 (slot 5399)', 'main.1 (slot 10845)', 'main.2 (slot 16305)'];
    expect(await labels({ connections: { main: { cluster: 'a' } } })).to.deep.equal(named);
  });

  it('gives all three masters the same credentials and TLS settings, from any source', async () => {
    const summarize = async (source: unknown): Promise<string[]> =>
      (await mastersOf(source)).map(({ username, password, tls, sentinelCredentials, reloadCredentials }) => {
        expect(sentinelCredentials).to.equal(null);
        const parts = [username, password?.reveal(), tls && 'tls', reloadCredentials && 'reloadable'];
        return parts.filter(Boolean).join(' ');
      });
    const thrice = (text: string): string[] => [text, text, text];
    const tls = { servername: 'locks' };
    expect(await summarize({ connection: { cluster: 'a', username: 'u', password: 'p', tls } })).to.deep.equal(
      thrice('u p tls'),
    );
    expect(await summarize('rediss-cluster://u:p%2F@a,b')).to.deep.equal(thrice('u p/ tls'));
    expect(await summarize({ cluster: 'a', protocol: 'rediss' })).to.deep.equal(thrice('tls'));
    expect(await summarize({ cluster: 'a', credential: { password: 'q' } })).to.deep.equal(thrice('q'));
    expect(await summarize({ cluster: 'a', credential: { store_key: 'k' } })).to.deep.equal(thrice('u p reloadable'));
    const named = { connections: { x: { cluster: 'a' } }, credentials: { x: { store_key: 'k' } } };
    expect(await summarize(named)).to.deep.equal(thrice('u p reloadable'));
    expect(await summarize({ connection: { discovery_key: 'k' }, credential: { password: 'q' } })).to.deep.equal(
      thrice('q'),
    );
  });

  it('can be a URI returned by discovery', async () => {
    const masters = await mastersOf(
      { connection: { discovery_key: 'k' } },
      discovering({ uri: 'redis-cluster://a,b' }),
    );
    expect(masters.map(({ name }) => name)).to.deep.equal(['connection.0', 'connection.1', 'connection.2']);
  });

  it('ignores a blank cluster setting, and blank settings next to a cluster', async () => {
    for (const cluster of ['', ' ', null, [], ['', null]])
      expect((await mastersOf({ connection: { host: 'a', cluster } }))[0]?.address).to.equal('a:6379');
    const blank = { host: '', port: null, uri: ' ', discovery_key: '', sentinels: ['', ' '], master_name: '', db: '0' };
    expect(await nodesOf({ connection: { ...blank, cluster: 'a' } })).to.equal('a:6379');
    expect(await nodesOf({ ...blank, cluster: 'a' })).to.equal('a:6379');
  });

  const text = 'the host:port of one node. To name several, use a list or separate them with commas';
  const uri = 'connection.uri (value hidden, as it may contain a password) must be a URI such as redis-cluster://';
  const cluster = 'a';
  const bad: [title: string, connection: unknown, message: string][] = [
    [
      'together with a host',
      { cluster, host: 'b' },
      'connection.cluster cannot be combined with host. Remove one of them',
    ],
    [
      'together with a port',
      { cluster, port: 1 },
      'connection.cluster cannot be combined with port. Remove one of them',
    ],
    [
      'together with a URI',
      { cluster, uri: 'redis://b' },
      'connection.cluster cannot be combined with uri. Remove one of them',
    ],
    [
      'together with Sentinels',
      { cluster, sentinels: ['b'], master_name: 'm' },
      'connection.cluster cannot be combined with sentinels. Remove one of them',
    ],
    [
      'together with a discovery key',
      { cluster: ['a'], discovery_key: 'k' },
      'connection.cluster cannot be combined with discovery_key. Remove one of them',
    ],
    [
      'together with the name of a master',
      { cluster, master_name: 'm' },
      'connection.master_name applies only to a connection with sentinels. Add sentinels, or remove this setting',
    ],
    [
      'with a database',
      { cluster, db: 1 },
      "connection.db is '1', but must be 0. A Redis Cluster has no other databases",
    ],
    [
      'with a database in its URI',
      'redis-cluster://a/2',
      "connection.db is '2', but must be 0. A Redis Cluster has no other databases",
    ],
    ['with an empty entry', { cluster: ['a', ''] }, `connection.cluster.1 has an empty entry`],
    ['with a comma at the end', { cluster: 'a,b,' }, `connection.cluster has an empty entry`],
    [
      'as a section without a host',
      { cluster: { port: 7000 } },
      `connection.cluster.port is '7000', but must be ${text}`,
    ],
    ['as a port alone', { cluster: 7000 }, `connection.cluster is '7000', but must be ${text}`],
    ['as a flag', { cluster: true }, `connection.cluster is 'true', but must be ${text}`],
    [
      'as a URI',
      { cluster: 'redis://:hunter2@a' },
      `connection.cluster (value hidden, as it may contain a password) must be ${text}`,
    ],
    [
      'as a socket',
      { cluster: 'unix:///a.sock' },
      `connection.cluster (value hidden, as it may contain a password) must be ${text}`,
    ],
    ['with a wrong port', { cluster: ['a:0'] }, `connection.cluster.0 is 'a:0', but must be ${text}`],
    [
      'with a wrong port in a section',
      { cluster: [{ host: 'a', port: 0 }] },
      "connection.cluster.0.port is '0', but must be a port from 1 to 65535",
    ],
    [
      'with a section without a host',
      { cluster: [{ port: 1 }] },
      "connection.cluster.0.host is '', but must be the host of one node",
    ],
    ['with an empty entry in its URI', 'redis-cluster://a,', uri],
    ['with a wrong port in its URI', 'redis-cluster://u:hunter2@a:0', uri],
    ['with a slash in the password of its URI', 'redis-cluster://u:hun/ter2@a', uri],
    ['as several URIs', 'redis-cluster://a,redis-cluster://:hunter2@b', uri],
  ];
  for (const [title, connection, message] of bad) {
    it(`is rejected ${title}`, async () => {
      const error = await configErrorOf(() => mastersOf({ connection }));
      expect(error.code).to.equal('BAD_CONNECTION');
      expect(error.message).to.include(message).and.not.include('hunter2');
    });
  }

  const mustBeAlone =
    'is a Redis Cluster, which forms a quorum by itself and cannot be combined with other masters. It has to be the only connection';
  const combinations: [title: string, connections: readonly unknown[], message: string][] = [
    ['a master', ['redis://a', { cluster: 'b' }], `connections.1 ${mustBeAlone}`],
    ['a socket', ['unix:///a.sock', 'redis-cluster://b'], `connections.1 ${mustBeAlone}`],
    ['another cluster', [{ cluster: 'a' }, { cluster: 'b' }], `connections.0 ${mustBeAlone}`],
    ['the same cluster', [{ cluster: 'a' }, { cluster: 'a' }], `connections.0 ${mustBeAlone}`],
    [
      'an in-memory master',
      ['memory://b', { cluster: 'a' }],
      'connections.0 is memory://, which exists only in this process and cannot be combined with other masters. It has to be the only connection',
    ],
  ];
  for (const [title, connections, message] of combinations) {
    it(`is rejected together with ${title}`, async () => {
      const error = await configErrorOf(() => mastersOf({ connections }));
      expect([error.code, error.message]).to.deep.equal(['BAD_CONNECTION', message]);
    });
  }

  it('is rejected if discovery also returns another master', async () => {
    const references = discovering({ cluster: 'a' }, { host: 'b' });
    const error = await configErrorOf(() => mastersOf({ connection: { discovery_key: 'k' } }, references));
    expect(error.message).to.equal(`connection ${mustBeAlone}`);
  });

  for (const key of ['clusters', 'Cluster', 'clutser']) {
    it(`is suggested for the unknown setting ${key}`, async () => {
      const warning = `connection.${key} is not a known setting and is ignored: did you mean \`connection.cluster\`?`;
      expect(parseConfig({ connection: { host: 'a', [key]: 'b' } }).warnings).to.deep.equal([
        `${warning} The locks are in database 0 of a:6379`,
      ]);
      const error = await configErrorOf(() => parseConfig({ connection: { [key]: 'b' } }));
      expect(error.message).to.equal(
        `connection.host is missing. Set one of host, uri, cluster, sentinels or discovery_key. ${warning}`,
      );
    });
  }

  it('is ignored with a warning at the top level if connections is set', () => {
    const { warnings } = parseConfig({ cluster: 'a', connections: ['redis://b'] });
    expect(warnings.join()).to.match(/^cluster at the top level is ignored.*database 0 of b:6379$/);
  });
});
