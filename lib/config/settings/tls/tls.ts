/**
 * Reads and validates TLS settings, and loads their certificates. A setting that seems to ask for TLS is never ignored,
 * because the connection would then send its password unencrypted.
 */
import { createPrivateKey, X509Certificate } from 'node:crypto';
import { promises as files } from 'node:fs';
import { createSecureContext, type SecureContext, type SecureContextOptions } from 'node:tls';
import { isDeepStrictEqual } from 'node:util';
import { configError, PASS_THE_CLIENT } from '../../../contract/configErrors';
import { ErrorCode } from '../../../contract/ErrorCode';
import { clientOnlyNameOf } from '../clients/clientOnlySettings';
import type { TlsSettings } from '../../MasterEndpoint';
import { type Warn, warnIfReloadFails } from '../reloadWarnings';
import { parseHost, type RedisUri } from '../uri/redisUri';
import { Section, normalizeKey, wordsOf } from '../../Section';

export const CHECK_PEM = 'Check that the certificates and keys are complete and in PEM format';

/** The two spellings of the setting that turns certificate verification on or off. */
export const VERIFICATION_KEYS: readonly string[] = ['reject_unauthorized', 'rejectUnauthorized'];
const VERSION_KEYS: readonly string[] = ['minVersion', 'maxVersion'];
const VERSIONS: readonly string[] = ['TLSv1', 'TLSv1.1', 'TLSv1.2', 'TLSv1.3'];
/** The settings that limit what the handshake may agree on. */
export const POLICY_KEYS: readonly string[] = [...VERSION_KEYS, 'ciphers'];
/** Such a setting says nothing about whom to trust, so it never replaces the certificates of another section. */
export const isPolicyKey = (key: string): boolean => POLICY_KEYS.includes(key.replace(/^(?:tls|ssl)\./, ''));
const SECTION_KEYS: readonly string[] = [
  'ca',
  'crl',
  'cert',
  'key',
  'passphrase',
  'servername',
  ...VERIFICATION_KEYS,
  ...POLICY_KEYS,
];

/** Keys that turn TLS on or off. */
const FLAGS: readonly string[] = ['tls', 'ssl', 'secure', 'use_tls', 'use_ssl', 'tls.enabled', 'ssl.enabled'];
const FLAG_SPELLINGS: readonly string[] = FLAGS.map(normalizeKey);

/** What Pip.Services calls the files of a TLS section. */
export const FILE_NAMES: ReadonlyMap<string, string> = new Map([
  ['ssl_ca_file', 'ca'],
  ['ssl_crt_file', 'cert'],
  ['ssl_key_file', 'key'],
]);
export const TLS_FILE_KEYS: readonly string[] = [...FILE_NAMES.keys()];

export const TLS_KEYS: readonly string[] = [
  ...FLAGS,
  ...TLS_FILE_KEYS,
  ...['tls', 'ssl'].flatMap((section) => SECTION_KEYS.map((key) => `${section}.${key}`)),
];

/** The values of `protocol` that turn TLS on. */
const TLS_PROTOCOLS: readonly string[] = ['rediss', 'valkeys', 'tls', 'ssl', 'redis+tls', 'redis+ssl'];

/**
 * Matches a word that marks a key as a TLS setting, including other libraries' keys. It must not match `access_log`.
 */
const TLS_WORD = /^(?:use|enable)?(?:tls|ssl)|(?:tls|ssl)$|^secure|^encrypt|^unauthorized$/;
const DISABLED_VALUES: readonly string[] = ['', 'false', 'no', '0', 'off', 'none', 'disable', 'disabled', 'never'];

/** Whether a value turns its setting off, in any library's spelling. */
export const isDisabled = (value: string): boolean => DISABLED_VALUES.includes(value.toLowerCase());

/** Whether a key turns TLS on or off, in any spelling: `useTls` is `use_tls`. */
export function isTlsFlag(key: string): boolean {
  return FLAG_SPELLINGS.includes(normalizeKey(key));
}

/** Whether a key is in a TLS section, or names one of its files. */
export const isTlsMaterial = (key: string): boolean => /^(?:tls|ssl)\./.test(key) || FILE_NAMES.has(key);

/** Matches the sections at the start of a key in which Redis clients and applications nest a connection's settings. */
export const CLIENT_SECTIONS = /^(?:(?:redis|socket|defaults|\w*options?)\.)*/i;

