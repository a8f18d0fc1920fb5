import { expect } from 'chai';
import { parseConfig } from '../../../../lib/config/LockConfig';
import { formatHostAndPort, labelOf, type MasterEndpoint } from '../../../../lib/config/MasterEndpoint';
import { ConfigParams, type ConfigSource } from '../../../../lib/contract/ConfigParams';
import { Descriptor } from '../../../../lib/contract/Descriptor';
import { References } from '../../../../lib/contract/References';
import { configMessageOf } from '../../../support/configErrorOf';
import { useWording } from '../../../support/wording';
import { resolveMasters } from '../../../support/resolveMasters';

const expectWording = useWording(__filename);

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

  const cluster = 'a';
  const bad: [title: string, connection: unknown][] = [
    ['together with a host', { cluster, host: 'b' }],
    ['together with a port', { cluster, port: 1 }],
    ['together with a URI', { cluster, uri: 'redis://b' }],
    ['together with Sentinels', { cluster, sentinels: ['b'], master_name: 'm' }],
    ['together with a discovery key', { cluster: ['a'], discovery_key: 'k' }],
    ['together with the name of a master', { cluster, master_name: 'm' }],
    ['with a database', { cluster, db: 1 }],
    ['with a database in its URI', 'redis-cluster://a/2'],
    ['with an empty entry', { cluster: ['a', ''] }],
    ['with a comma at the end', { cluster: 'a,b,' }],
    ['as a section without a host', { cluster: { port: 7000 } }],
    ['as a port alone', { cluster: 7000 }],
    ['as a flag', { cluster: true }],
    ['as a URI', { cluster: 'redis://:hunter2@a' }],
    ['as a socket', { cluster: 'unix:///a.sock' }],
    ['with a wrong port', { cluster: ['a:0'] }],
    ['with a wrong port in a section', { cluster: [{ host: 'a', port: 0 }] }],
    ['with a section without a host', { cluster: [{ port: 1 }] }],
    ['with an empty entry in its URI', 'redis-cluster://a,'],
    ['with a wrong port in its URI', 'redis-cluster://u:hunter2@a:0'],
    ['with a slash in the password of its URI', 'redis-cluster://u:hun/ter2@a'],
    ['as several URIs', 'redis-cluster://a,redis-cluster://:hunter2@b'],
  ];
  for (const [title, connection] of bad) {
    it(`is rejected ${title}`, async () => expectWording(await configMessageOf(() => mastersOf({ connection }))));
  }

  const combinations: [title: string, connections: readonly unknown[], key: string][] = [
    ['a master', ['redis://a', { cluster: 'b' }], 'connections.1'],
    ['a socket', ['unix:///a.sock', 'redis-cluster://b'], 'connections.1'],
    ['another cluster', [{ cluster: 'a' }, { cluster: 'b' }], 'connections.0'],
    ['the same cluster', [{ cluster: 'a' }, { cluster: 'a' }], 'connections.0'],
    ['an in-memory master', ['memory://b', { cluster: 'a' }], 'connections.0'],
  ];
  for (const [title, connections, key] of combinations) {
    it(`is rejected together with ${title}`, async () => {
      expectWording(await configMessageOf(() => mastersOf({ connections }))).to.include(key);
    });
  }

  it('is rejected if discovery also returns another master', async () => {
    const references = discovering({ cluster: 'a' }, { host: 'b' });
    expectWording(await configMessageOf(() => mastersOf({ connection: { discovery_key: 'k' } }, references)));
  });

  for (const key of ['clusters', 'Cluster', 'clutser']) {
    it(`is suggested for the unknown setting ${key}`, async () => {
      const { warnings } = parseConfig({ connection: { host: 'a', [key]: 'b' } });
      const message = await configMessageOf(() => parseConfig({ connection: { [key]: 'b' } }));
      for (const text of [warnings[0], message]) expect(text).to.include(key).and.include('`connection.cluster`');
      expectWording([...warnings, message].join('\n').replaceAll(key, 'KEY'), 'an unknown setting');
    });
  }

  it('is ignored with a warning at the top level if connections is set', () => {
    const { warnings } = parseConfig({ cluster: 'a', connections: ['redis://b'] });
    expectWording(warnings).to.match(/^cluster .* ignored/);
  });
});
