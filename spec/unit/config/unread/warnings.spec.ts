import { expect } from 'chai';
import { parseConfig } from '../../../../lib/config/LockConfig';
import type { ConfigSource } from '../../../../lib/contract/ConfigParams';
import { configErrorOf } from '../../../support/configErrorOf';
import { useWording } from '../../../support/wording';

const expectWording = useWording(__filename);

describe('The warnings about a configuration', () => {
  const cases: [title: string, source: ConfigSource, keys: string[]][] = [
    [
      'nothing for a correct configuration',
      { host: 'a', options: { ttl: 10 }, credential: { password: 'p' }, descriptor: 'x' },
      [],
    ],
    [
      'nothing for known settings',
      {
        connection: {
          host: 'a',
          db: 1,
          protocol: 'redis',
          tls: { ca: 'c', cert: 'd', key: 'e', servername: 'f' },
          user: 'u',
          pass: 'p',
        },
        credential: { store_key: 'k', username: 'u', password: 'p' },
      },
      [],
    ],
    [
      'unknown options, with a suggestion or the list of all options',
      { options: { retryTimeout: 5, speed: 'hunter2', 'node-timeout': 1, nested: { ttl: 3 } } },
      ['options.retryTimeout', 'options.speed', 'options.node-timeout', 'options.nested.ttl'],
    ],
    [
      'a timeout among the options, with the place where it belongs',
      { options: { timeout: 5_000 } },
      ['options.timeout'],
    ],
    [
      'unknown sections, with a suggestion',
      {
        conections: [{ host: 'a' }, { host: 'b' }],
        Options: { ttl: 3 },
        retries: 5,
        tls: true,
        secure: true,
        descriptor: 'x',
        type: 'y',
      },
      ['conections', 'Options', 'retries'],
    ],
    [
      'connection together with connections',
      {
        connection: { host: 'a' },
        connections: { b: { host: 'b' } },
        credential: { password: 'p' },
        credentials: { b: { password: 'p' } },
      },
      ['connection', 'credential'],
    ],
    [
      'connection and connections when both are strings',
      { connection: 'redis://:hunter2@a', connections: 'redis://:hunter2@b' },
      ['connection'],
    ],
    [
      'unknown keys of connections',
      { connections: { a: { host: 'a', token: 'hunter2', tls: { check: 'no' } }, b: { host: 'b', proto: 1 } } },
      ['connections.a.token', 'connections.a.tls.check', 'connections.b.proto'],
    ],
    [
      'unknown keys of credentials',
      { host: 'a', credential: { password: 'p', access_key: 'hunter2' } },
      ['credential.access_key'],
    ],
    [
      'an address at the top level that differs from that of the connection',
      { host: 'b', port: 2, connection: { host: 'a', port: 1 } },
      ['host', 'port'],
    ],
    [
      'a database at the top level that differs from that of the connections',
      { db: 0, connections: ['redis://a/3', 'redis://b/3'] },
      ['db'],
    ],
    [
      'an address together with a URI',
      {
        connections: [
          { uri: 'redis://a', host: 'b', port: 2 },
          { url: 'redis://c', ip: 'd' },
        ],
      },
      ['connections.0.host', 'connections.0.port', 'connections.1.ip'],
    ],
    [
      'a database that the URI overrides',
      {
        connections: [
          { uri: 'redis://a/1', db: 2 },
          { uri: 'redis://b/2', db: 2 },
          { uri: 'redis://c', db: 2 },
        ],
      },
      ['connections.0.db'],
    ],
    [
      'a named credential that matches no connection',
      { connections: { a: { host: 'a' } }, credentials: { a: { password: 'p' }, b: { password: 'p' } } },
      ['credentials.b'],
    ],
    [
      'an unmatched credential when the connection is at the top level',
      { host: 'a', credentials: { connection: { password: 'p' }, b: { password: 'p' } } },
      ['credentials.b'],
    ],
    ['nothing for a single credential with any name', { host: 'a', credentials: { b: { password: 'p' } } }, []],
  ];
  const misspelt: [written: string, meant: string | null][] = [
    ['protocl', 'protocol'],
    ['mastername', 'master_name'],
    ['tls.certs', 'tls.cert'],
    ['tls.serverName', 'tls.servername'],
    ['weight', null],
    ['id', null],
    ['label', null],
  ];
  for (const [written, meant] of misspelt) {
    it(`suggest ${meant ?? 'nothing'} for ${written}`, () => {
      const { warnings } = parseConfig({ connections: { a: { host: 'a', [written]: '1', tls: false } } });
      const text = warnings.join().replace(`.${written} `, '.WRITTEN ').replace(`.${meant}\``, '.MEANT`');
      expectWording(text, meant === null ? 'unknown' : 'misspelt').to.match(meant === null ? /WRITTEN/ : /MEANT/);
    });
  }

  it('suggest the section of a misplaced option first', () => {
    const { warnings } = parseConfig({ host: 'a', ttl: 5, retryCount: 1 });
    expectWording(warnings).to.include('options.ttl').and.include('options.retryCount');
  });

  for (const [title, source, keys] of cases) {
    it(`report ${title}`, () => {
      const { warnings } = parseConfig(source);
      expect(warnings.map((warning) => warning.split(' ')[0])).to.deep.equal(keys);
      if (keys.length > 0) expectWording(warnings).not.to.include('hunter2');
    });
  }

  const safetySettings: [source: ConfigSource, key: string, correctKey: string, code: string][] = [
    [{ host: 'a', options: { Quorum: 2 } }, 'options.Quorum', 'options.quorum', 'BAD_OPTION'],
    [{ host: 'a', options: { restartGuard: 90_000 } }, 'options.restartGuard', 'options.restart_guard', 'BAD_OPTION'],
    [{ host: 'a', quorum: 2 }, 'quorum', 'options.quorum', 'BAD_OPTION'],
    [{ connection: { host: 'a', keyPrefix: 'b' } }, 'connection.keyPrefix', 'options.key_prefix', 'BAD_OPTION'],
    [{ connections: [{ host: 'a', DB: 1 }] }, 'connections.0.DB', 'connections.0.db', 'BAD_CONNECTION'],
    [{ host: 'a', Port: 1 }, 'Port', 'port', 'BAD_CONNECTION'],
    [{ connection: { host: 'a' }, options: { db: 1 } }, 'options.db', 'connection.db', 'BAD_CONNECTION'],
  ];
  for (const [source, key, correctKey, code] of safetySettings) {
    it(`give way to an error for ${key}, because ignoring it could break mutual exclusion`, async () => {
      const error = await configErrorOf(() => parseConfig(source));
      expect([error.code, error.details.get('key')]).to.deep.equal([code, key]);
      expect(error.message.split(' ').at(-1)).to.equal(correctKey);
    });
  }

  it('do not become errors for an unrelated setting whose name contains prefix', () => {
    const { warnings } = parseConfig({ host: 'a', metrics_prefix: 'shop', options: { logPrefix: 'shop' } });
    expect(warnings).to.have.length(2);
  });

  it('do not become errors if the misspelt setting has its default value', () => {
    const options = { keyPrefix: '', Quorum: 'majority', restartGuard: 60_000 };
    expect(parseConfig({ uri: 'redis://a:1/2', Port: 6379, database: 0, options }).warnings).to.have.length(4);
  });
});