/** Whether a setting, known or not, appears to request TLS. */
export function requestsTls(section: Section, key: string): boolean {
  // Skip the name of a credential, which the user chooses and which may be `tls`.
  const path = key.replace(/^credential(?:s\.[^.]*)?\./, '').replace(CLIENT_SECTIONS, '');
  // In a YAML line such as `{ tls:true }`, the value is part of the key.
  const [, setting = path, joinedValue] = /^(?:options\.)?(tls|ssl)\s*[:=](\w+)$/i.exec(key) ?? [];
  const value = (joinedValue ?? section.text(key))?.toLowerCase() ?? '';
  if (/(?:^|\.)(?:protocol|scheme)$/i.test(setting)) return TLS_PROTOCOLS.includes(value);
  const [, outer = '', inner] = /^(.*?)(?:^|\.|sentinel_?)(?:tls|ssl)\.(.*)$/is.exec(setting) ?? [];
  if (inner === undefined)
    return (setting === 'tsl' || wordsOf(setting).some((word) => TLS_WORD.test(word))) && !isDisabled(value);
  if (isDisabled(section.text(`${key.slice(0, key.length - inner.length)}enabled`) ?? 'true')) return false;
  // A TLS section asks for TLS whatever it contains. In `tls: { rejectUnauthorized: false }`, only verification is off.
  // But the same in `postgres: { ssl }` belongs to another part of the application.
  return outer === '' || !isDisabled(value);
}

/**
 * Reads the TLS settings of a connection.
 *
 * @param uri the connection's URI, whose scheme may turn TLS on and whose parameters may add settings
 * @returns the section with the certificates and the key, or null if the connection does not use TLS
 * @throws ConfigException BAD_CONNECTION if settings contradict each other, or an unknown one requests TLS
 */
export function readTlsSection(section: Section, uri: RedisUri | null): Section | null {
  const [flag, ...otherFlags] = section.keys().filter((key) => isTlsFlag(key) && section.has(key));
  const isEnabled = flag === undefined ? null : section.boolean(flag);
  const conflictingFlag = otherFlags.find((key) => section.boolean(key) !== isEnabled);
  if (flag !== undefined && conflictingFlag !== undefined) {
    throw configError(section.fullKey(conflictingFlag), `contradicts ${section.fullKey(flag)}. Remove one of them`);
  }
  const isImplied = uri?.tls === true || hasTlsProtocol(section);
  // Either the flag or the scheme is a mistake, and a wrong guess would send the password unencrypted.
  if (flag !== undefined && isEnabled === false && isImplied)
    throw section.invalidValueError(flag, 'false', 'true', 'The URI or the protocol of this connection requires TLS');
  const material = withUriParameters(withFiles(selectTlsMaterial(section), section), uri);
  if (isEnabled ?? (isImplied || material.keys().length > 0)) return checkMaterial(material);
  // TLS is off according to the known settings. Check that no unknown setting was meant to turn it on.
  const unknown = section.filter((key) => !isTlsFlag(key) && !isTlsMaterial(key));
  rejectUnusedTlsSettings(unknown, section);
  return null;
}

function hasTlsProtocol(section: Section): boolean {
  const protocol = section.text('protocol')?.toLowerCase() ?? 'redis';
  if (TLS_PROTOCOLS.includes(protocol)) return true;
  // To `ioredis`, the protocol is the version of RESP, which the lock chooses itself.
  if (['redis', 'valkey', 'tcp', '2', '3'].includes(protocol)) return false;
  throw section.invalidValueError('protocol', protocol, 'redis or rediss');
}

/** Returns the `tls` or `ssl` subsection, which holds the certificates and the key. */
function selectTlsMaterial(section: Section): Section {
  const tls = section.subsection('tls');
  const ssl = section.subsection('ssl');
  if (tls.isBlank) return ssl.keys().length > 0 ? ssl : tls;
  if (ssl.isBlank) return tls;
  throw configError(ssl.path, `is another name for ${tls.path}. Move its settings there`);
}

