import { createPrivateKey, generateKeyPairSync } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import tls from 'node:tls';
import { inspect } from 'node:util';
import { expect } from 'chai';
import { spy, type SinonSpy } from 'sinon';
import { parseConfig } from '../../../../../lib/config/LockConfig';
import { ConfigParams } from '../../../../../lib/contract/ConfigParams';
import { Descriptor } from '../../../../../lib/contract/Descriptor';
import { References } from '../../../../../lib/contract/References';
import { certificatePath } from '../../../../support/certificatePath';
import { configErrorOf, configMessageOf } from '../../../../support/configErrorOf';
import { useWording } from '../../../../support/wording';
import { resolveMasters } from '../../../../support/resolveMasters';

const expectWording = useWording(__filename);
const pem = (what: string, body = 'AAAA'): string => `-----BEGIN ${what}-----\n${body}\n-----END ${what}-----\n`;
const fileOf = (name: string): string => readFileSync(certificatePath(name), 'utf8');

const [CA, CERT, KEY] = [fileOf('authority.crt'), fileOf('client.crt'), fileOf('client.key')];
const TRUSTED_CA = CA.replaceAll('CERTIFICATE', 'TRUSTED CERTIFICATE');
const OTHER_KEY = fileOf('server.key');
const [ENCRYPTED_KEY = '', ENCRYPTED_SEC1_KEY = ''] = (['pkcs8', 'sec1'] as const).map((type) =>
  String(createPrivateKey(KEY).export({ type, format: 'pem', cipher: 'aes-256-cbc', passphrase: 'hunter2' })),
);
const [WEAK_CERT, WEAK_KEY] = [fileOf('weak.crt'), fileOf('weak.key')];
const RSA_KEY = String(
  generateKeyPairSync('rsa', { modulusLength: 2048 }).privateKey.export({ type: 'pkcs1', format: 'pem' }),
);
const NONE = { servername: null, rejectUnauthorized: null };

/** This spy is created in `before`, because other specs in the same process restore all spies. */
let createSecureContext: SinonSpy<Parameters<typeof tls.createSecureContext>, tls.SecureContext>;

/** Returns a connection's TLS settings, merged with the options from which its secure context was created. */
const tlsOf = async (connection: Record<string, unknown>): Promise<object | null> => {
  const [master] = await resolveMasters(null, parseConfig({ connection }), null);
  if (master === undefined || master.tls === null) return null;
  expect(master.tls).to.be.frozen;
  const { secureContext, ...settings } = master.tls;
  expect(secureContext).to.equal(createSecureContext.lastCall.returnValue);
  return { ...createSecureContext.lastCall.args[0], ...settings };
};

