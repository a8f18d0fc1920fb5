import { readFileSync } from 'node:fs';
import { expect } from 'chai';
import { ConfigException } from 'pip-services4-commons-node';
import { ConfigParams, Descriptor, References } from '../../../lib';
import { parseConfig } from '../../../lib/config/LockConfig';
import { certificatePath } from '../../support/certificatePath';
import { configErrorOf } from '../../support/configErrorOf';
import { freePort } from '../../support/freePort';
import { collectWarnings, GENEROUS_TIMEOUTS, thrownBy, useLocks } from '../../support/locks';
import { RedisServer } from '../../support/RedisServer';
import { rejectionOf } from '../../support/waiting';

const ca = certificatePath('authority.crt');
const host = '127.0.0.1';

describe('A TLS setting', () => {
  const locks = useLocks();
  let server: RedisServer | undefined;
  afterEach(async () => {
    await server?.stop();
    server = undefined;
  });

  /** Starts a server with the named certificate, and returns its TLS port. */
  async function serve(name: string, args: readonly string[]): Promise<number> {
    const port = await freePort();
    const files = ['--tls-cert-file', certificatePath(`${name}.crt`), '--tls-key-file', certificatePath(`${name}.key`)];
    server = await RedisServer.start({ args: ['--tls-port', String(port), ...files, ...args] });
    return port;
  }

  async function lockWith(config: object): Promise<readonly string[]> {
    const warnings: string[] = [];
    const lock = await locks.open({ ...config, options: GENEROUS_TIMEOUTS }, collectWarnings(warnings));
    await lock.mutex('key').withLock(() => {});
    return warnings.filter((warning) => warning.includes('ignored'));
  }

  it('applies if it is a list of revoked certificates', async () => {
    const port = await serve('revoked', ['--tls-auth-clients', 'no']);
    const connectionWith = (list: string): Record<string, unknown> => {
      const tls = { ca: certificatePath('renewed.crt'), crl: [certificatePath(list)] };
      return { connection: { host, port, tls } };
    };

    expect(await lockWith(connectionWith('empty.crl'))).to.eql([]);
    const refused = locks.open(connectionWith('revoked.crl'), collectWarnings([]));
    expect(String(await rejectionOf(refused))).to.match(/revoked/i);
  });

  const CIPHER = 'ECDHE-ECDSA-AES128-GCM-SHA256';
  const policies: readonly (readonly [name: string, offered: string, met: string, unmet: string])[] = [
    ['minVersion', 'TLSv1.2', 'TLSv1.2', 'TLSv1.3'],
    ['maxVersion', 'TLSv1.3', 'TLSv1.3', 'TLSv1.2'],
    ['ciphers', 'TLSv1.2', CIPHER, 'ECDHE-ECDSA-AES256-GCM-SHA384'],
  ];
  for (const [name, offered, met, unmet] of policies) {
    it(`applies if it is ${name}, in tls and in socket`, async () => {
      const limits = ['--tls-auth-clients', 'no', '--tls-protocols', offered, '--tls-ciphers', CIPHER];
      const url = `rediss://${host}:${await serve('server', limits)}`;
      const forms = (policy: object): readonly object[] => [
        { url, tls: { ca, ...policy } },
        { url, tls: { ca }, socket: policy },
        { url, socket: { ca: readFileSync(ca), ...policy } },
      ];

      const overridden = { url, tls: { ca, [name]: met }, socket: { [name]: unmet } };
      expect(await lockWith(overridden)).to.have.length(1);
      for (const config of forms({ [name]: met })) expect(await lockWith(config)).to.eql([]);
      const attempts = forms({ [name]: unmet }).map((config) => locks.open({ ...config }, collectWarnings([])));
      for (const error of await Promise.all(attempts.map((attempt) => rejectionOf(attempt))))
        expect(String(error)).to.match(/protocol.version|handshake.failure/i);
    });

    it(`is refused if it is an invalid ${name}`, async () => {
      const { details } = await configErrorOf(() => lockWith({ host, port: 1, tls: { [name]: '1.3' } }));

      expect(details.get('key')).to.equal(`tls.${name}`);
    });
  }

  const files = {
    ssl_ca_file: ca,
    ssl_crt_file: certificatePath('client.crt'),
    ssl_key_file: certificatePath('client.key'),
  };
  const places: Record<string, (port: number) => object> = {
    'the connection': (port) => ({ connection: { host, port, ...files } }),
    'the credential': (port) => ({ connection: { host, port, protocol: 'rediss' }, credential: files }),
    'the top level': (port) => ({ connections: `rediss://${host}:${port}`, ...files }),
  };
  for (const [title, configFor] of Object.entries(places)) {
    it(`applies under the names of Pip.Services in ${title}`, async () => {
      const port = await serve('server', ['--tls-ca-cert-file', ca]);

      expect(await lockWith(configFor(port))).to.eql([]);
    });
  }

  it('leaves the password of a credential in force if it is beside it', () => {
    const config = { connection: 'rediss://a', credential: { password: 'p', ssl_ca_file: ca } };
    const { connections, credentials, warnings } = parseConfig(ConfigParams.fromValue(config));

    expect([connections[0]?.tls?.text('ca'), credentials[0]?.text('password'), warnings]).to.eql([ca, 'p', []]);
  });

  it('reaches each connection without settings of its own if it is shared', () => {
    const connections = ['rediss://a', { uri: 'rediss://b', tls: { ca: 'own.pem' } }];
    const parsed = parseConfig({ connections, tls: { ca } }).connections;

    expect(parsed.map(({ tls }) => tls?.text('ca'))).to.eql([ca, 'own.pem']);
  });

  describe('that limits the version is combined with an authority', () => {
    const [url, pem, minVersion] = ['rediss://a', readFileSync(ca, 'utf8'), 'TLSv1.3'];
    for (const [title, config] of Object.entries({
      'in socket, if it is shared': { connections: [{ url, socket: { ca: pem } }], tls: { minVersion } },
      "in socket, if it is the connection's own": { url, socket: { ca: pem }, tls: { minVersion } },
      'of the connection, if it is shared': { connections: [{ url, tls: { ca } }], tls: { minVersion } },
      'of the credential, if it is shared': {
        connections: [url],
        credential: { ssl_ca_file: ca },
        tls: { minVersion },
      },
      "that is shared, if it is the connection's own": { connections: [{ url, tls: { minVersion } }], tls: { ca } },
      "that is shared with another version, if it is the connection's own": {
        connections: [{ url, tls: { minVersion } }],
        tls: { ca, minVersion: 'TLSv1.2' },
      },
    })) {
      it(title, () => {
        const { connections, warnings } = parseConfig(config);
        const tls = connections[0]?.tls;

        expect([tls?.has('ca'), tls?.text('minVersion'), warnings]).to.deep.equal([true, minVersion, []]);
      });
    }
  });

  it('reaches the masters of discovery if it is shared', async () => {
    const port = await serve('server', ['--tls-auth-clients', 'no']);
    const resolveAll = async (): Promise<readonly object[]> => [{ host, port }];
    const config = { connection: { discovery_key: 'k', tls: true }, tls: { ca }, options: GENEROUS_TIMEOUTS };
    const references = References.fromTuples(Descriptor.fromString('app:discovery:x:y:1.0'), { resolveAll });
    const lock = await locks.open(config, references);

    expect(await lock.mutex('key').withLock(() => 'granted')).to.equal('granted');
  });

  it('is refused if it is shared and a connection has others, and applies once it is repeated there', async () => {
    const port = await serve('named', ['--tls-auth-clients', 'no']);
    const configWith = (repeated: object): object => ({
      connections: [{ host, port, tls: { servername: 'master.test', ...repeated } }],
      tls: { ca },
    });

    const { message } = await thrownBy(lockWith(configWith({})), ConfigException, 'BAD_CONNECTION');
    expect(message).to.match(/^tls .*connections\.0.*Repeat/);
    expect(await lockWith(configWith({ ca }))).to.eql([]);
  });

  const unused: readonly (readonly [config: object, key: string, advice: string])[] = [
    [{ connection: { discovery_key: 'k' }, tls: { ca: 'c' } }, 'tls.ca', 'connection.tls.ca'],
    [{ connection: 'redis://a', credential: { ssl_ca_file: 'c' } }, 'credential.ssl_ca_file', 'connection.ssl_ca_file'],
    [{ connection: { host: 'a', ssl_ca_file: 'c', tls: { ca: 'd' } } }, 'connection.ssl_ca_file', 'Remove one'],
    [{ connection: 'rediss://a', tls: { crl: 'c' }, options: { tls: { ca: 'd' } } }, 'tls.crl', 'Move it'],
    [{ uri: 'rediss://a', credentials: [{ pass: 'p', ssl_ca_file: 'c' }] }, 'credentials.0.ssl_ca_file', 'Move it'],
  ];
  for (const [config, key, advice] of unused) {
    it(`is refused in ${JSON.stringify(config)}`, async () => {
      const { details, message } = await configErrorOf(() => parseConfig(config));

      expect(details.get('key')).to.equal(key);
      expect(message).to.include(advice);
    });
  }
});
