import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { type AddressInfo, createServer, type Server, type Socket } from 'node:net';
import { createSecureContext } from 'node:tls';
import { expect } from 'chai';
import { Redis } from 'ioredis';
import { ConfigException } from 'pip-services4-commons-node';
import { ConfigParams, Descriptor, RedisLock, References } from '../../../lib';
import { certificatePath } from '../../support/certificatePath';
import { GENEROUS_TIMEOUTS } from '../../support/locks';

const [host, password] = ['127.0.0.1', 'hunter2'];
const ca = readFileSync(certificatePath('authority.crt'), 'utf8');
const [cert, key] = [certificatePath('client.crt'), certificatePath('client.key')];
const TLS_HANDSHAKE = 0x16;

type Outcome = 'encrypted' | 'refused' | 'in clear';
type Settings = Record<string, unknown>;

/** Each request for TLS, and what becomes of it among the settings of a connection. */
const REQUESTS: readonly (readonly [title: string, settings: Settings, inConnection: Outcome])[] = [
  ['tls: true', { tls: true }, 'encrypted'],
  ['an empty tls section', { tls: {} }, 'encrypted'],
  ['ssl: true', { ssl: true }, 'encrypted'],
  ['useTLS', { useTLS: true }, 'encrypted'],
  ['secure', { secure: true }, 'encrypted'],
  ['protocol', { protocol: 'rediss' }, 'encrypted'],
  ['tls.ca', { tls: { ca } }, 'encrypted'],
  ['ssl.rejectUnauthorized', { ssl: { rejectUnauthorized: true } }, 'encrypted'],
  ['tls.minVersion', { tls: { minVersion: 'TLSv1.3' } }, 'encrypted'],
  ['ssl_ca_file', { ssl_ca_file: certificatePath('authority.crt') }, 'encrypted'],
  ['tls.secureContext', { tls: { secureContext: createSecureContext({ ca }) } }, 'refused'],
  ['tls.pfx', { tls: { pfx: Buffer.from('archive') } }, 'refused'],
  ['scheme', { scheme: 'rediss' }, 'refused'],
  ['sslmode', { sslmode: 'require' }, 'refused'],
  ['tlsConfig', { tlsConfig: { ca } }, 'refused'],
  ['ca', { ca }, 'refused'],
  ['a list in ca', { ca: [Buffer.from(ca)] }, 'refused'],
  ['caCert', { caCert: ca }, 'refused'],
  ['ca_file', { ca_file: certificatePath('authority.crt') }, 'refused'],
  ['crl', { crl: certificatePath('empty.crl') }, 'refused'],
  ['cert and key', { cert, key }, 'refused'],
  ['pfx', { pfx: Buffer.from('archive') }, 'refused'],
  ['secureContext', { secureContext: createSecureContext({ ca }) }, 'refused'],
  ['servername', { servername: 'master.test' }, 'refused'],
  ['rejectUnauthorized: true', { rejectUnauthorized: true }, 'refused'],
  ['rejectUnauthorized: false', { rejectUnauthorized: false }, 'refused'],
  ['minVersion', { minVersion: 'TLSv1.3' }, 'refused'],
  ['ciphers', { ciphers: 'HIGH' }, 'refused'],
];

