import { expect } from 'chai';
import { Redis } from 'ioredis';
import { parseConfig } from '../../../../lib/config/LockConfig';
import { configErrorOf } from '../../../support/configErrorOf';

type Settings = Readonly<Record<string, unknown>>;

const connection = 'redis://:hunter2@a/1';
const client = new Redis({ host: 'a', db: 1, lazyConnect: true });
const titleOf = (settings: Settings): string =>
  JSON.stringify(settings, (_, value: unknown) => (value === client ? 'a client' : value));

describe('A setting that nothing reads', () => {
  const IN_DATABASE = 'in database 1 of a:6379';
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
    [{ connection: 'redis://a:7000', options: { port: 6379 } }, 'options.port', 'in database 0 of a:7000'],
    [{ connection, credential: { password: 'p', port: 7000 } }, 'credential.port', IN_DATABASE],
    [{ connection: { uri: connection, port: 7000 } }, 'connection.port', IN_DATABASE],
    [{ connection: { uri: connection, prot: 7000 } }, 'connection.prot', IN_DATABASE],
    [{ connection: { uri: connection, 'host:hunter2': null } }, 'connection.host', IN_DATABASE],
    [{ connection: 'redis://a:7000', options: { port: 7000 } }, 'options.port', 'in database 0 of a:7000'],
    [{ connection: client, host: 'b' }, 'host', 'in database 1 of the client in connection'],
    [{ connection: 'redis-cluster://a', nodes: 'b' }, 'nodes', 'in the cluster'],
    [{ connection: { discovery_key: 'k' }, db: 2 }, 'db', 'on the servers that discovery lists for connection'],
  ];
  for (const [settings, key, place] of places) {
    it(`causes a warning that says where the locks are in ${titleOf(settings)}`, () => {
      const [warning = '', ...others] = parseConfig(settings).warnings;
      expect([warning.split(' ')[0], warning.split(' The locks are ')[1], others]).to.deep.equal([key, place, []]);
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
      expect(warnings[0]).not.to.match(/The locks are|hunter2/);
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
      const { code, message } = await configErrorOf(() => parseConfig(settings));
      expect(code).to.equal('BAD_CONNECTION');
      expect(message).to.include('is a TLS setting');
    });
  }

  const moving: readonly (readonly [settings: Settings, key: string, remedy: string])[] = [
    [{ connection, db: 2 }, 'db', 'put it in the URI of connection'],
    [{ connection: { host: 'a' }, database: '2' }, 'database', 'use connection.db'],
    [{ connections: 'redis://a/2,redis://b', db: 2 }, 'db', 'put it in the URI of connections.1'],
    [{ connection, credential: { password: 'p', db: 2 } }, 'credential.db', 'put it in the URI'],
    [{ connections: [client], 'connections.0.db': 2 }, 'connections.0.db', 'set it on the client'],
    [{ connection, 'db:2': null }, 'db', 'separate them'],
    [{ connection, options: { port: 7000 } }, 'options.port', 'put it in the URI'],
    [{ connection, options: { keyPrefix: 'app:' } }, 'options.keyPrefix', 'use options.key_prefix'],
    [{ connection: client, prefix: 'app:' }, 'prefix', 'use options.key_prefix'],
    [{ connection, options: { key_prefix: { billing: null } } }, 'options.key_prefix', 'put quotes'],
    [{ connection, options: 'key_prefix:billing' }, 'options.key_prefix', 'separate them'],
  ];
  for (const [settings, key, remedy] of moving) {
    it(`is rejected, first with the advice to remove it, in ${titleOf(settings)}`, async () => {
      const { details, message } = await configErrorOf(() => parseConfig(settings));
      expect(details.get('key')).to.equal(key);
      expect(message)
        .to.match(new RegExp(`remove it.*${remedy}`))
        .and.not.include('hunter2');
    });
  }
});