/** Adds the files that the section around `material` names as Pip.Services does. */
function withFiles(material: Section, section: Section): Section {
  const files = new Map<string, string>();
  for (const [alias, name] of FILE_NAMES) {
    if (!section.has(alias)) continue;
    if (material.hasValueAtOrBelow(name))
      throw configError(section.fullKey(alias), `is another name for ${material.fullKey(name)}. Remove one of them`);
    files.set(name, section.raw(alias) ?? '');
  }
  return material.overlaidWith(new Section(material.path, files));
}

/**
 * Adds the TLS parameters of a URI. The section takes precedence, so that a URI from the environment cannot turn off
 * verification that the configuration asks for.
 */
function withUriParameters(material: Section, uri: RedisUri | null): Section {
  const added = [...(uri?.parameters.tls ?? [])].filter(([key]) => !material.hasValueAtOrBelow(key));
  return material.overlaidWith(new Section(material.path, new Map(added)));
}

/** Whether the connection verifies the server's certificate. If the two spellings disagree, verification wins. */
export function verifiesCertificates(material: Section | null): boolean {
  const flags = VERIFICATION_KEYS.map((name) => material?.boolean(name));
  return flags.includes(true) || !flags.includes(false);
}

function checkMaterial(section: Section): Section {
  const servername = section.text('servername');
  // The name appears in messages and is sent unencrypted in the handshake, so it must not be a misplaced secret.
  if (servername !== null && parseHost(servername) === null)
    throw section.invalidValueError('servername', servername, 'one host name or address');
  const [certs, keys] = [readPemSources(section, 'cert'), readPemSources(section, 'key')];
  if ((certs.length === 0) !== (keys.length === 0))
    throw configError(section.path, 'has only one of cert and key. Set both to use a client certificate, or remove it');
  if (keys.length > 1)
    throw configError(section.fullKey('key'), 'lists several keys. Set only the key of the client certificate');
  return section;
}

/** Returns the values of a setting that may be a list. Each is PEM text, base64-encoded PEM or a file path. */
function readPemSources(section: Section, key: string): readonly string[] {
  const values = section.has(key) ? section.filter((name) => name === key) : section.subsection(key);
  return values.keys().flatMap((name) => values.secret(name)?.reveal() ?? []);
}

/**
 * Rejects a setting that requests TLS but that no connection uses.
 *
 * @param unused the settings that would otherwise be ignored
 * @param connection the connection in which the message tells the user to put the setting, or null for a client
 * @param suffix text to append to the message
 */
export function rejectUnusedTlsSettings(unused: Section, connection: Section | null, suffix = ''): void {
  const key = unused.keys().find((candidate) => requestsTls(unused, candidate));
  if (key === undefined) return;
  const setting = key.replace(/^credential(?:s\.[^.]*)?\./, '');
  const replacement = isTlsMaterial(setting) ? setting : 'tls: true';
  // In the options of `ioredis`, the Sentinels may use TLS while the master does not, so `tls: true` would be wrong.
  const hasSentinelTls = connection?.hasValueAtOrBelow('sentinels') === true && clientOnlyNameOf(key) !== null;
  const advice = (own: Section): string =>
    hasSentinelTls ? PASS_THE_CLIENT : `Replace it with ${own.fullKey(replacement)}${suffix}`;
  const problem =
    connection === null
      ? 'is a TLS setting that has no effect here. ' +
        "The lock copies your client's settings, so set it on the client and remove it here"
      : `is a TLS setting that no connection uses. ${advice(connection)}`;
  throw configError(unused.fullKey(key), problem).withCode(ErrorCode.BAD_CONNECTION);
}

export type IdentityCheck = NonNullable<TlsSettings['checkServerIdentity']>;
type PemTexts = readonly [ca: string[], crl: string[], certs: string[], keys: string[]];

/**
 * Loads and validates the certificates and the key. Doing so up front gives one clear error from `open`. A socket would
 * only detect the problem after connecting, and again on every reconnect.
 *
 * @throws ConfigException BAD_CONNECTION if a file is unreadable or its content is invalid
 */
