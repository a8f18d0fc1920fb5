import { createSecureContext } from 'node:tls';
import { expect } from 'chai';
import { Redis } from 'ioredis';
import { parseConfig } from '../../../../lib/config/LockConfig';
import { configErrorOf } from '../../../support/configErrorOf';
import { resolveMasters } from '../../../support/resolveMasters';
import { useWording } from '../../../support/wording';

const expectWording = useWording(__filename);
const [ca, url] = ['hunter2', 'rediss://a'];

describe('A misplaced TLS setting', () => {
  class Context {
    get secureContext(): object {
      return createSecureContext();
    }
  }
  const stored = (settings: object) => (): object => ({ password: 'hunter2', ...settings });
  const refused: readonly (readonly [title: string, config: object, key: string])[] = [
    ['beside the host', { connection: { host: 'a', ca } }, 'connection.ca'],
    ['among the options', { connection: 'redis://a', options: { certFile: 'c' } }, 'options.certFile'],
    ['for the second connection', { connections: [url, 'redis://b'], servername: 'a' }, 'servername'],
    ['beside a key for discovery', { discovery_key: 'k', ca }, 'ca'],
    ['as an authority that TLS would not use', { url, ca }, 'ca'],
    ['as a revocation list that TLS would not use', { connection: url, crl: 'c', tls: false }, 'crl'],
    ['as a loose context', { url, secureContext: createSecureContext() }, 'secureContext'],
    ['as a loose pfx', { host: 'a', pfx: 'hunter2' }, 'pfx'],
    ['as a pfx', { url, tls: { pfx: [{ buf: 'hunter2' }] } }, 'tls.pfx'],
    ['as a shared context', { connection: url, ssl: { secureContext: createSecureContext() } }, 'ssl.secureContext'],
    ['as a context in socket', { url, socket: { secureContext: createSecureContext() } }, 'socket.secureContext'],
    ['as a context from a getter', { url, tls: new Context() }, 'tls.secureContext'],
    [
      'as ciphers in a second shared section',
      { connection: url, options: { tls: { minVersion: 'TLSv1.3' } }, tls: { ciphers: 'HIGH' } },
      'tls.ciphers',
    ],
    ['as a stored flag', { connection: 'redis://a', credential: stored({ ssl: true }) }, 'credential.ssl'],
    ['as a stored authority', { url, credential: stored({ ssl_ca_file: 'c' }) }, 'credential.ssl_ca_file'],
  ];
  for (const [title, config, key] of refused) {
    it(`is refused ${title}`, async () => {
      const { code, details, message } = await configErrorOf(() => resolveMasters(null, parseConfig(config), null));

      expect([code, details.get('key')]).to.eql(['BAD_CONNECTION', key]);
      expectWording(message).not.to.include('hunter2');
    });
  }

  const accepted: Record<string, object> = {
    'TLS is off in the connection': { connection: { host: 'a', use_tls: 'no' }, ca },
    'TLS is off beside it': { connection: 'redis://a', ca, tls: false },
    'TLS is off in its section': { host: 'a', tls: { enabled: false, pfx: 'p' } },
    'it is blank or off': { host: 'a', ca: '', cert: false, rejectUnauthorized: null },
    'it belongs to the application': {
      host: 'a',
      key: 'k',
      serverName: 'api',
      minVersion: '2.1',
      https: { cert: 'c' },
    },
    'socket serves both schemes of a URL': { url: 'redis://a', socket: { rejectUnauthorized: false } },
    'the connection is encrypted and trusts no more without it': { url, cert: 'c', servername: 'a', pfx: 'p' },
    'socket has the authority of an encrypted connection': { uri: url, socket: { ca } },
    'the connection has its own authority': { url, ca, tls: { ca } },
    'the connection is a Unix socket': { uri: 'unix:///a', ca },
    'the master is in memory': { uri: 'memory://a', ca },
    'the connection is a client': { connection: new Redis({ lazyConnect: true }), ca },
  };
  for (const [title, config] of Object.entries(accepted)) {
    it(`is accepted if ${title}`, () => expect(parseConfig(config).connections).to.have.length(1));
  }

  it('is accepted in a stored credential if it is blank, or if a client uses no network', async () => {
    const client = new Redis({ path: '/a', lazyConnect: true });
    for (const config of [
      { url, credential: stored({ tls: { ca: '' } }) },
      { connection: client, credential: stored({ ssl: true }) },
    ])
      expect(await resolveMasters(null, parseConfig(config), null)).to.have.length(1);
  });

  it('is accepted in a stored credential if only another connection lacks TLS', async () => {
    const config = { connections: [url, 'redis://b'], credentials: [stored({ ssl: true }), stored({})] };

    expect(await resolveMasters(null, parseConfig(config), null)).to.have.length(2);
  });
});