describe('The TLS settings in a configuration', () => {
  let folder: string;

  before(async () => {
    createSecureContext = spy(tls, 'createSecureContext');
    folder = await mkdtemp(join(tmpdir(), 'tls-'));
  });

  after(() => {
    createSecureContext.restore();
    return rm(folder, { recursive: true });
  });

  it('are off by default', async () => {
    expect(await tlsOf({ host: 'a' })).to.equal(null);
    expect(await tlsOf({ host: 'a', tls: false })).to.equal(null);
    expect(await tlsOf({ uri: 'redis://a', tls: 'no' })).to.equal(null);
    for (const tls of ['', ' ', null, undefined]) expect(await tlsOf({ host: 'a', tls })).to.equal(null);
    expect(await tlsOf({ host: 'a', tls: false, 'tls.servername': 'b' })).to.equal(null);
  });

  const enablingSettings: [title: string, connection: Record<string, unknown>][] = [
    ['ssl', { ssl: true }],
    ['ssl as a string', { ssl: 'TRUE' }],
    ['an empty ssl section', { ssl: {} }],
    ['a blank ssl section', { ssl: { ca: '' } }],
    ['secure', { secure: 'yes' }],
    ['use_tls', { use_tls: 1 }],
    ['useSsl', { useSsl: true }],
    ['tls.enabled', { tls: { enabled: true } }],
    ['protocol tls', { protocol: 'tls' }],
    ['protocol SSL', { protocol: 'SSL' }],
    ['several settings that agree', { tls: true, ssl: true, protocol: 'rediss' }],
  ];
  for (const [title, connection] of enablingSettings) {
    it(`are on with ${title}`, async () => {
      expect(await tlsOf({ host: 'a', ...connection })).to.deep.equal(NONE);
      const topLevel = { host: 'a', ...connection };
      expect((await resolveMasters(null, parseConfig(topLevel), null))[0]?.tls).to.deep.include(NONE);
      expect(parseConfig({ connections: [topLevel] }).warnings).to.deep.equal([]);
      expect(parseConfig(topLevel).warnings).to.deep.equal([]);
    });
  }

  it('are off with false and its other forms', async () => {
    const disabled = {
      ssl: false,
      secure: 'no',
      useTls: 0,
      'tls.enabled': 'false',
      encryption: 'none',
      sslmode: 'disable',
    };
    expect(await tlsOf({ host: 'a', ...disabled })).to.equal(null);
  });

  it('can be given in an ssl section', async () => {
    const ssl = { ca: CA, cert: CERT, key: KEY, servername: 'b' };
    expect(await tlsOf({ host: 'a', ssl })).to.deep.include({ ...ssl, ca: [CA] });
  });

  it('are on with true, with rediss and with a section', async () => {
    expect(await tlsOf({ host: 'a', tls: true })).to.deep.equal(NONE);
    expect(await tlsOf({ uri: 'redis://a', tls: 'yes' })).to.deep.equal(NONE);
    expect(await tlsOf({ uri: 'rediss://a' })).to.deep.equal(NONE);
    expect(await tlsOf({ host: 'a', protocol: 'rediss' })).to.deep.equal(NONE);
    expect(await tlsOf({ host: 'a', tls: { servername: 'b' } })).to.deep.equal({ ...NONE, servername: 'b' });
    // A section turns on encryption, even an empty one.
    expect(await tlsOf({ host: 'a', tls: {} })).to.deep.equal(NONE);
    expect(await tlsOf({ uri: 'redis://a', tls: {} })).to.deep.equal(NONE);
    expect(await tlsOf({ host: 'a', tls: { ca: '', cert: null, key: undefined, servername: ' ' } })).to.deep.equal(
      NONE,
    );
  });

  it('accept PEM text', async () => {
    const texts = { ca: TRUSTED_CA, cert: CERT, key: KEY };
    expect(await tlsOf({ host: 'a', tls: texts })).to.deep.include({ ...texts, ca: [TRUSTED_CA] });
  });

  it('accept paths of PEM files', async () => {
    await writeFile(join(folder, 'CA'), TRUSTED_CA);
    await writeFile(join(folder, 'CERT'), CERT);
    await writeFile(join(folder, 'KEY'), KEY);
    const [ca, cert, key] = [` ${join(folder, 'CA')} `, join(folder, 'CERT'), join(folder, 'KEY')];
    const texts = { ca: [TRUSTED_CA], cert: CERT, key: KEY };
    expect(await tlsOf({ host: 'a', tls: { ca, cert, key } })).to.deep.include(texts);
  });

  const lines = (text: string): string => text.replaceAll('\n', '\\n');
  const base64 = (text: string): string => Buffer.from(text).toString('base64');
  const forms: [title: string, form: (text: string) => unknown][] = [
    ['a Buffer', (text) => Buffer.from(text)],
    ['a Uint8Array', (text) => new TextEncoder().encode(text)],
    ['a list with one string', (text) => [text]],
    ['a list with one Buffer', (text) => [Buffer.from(text)]],
    ['a list with one string and a blank entry', (text) => [text, '']],
    ['a string with escaped \\n line breaks', lines],
    ['a string with escaped \\r\\n line breaks', (text) => text.replaceAll('\n', '\\r\\n')],
    ['base64', base64],
    ['line-wrapped base64', (text) => base64(text).replace(/.{76}/g, '$&\n')],
    ['a list of base64', (text) => [base64(text)]],
  ];
  for (const [title, form] of forms) {
    it(`accept ${title}`, async () => {
      const connection = { host: 'a', tls: { ca: form(CA), cert: form(CERT), key: form(KEY) } };
      expect(await tlsOf(connection)).to.deep.include({ ca: [CA], cert: CERT, key: KEY });
      expect(parseConfig({ connection }).warnings).to.deep.equal([]);
    });
  }

  it('accept a list of authorities, in each form', async () => {
    await writeFile(join(folder, 'LISTED'), CA);
    const ca = [CERT, Buffer.from(CA), base64(CERT), join(folder, 'LISTED')];
    expect(await tlsOf({ host: 'a', tls: { ca } })).to.deep.include({ ca: [CERT, CA, CERT, CA] });
  });

  it('accept a key with its passphrase', async () => {
    for (const key of [ENCRYPTED_KEY, ENCRYPTED_SEC1_KEY, lines(ENCRYPTED_SEC1_KEY)]) {
      expect(await tlsOf({ host: 'a', tls: { cert: CERT, key, passphrase: 'hunter2' } })).not.to.equal(null);
    }
  });

  it('accept any certificate with rejectUnauthorized false, with a warning', async () => {
    for (const key of ['reject_unauthorized', 'rejectUnauthorized']) {
      const connection = { host: 'a', tls: { [key]: false } };
      expect(await tlsOf(connection)).to.deep.equal({ ...NONE, rejectUnauthorized: false });
      expectWording(parseConfig({ connection }).warnings).to.include('connection.tls.ca');
      expect(await tlsOf({ host: 'a', tls: { [key]: true } })).to.deep.equal({ ...NONE, rejectUnauthorized: true });
    }
    const { warnings } = parseConfig({ connections: { x: { discovery_key: 'k', ssl: { rejectUnauthorized: 'no' } } } });
    expectWording(warnings, 'the same in an ssl section').to.include('connections.x.ssl.ca');
  });

  it('accept one PEM bundle for ca, cert and key, and never print the key', async () => {
    const bundle = KEY + CERT + CA;
    const connection = { host: 'a', tls: { ca: bundle, cert: bundle, key: bundle } };
    const masters = await resolveMasters(null, parseConfig({ connection }), null);
    expect(inspect(masters, { depth: 20, showHidden: true })).not.to.include('PRIVATE KEY');
  });

  const bad: [title: string, connection: Record<string, unknown>, cause?: string][] = [
    ['false with a rediss URI', { uri: 'rediss://a', tls: false }],
    ['false with protocol rediss', { host: 'a', protocol: 'rediss', tls: false }],
    ['a value other than true and false', { host: 'a', tls: 'maybe' }],
    ['a private key instead of a boolean', { host: 'a', tls: pem('hunter2') }],
    ['two settings that disagree', { host: 'a', tls: false, ssl: true }],
    ['ssl false with a rediss URI', { uri: 'rediss://a', ssl: false }],
    ['two sections', { host: 'a', tls: { ca: CA }, ssl: { ca: CA } }],
    ['several keys', { host: 'a', tls: { cert: CERT, key: [KEY, OTHER_KEY] } }],
    ['a section as ca', { host: 'a', tls: { ca: { pem: 'hunter2' } } }],
    ['a wrong passphrase', { host: 'a', tls: { cert: CERT, key: ENCRYPTED_KEY, passphrase: 'guess' } }, 'bad key'],
    ['a unix socket', { uri: 'unix:///a', tls: true }],
    ['a certificate without key', { host: 'a', tls: { cert: pem('CERTIFICATE') } }, 'half a pair'],
    ['a key without certificate', { host: 'a', tls: { key: '-----BEGIN hunter2-----' } }, 'half a pair'],
    ['a key together with a blank cert', { host: 'a', tls: { cert: '', key: KEY } }, 'half a pair'],
    ['a missing ca file', { host: 'a', tls: { ca: '/nowhere/ca' } }],
    ['a missing cert file', { host: 'a', tls: { cert: '/nowhere', key: KEY } }],
    ['a missing key file', { host: 'a', tls: { cert: pem('CERTIFICATE'), key: 'hunter2' } }],
    ['a folder', { host: 'a', tls: { ca: tmpdir() } }],
    ['a key as ca', { host: 'a', tls: { ca: pem('PRIVATE KEY') } }, 'bad ca'],
    ['a certificate as key', { host: 'a', tls: { cert: CERT, key: CERT } }, 'bad key'],
    ['a ca with invalid content between its PEM markers', { host: 'a', tls: { ca: pem('CERTIFICATE') } }, 'bad ca'],
    [
      'a cert with invalid content between its PEM markers',
      { host: 'a', tls: { cert: pem('CERTIFICATE', 'hunter2 in no base64!'), key: KEY } },
    ],
    [
      'a key with invalid content between its PEM markers',
      { host: 'a', tls: { cert: CERT, key: pem('PRIVATE KEY', 'hunter2A') } },
    ],
    ['an encrypted key without a passphrase', { host: 'a', tls: { cert: CERT, key: ENCRYPTED_KEY } }, 'bad key'],
    ['an encrypted SEC1 key without a passphrase', { host: 'a', tls: { cert: CERT, key: ENCRYPTED_SEC1_KEY } }],
    ['the key of another certificate', { host: 'a', tls: { cert: CERT, key: OTHER_KEY } }, 'mismatch'],
    // OpenSSL would ignore a key of another type until a master requires a certificate.
    ["a key whose type differs from the certificate's", { host: 'a', tls: { cert: CERT, key: RSA_KEY } }],
    ['a certificate that is too weak for OpenSSL', { host: 'a', tls: { cert: WEAK_CERT, key: WEAK_KEY } }],
    ['a file without PEM', { host: 'a', tls: { ca: __filename.replace('tls.spec', 'configErrorOf') } }, 'bad ca'],
  ];
  for (const [title, connection, cause] of bad) {
    it(`are rejected with ${title}`, async () => {
      const error = await configErrorOf(() => tlsOf(connection));
      expect(error.code).to.equal('BAD_CONNECTION');
      expect(error.message).to.include(error.details.getAsString('key')).and.not.include('hunter2');
      // OpenSSL's reasons differ between versions of Node.
      expectWording(error.message.replace(/\([a-z][^),]*\)/, '(REASON)'), cause);
      for (const key of [KEY, OTHER_KEY, ENCRYPTED_KEY, RSA_KEY]) {
        for (const line of key.split('\n').filter((text) => text !== '')) {
          expect(inspect(error, { depth: 20, showHidden: true })).not.to.include(line);
        }
      }
    });
  }

  for (const [settings, key] of [
    [{ tls_enabled: true }, 'tls_enabled'],
    [{ ssl_ca_certs: '/ca' }, 'ssl_ca_certs'],
    [{ sslmode: 'require' }, 'sslmode'],
    [{ encryption: 'on' }, 'encryption'],
    [{ startTLS: true }, 'startTLS'],
    [{ rejectUnauthorized: true }, 'rejectUnauthorized'],
    [{ socket: { tls: true } }, 'socket.tls'],
    [{ tls: false, enableTLSForSentinelMode: true }, 'enableTLSForSentinelMode'],
  ] as const) {
    it(`are rejected with ${key}, which is not a setting`, async () => {
      const message = await configMessageOf(() => tlsOf({ host: 'a', ...settings }));
      expectWording(message.replace(key, 'KEY'), 'not a setting').to.match(/KEY.*connection\.tls: true/);
    });
  }

  const misplaced: [source: Record<string, unknown>, key: string, instead: string][] = [
    [{ tls: true, connections: [{ host: 'a' }] }, 'tls', 'connections.0.tls: true'],
    [{ tls: { ca: CA }, connections: 'redis://a' }, 'tls.ca', 'connections.0.tls.ca'],
    [{ ssl: true, connection: { host: 'a' } }, 'ssl', 'connection.tls: true'],
    [{ protocol: 'rediss', connection: { host: 'a' } }, 'protocol', 'connection.tls: true'],
    [{ options: { tls: true }, host: 'a' }, 'options.tls', 'tls: true'],
    [{ credential: { password: 'p', use_ssl: true }, host: 'a' }, 'credential.use_ssl', 'tls: true'],
    [
      { connection: { host: 'a', tls: true }, connections: [{ host: 'b' }] },
      'connection.tls',
      'connections.0.tls: true',
    ],
  ];
  for (const [source, key, replacement] of misplaced) {
    it(`are rejected as ${key}, which no connection reads`, async () => {
      const message = await configMessageOf(() => parseConfig(source));
      expectWording(message.replace(replacement, 'NEW').replace(key, 'OLD'), 'misplaced').to.match(/OLD.*NEW/);
    });
  }

  it('are not confused with similar names', () => {
    const settings = { access_log: true, processLabel: 'a', cross_slot: 'yes', insecure: true, security_group: 'b' };
    const { connections, warnings } = parseConfig({ connections: [{ host: 'a', ...settings }], ...settings });
    expect(connections[0]).to.have.property('tls', null);
    expect(warnings).to.have.length(10);
  });

  it('are not confused with names of connections and credentials', async () => {
    const source = {
      connections: { 'tls-a': { host: 'a' }, ssl: 'redis://b' },
      credentials: { 'tls-a': { password: 'p' }, ssl: { password: 'p' } },
      options: { key_prefix: 'tls:' },
    };
    const masters = await resolveMasters(null, parseConfig(source), null);
    expect(masters.map(({ tls }) => tls)).to.deep.equal([null, null]);
  });

  it('can come from discovery, which cannot turn off certificate verification', async () => {
    const resolve = (found: object, connection: object): ReturnType<typeof resolveMasters> =>
      resolveMasters(
        null,
        parseConfig({ connection: { discovery_key: 'k', ...connection } }),
        References.fromTuples(new Descriptor('app', 'discovery', 'memory', 'd', '1.0'), {
          resolveAll: async () => [ConfigParams.fromValue(found)],
        }),
      );
    expect((await resolve({ host: 'a', ssl: true }, {}))[0]?.tls).to.deep.include(NONE);
    expectWording(await configMessageOf(() => resolve({ host: 'a', sslmode: 'require' }, {})), 'from discovery');
    const unverified = { host: 'a', tls: { rejectUnauthorized: false } };
    expectWording(await configMessageOf(() => resolve(unverified, {}))).to.include('reject_unauthorized');
    const own = { tls: { reject_unauthorized: false } };
    expect((await resolve(unverified, own))[0]?.tls?.rejectUnauthorized).to.equal(false);
  });
});