export async function loadTls(material: Section, check: IdentityCheck | undefined, warn: Warn): Promise<TlsSettings> {
  const read = (name: string): Promise<string[]> =>
    Promise.all(readPemSources(material, name).map((source) => readPem(`${material.path}.${name}`, source)));
  const readAll = (): Promise<PemTexts> => Promise.all([read('ca'), read('crl'), read('cert'), read('key')]);
  let texts = await readAll();
  let secureContext = secureContextOf(material, texts);
  const reload = async (): Promise<SecureContext> => {
    const current = await readAll();
    if (!isDeepStrictEqual(current, texts)) secureContext = secureContextOf(material, current);
    texts = current;
    return secureContext;
  };
  return Object.freeze({
    secureContext,
    servername: material.text('servername'),
    rejectUnauthorized: VERIFICATION_KEYS.some((key) => material.has(key)) ? verifiesCertificates(material) : null,
    ...(check && { checkServerIdentity: check }),
    ...(texts.flat().length > 0 && { reload: warnIfReloadFails(reload, 'TLS certificates', warn) }),
  });
}

function secureContextOf(material: Section, [ca, crl, certs, [key]]: PemTexts): SecureContext {
  const { path } = material;
  const passphrase = material.secret('passphrase')?.reveal() ?? '';
  // createSecureContext silently skips an invalid `ca`, and a key whose type differs from the certificate's.
  for (const text of ca)
    withTlsError(`${path}.ca`, 'contains no valid certificate', CHECK_PEM, () => new X509Certificate(text));
  const cert = certs.join('\n');
  if (key !== undefined) {
    const certificate = withTlsError(
      `${path}.cert`,
      'contains no valid certificate',
      CHECK_PEM,
      () => new X509Certificate(cert),
    );
    const problem = 'contains no usable private key';
    const advice = 'Check that it is in PEM format, and that tls.passphrase is correct';
    const privateKey = withTlsError(`${path}.key`, problem, advice, () => createPrivateKey({ key, passphrase }));
    if (!certificate.checkPrivateKey(privateKey)) {
      throw configError(
        path,
        'has a cert and a key that do not match. Set the private key that belongs to the certificate',
      );
    }
  }
  const policy = readPolicy(material);
  return withTlsError(path, 'was rejected by OpenSSL', CHECK_PEM, () =>
    createSecureContext({
      ...policy,
      ...(crl.length > 0 && { crl }),
      ...(ca.length > 0 && { ca }),
      ...(key !== undefined && { cert, key, passphrase }),
    }),
  );
}

/** Checks the versions and the ciphers on their own, so that the error for one does not blame the certificates. */
function readPolicy(material: Section): SecureContextOptions {
  for (const key of VERSION_KEYS) {
    const version = material.text(key);
    if (version !== null && !VERSIONS.includes(version))
      throw material.invalidValueError(key, version, `one of ${VERSIONS.join(', ')}`);
  }
  const keys = POLICY_KEYS.filter((key) => material.has(key));
  const policy: SecureContextOptions = Object.fromEntries(keys.map((key) => [key, material.text(key)]));
  if (material.has('ciphers')) {
    const advice = 'List names that `openssl ciphers` prints, separated by colons';
    withTlsError(material.fullKey('ciphers'), 'was rejected by OpenSSL', advice, () => createSecureContext(policy));
  }
  return policy;
}

/**
 * Returns the PEM text for a source: PEM (perhaps with `\n` escapes, as in an env file), base64-encoded PEM or a path.
 */
async function readPem(path: string, source: string): Promise<string> {
  for (const text of [source.replace(/(?:\\r)?\\n/g, '\n'), Buffer.from(source, 'base64').toString()]) {
    if (text.includes('-----BEGIN ')) return text;
  }
  try {
    // Node.js loads `fs.promises` on first use, which spares a process without certificate files about 1 ms.
    return await files.readFile(source.trim(), 'utf8');
  } catch (error) {
    // Omit the path from the message. A private key pasted without its BEGIN line ends up here too.
    const { code = 'unknown' } = error as NodeJS.ErrnoException;
    throw configError(
      path,
      `is not PEM text, base64-encoded PEM or a readable file (${code}). Check the path and the file's permissions`,
    );
  }
}

/**
 * Converts a failure of `action` to a configuration error. Only OpenSSL's short reason is kept, because the full
 * message could quote part of a key.
 */
export function withTlsError<T>(path: string, problem: string, advice: string, action: () => T): T {
  try {
    return action();
  } catch (error) {
    const { reason, code } = error as { readonly reason?: string; readonly code?: string };
    throw configError(path, `${problem} (${reason ?? code ?? 'unknown'}). ${advice}`);
  }
}
