import { expect } from 'chai';
import { Redis } from 'ioredis';
import { parseConfig } from '../../../lib/config/LockConfig';
import { configErrorOf, configMessageOf } from '../../support/configErrorOf';
import { useWording } from '../../support/wording';

const expectWording = useWording(__filename);

type Settings = Readonly<Record<string, unknown>>;

const connection = 'redis://:hunter2@a/1';
const client = new Redis({ host: 'a', db: 1, lazyConnect: true });
const titleOf = (settings: Settings): string =>
  JSON.stringify(settings, (_, value: unknown) => (value === client ? 'a client' : value));

describe('A setting that nothing reads', () => {
  const IN_DATABASE = 'a:6379/1';
  const places: readonly (readonly [settings: Settings, key: string, place: string])[] = [
    [{ connection, options: { db_num: 2 } }, 'options.db_num', IN_DATABASE],
    [{ connection, options: { dbIndex: 2 } }, 'options.dbIndex', IN_DATABASE],
    [{ connection, discovery_key: 'k' }, 'discovery_key', IN_DATABASE],
    [{ connection, port: 3000 }, 'port', IN_DATABASE],
    [{ connection, url: 'redis://:hunter2@b' }, 'url', IN_DATABASE],
    [{ connection, restUrl: 'https://b' }, 'restUrl', IN_DATABASE],
    [{ connection, redis: { ttl: 1, db: 2, max: 1 } }, 'redis', IN_DATABASE],
    [{ connection, db: 0 }, 'db', IN_DATABASE],
    [{ connection, db: 1 }, 'db', IN_DATABASE],
    [{ connection, database: 'orders' }, 'database', IN_DATABASE],
    [{ connection, db: { host: 'pg' } }, 'db.host', IN_DATABASE],
    [{ connection: 'redis://a:7000', options: { port: 6379 } }, 'options.port', 'a:7000/0'],
    [{ connection, credential: { password: 'p', port: 7000 } }, 'credential.port', IN_DATABASE],
    [{ connection: { uri: connection, port: 7000 } }, 'connection.port', IN_DATABASE],
    [{ connection: { uri: connection, prot: 7000 } }, 'connection.prot', IN_DATABASE],
    [{ connection: { uri: connection, 'host:hunter2': null } }, 'connection.host', IN_DATABASE],
    [{ connection: 'redis://a:7000', options: { port: 7000 } }, 'options.port', 'a:7000/0'],
    [{ connection: client, host: 'b' }, 'host', 'a client'],
    [{ connection: 'redis-cluster://a', nodes: 'b' }, 'nodes', 'a cluster'],
    [{ connection: { discovery_key: 'k' }, db: 2 }, 'db', 'discovery'],
  ];
  for (const [settings, key, place] of places) {
    it(`causes a warning that says where the locks are in ${titleOf(settings)}`, () => {
      const [warning = '', ...others] = parseConfig(settings).warnings;
      expect([warning.split(' ')[0], others]).to.deep.equal([key, []]);
      expectWording(warning.split(/[.?] /).at(-1), `the last sentence for ${place}`);
      expect(warning).not.to.include('hunter2');
    });
  }

  it('does not list every one of many masters in its warning', () => {
    const connections = Array.from({ length: 50 }, (_, index) => `redis://master${index}`);
    expect(parseConfig({ connections, port: 3000 }).warnings.join())
      .to.include('master6:')
      .and.not.include('master7:');
  });

  const others: readonly Settings[] = [
    { connection, name: 'orders' },
    { connection, options: { maxRetriesPerRequest: null, role: 'worker' } },
    { connection, options: { credentials: 'include' } },
    { connection, postgres: { ssl: { rejectUnauthorized: false } } },
    { connection, tls: false },
    { connection, 'tls:false': null },
    { connection, options: { tls: { enabled: false } } },
    { connection: 'rediss://a', options: { tls: true } },
    { connection: 'rediss://a?ssl_cert_reqs=required', tls: { rejectUnauthorized: false } },
    { connection: { host: 'a', passwrod: 'hunter2' } },
    { connection: { host: 'a', 'password:hunter2': null } },
    { connection, credential: { password: 'p', prefix: 'x' } },
    { connections: [client], 'connections.0.prefix': 'x' },
  ];
  for (const settings of others) {
    it(`causes a warning that names no place in ${titleOf(settings)}`, () => {
      const { warnings } = parseConfig(settings);
      expect(warnings).to.have.length(1);
      expect(warnings[0]).not.to.match(/a:6379| 1 |hunter2/);
    });
  }

  const askingForTls: readonly Settings[] = [
    { connections: 'rediss://a,redis://b', tls: { rejectUnauthorized: false } },
    { connection, redisOptions: { tls: { rejectUnauthorized: false } } },
    { connection, options: { 'ssl=true': null } },
    { connection: { host: 'a', 'tls:true': null } },
    { connection: { host: 'a', tsl: true } },
    { connections: [client], 'connections.0.tls': true },
  ];
  for (const settings of askingForTls) {
    it(`is rejected because it asks for TLS in ${titleOf(settings)}`, async () => {
      expect(await configMessageOf(() => parseConfig(settings))).to.include(' TLS ');
    });
  }

  const moving: readonly (readonly [settings: Settings, key: string])[] = [
    [{ connection, db: 2 }, 'db'],
    [{ connection: { host: 'a' }, database: '2' }, 'database'],
    [{ connections: 'redis://a/2,redis://b', db: 2 }, 'db'],
    [{ connection, credential: { password: 'p', db: 2 } }, 'credential.db'],
    [{ connections: [client], 'connections.0.db': 2 }, 'connections.0.db'],
    [{ connection, 'db:2': null }, 'db'],
    [{ connection, options: { port: 7000 } }, 'options.port'],
    [{ connection, options: { keyPrefix: 'app:' } }, 'options.keyPrefix'],
    [{ connection: client, prefix: 'app:' }, 'prefix'],
    [{ connection, options: { key_prefix: { billing: null } } }, 'options.key_prefix'],
    [{ connection, options: 'key_prefix:billing' }, 'options.key_prefix'],
  ];
  for (const [settings, key] of moving) {
    it(`is rejected, first with the advice to remove it, in ${titleOf(settings)}`, async () => {
      const { details, message } = await configErrorOf(() => parseConfig(settings));
      expect(details.get('key')).to.equal(key);
      expectWording(message, titleOf(settings)).to.include(key).and.not.include('hunter2');
    });
  }
});