describe('The password on the wire', () => {
  const sockets: Socket[] = [];
  let server: Server;
  let port: number;
  let onData: (bytes: Buffer) => void;

  before(async () => {
    server = createServer((socket) => {
      sockets.push(socket);
      socket.on('error', () => {}).on('data', (bytes: Buffer) => onData(bytes));
    });
    await once(server.listen(0, host), 'listening');
    ({ port } = server.address() as AddressInfo);
  });
  afterEach(() => sockets.splice(0).forEach((socket) => socket.destroy()));
  after(() => once(server.close(), 'close'));

  /** Opens a lock on a server that records all it receives, until that shows a handshake or the password. */
  async function outcomeOf(config: object, component?: readonly [kind: string, object]): Promise<Outcome> {
    let received = Buffer.alloc(0);
    const hasSent = new Promise<void>((resolve) => {
      onData = (bytes) => {
        received = Buffer.concat([received, bytes]);
        if (received[0] === TLS_HANDSHAKE || received.includes(password)) resolve();
      };
    });
    const lock = new RedisLock();
    try {
      const { options, ...rest } = config as { options?: object };
      const logger = { warn: (): void => {} };
      lock.configure({ ...rest, options: { ...GENEROUS_TIMEOUTS, logger, ...options } });
      if (component)
        lock.setReferences(References.fromTuples(new Descriptor('a', component[0], 'b', 'c', '1.0'), component[1]));
      await Promise.race([lock.open(null), hasSent]);
    } catch (error) {
      if (!(error instanceof ConfigException)) throw error;
      expect(error.message).not.to.include(password);
    } finally {
      await lock.close(null);
    }
    if (received.includes(password)) return 'in clear';
    return received.length === 0 ? 'refused' : 'encrypted';
  }

  const withStore = (connection: unknown, settings: Settings): Promise<Outcome> =>
    outcomeOf({ connection, credential: { store_key: 'k' } }, [
      'credential-store',
      { lookup: async () => ConfigParams.fromValue({ password, ...settings }) },
    ]);
  const withDiscovery = (config: object, result: Settings): Promise<Outcome> =>
    outcomeOf({ connection: { discovery_key: 'k' }, ...config }, ['discovery', { resolveAll: async () => [result] }]);

  const insideConnection: Record<string, (settings: Settings) => Promise<Outcome>> = {
    'beside the host': (settings) => outcomeOf({ host, port, password, ...settings }),
    'beside a URL': (settings) => outcomeOf({ url: `redis://:${password}@${host}:${port}`, ...settings }),
    'in a list': (settings) => outcomeOf({ connections: [{ host, port, password, ...settings }] }),
    'from discovery': (settings) => withDiscovery({}, { host, port, password, ...settings }),
  };
  const outsideConnection: Record<string, (settings: Settings) => Promise<Outcome>> = {
    'beside the connection': (settings) => outcomeOf({ connection: { host, port, password }, ...settings }),
    'among the options': (options) => outcomeOf({ host, port, password, options }),
    'in the credential': (settings) => outcomeOf({ host, port, credential: { password, ...settings } }),
    'from a store': (settings) => withStore({ host, port }, settings),
    'from a function': (settings) => outcomeOf({ host, port, credential: () => ({ password, ...settings }) }),
  };

  for (const [title, settings, inConnection] of REQUESTS) {
    it(`is never readable with ${title}`, async () => {
      for (const [place, open] of Object.entries(insideConnection))
        expect(await open(settings), place).to.equal(inConnection);
      for (const [place, open] of Object.entries(outsideConnection))
        expect(await open(settings), place).to.equal('refused');
      expect(await outcomeOf({ password, socket: { host, port, ...settings } }), 'in socket').not.to.equal('in clear');
    });
  }

  it('is not readable with a scheme that has TLS', async () => {
    for (const [scheme, path] of Object.entries({
      rediss: '',
      valkeys: '',
      'rediss-cluster': '',
      'rediss+sentinel': '/a',
    }))
      expect(await outcomeOf({ uri: `${scheme}://:${password}@${host}:${port}${path}` }), scheme).to.equal('encrypted');
  });

  it('is not readable if a stored credential asks for TLS that a client lacks', async () => {
    const clientWith = (options: object): Redis => new Redis({ host, port, lazyConnect: true, ...options });

    expect(await withStore(clientWith({}), { ssl: true })).to.equal('refused');
    expect(await withStore(clientWith({ tls: {} }), { ssl: true })).to.equal('encrypted');
  });

  it('is not readable if the class of a credential asks for TLS in a getter', async () => {
    class Login {
      readonly password = password;
      get ssl(): boolean {
        return true;
      }
    }
    expect(await outcomeOf({ host, port, credential: () => new Login() })).to.equal('refused');
  });

  it('is not readable if the class of a connection has its authority in a getter', async () => {
    const connection = Object.assign(Object.create({ ca }) as object, { host, port, password });

    expect(await outcomeOf({ connection })).to.equal('refused');
  });

  it('is not readable if a stored credential has a URL with TLS', async () => {
    expect(await withStore({ host, port }, { url: `rediss://${host}` })).to.equal('refused');
    expect(await withStore({ host, port }, { url: `redis://${host}` })).to.equal('in clear');
  });

  it('is encrypted if a stored credential asks for the TLS that discovery turns on', async () => {
    const credential = (): object => ({ password, ssl: true });

    expect(await withDiscovery({ credential }, { uri: `rediss://${host}:${port}` })).to.equal('encrypted');
  });

  it('is not sent to a server that the stored authority has not vouched for', async () => {
    for (const stored of [{ ssl_ca_file: 'ca.pem' }, { tls: { ca } }, { ca }]) {
      expect(await withStore({ host, port, tls: true }, stored)).to.equal('refused');
      expect(await withStore({ host, port, tls: { ca } }, stored)).to.equal('encrypted');
    }
  });

  it('is readable if nothing asks for TLS, or if the connection turns it off', async () => {
    expect(await outcomeOf({ host, port, password })).to.equal('in clear');
    expect(await outcomeOf({ host, port, password, ca, tls: false })).to.equal('in clear');
    expect(await withStore({ host, port, tls: false }, { ssl: true, ca })).to.equal('in clear');
    expect(await withStore({ host, port }, { ssl: false, ca, encrypted: true })).to.equal('in clear');
  });
});
