/**
 * The rule for settings that nothing reads, in a configuration and in a result of discovery. Applications pass one
 * object to their Redis client, their queue and the lock, so most of them cause only a warning. One is refused if it
 * asks for TLS on a connection without it, is a certificate, names another database or port, or misspells a setting
 * that affects mutual exclusion.
 */
import { StringConverter } from 'pip-services4-commons-node';
import { configError, PASS_THE_CLIENT } from '../../contract/configErrors';
import { ErrorCode } from '../../contract/ErrorCode';
import { clientOnlyNameOf } from '../settings/clients/clientOnlySettings';
import { readClientSettings } from '../settings/clients/clientSettings';
import { CONNECTION_KEYS, type ConnectionConfig } from '../settings/ConnectionConfig';
import { authKeyOf, CREDENTIAL_KEYS, credentialSections } from '../settings/credentials';
import { KNOWN_OPTIONS, SAFETY_DEFAULTS } from '../LockOptions';
import { DEFAULT_PORT, parseHost } from '../settings/uri/redisUri';
import { normalizeKey, type Section, wordsOf } from '../Section';
import {
  closestKey,
  describeUnknownKey,
  type IgnoredSetting,
  ignoredSetting,
  isKnown,
  nearMiss,
  ownNameOf,
} from './spelling';
import { missingSpaceRemedy, rejectMalformedSettings, safeAdvice } from './malformedSettings';
import { rejectMisplacedTls } from './misplacedTls';
import { CLIENT_SECTIONS, rejectUnusedTlsSettings, requestsTls, TLS_FILE_KEYS } from '../settings/tls/tls';

/** The top-level keys that are not settings of a top-level connection. A container adds `descriptor` and `type`. */
const ROOT_KEYS = ['connections', 'connection', 'credentials', 'credential', 'options', 'descriptor', 'type'];

/** Matches a word that makes a key resemble an address or a database. */
const PLACE_WORD = new RegExp(
  '^(?:host(?:name)?s?|ip|port|ur[il]s?|path|addr(?:ess)?|endpoints?|' +
    'servers|nodes|clusters?|sentinels|discovery|db\\w*|database)$',
);

/**
 * The option from which the Go lock of Pip.Services takes its database. A configuration that is shared with that lock
 * must keep it, so it is compared with the results of discovery too, and causes no warning if they agree.
 */
const GO_DATABASE = 'db_num';
const isGoDatabase = (section: Section, key: string): boolean => section.fullKey(key) === `options.${GO_DATABASE}`;

const SAFETY_OPTIONS = new Map<string, string | number>(Object.entries(SAFETY_DEFAULTS));

/** Matches the sections at the start of a key that may be meant for the lock, unlike `redis` for a cache. */
const OWN_SECTIONS = /^(?:(?:redis_?)?(?:config|options|settings)\.)*/i;

export const topLevelOf = (root: Section): Section =>
  root.filter((key) => !ROOT_KEYS.includes(key.split('.')[0] ?? key));

/** A section of the configuration, and the connections that its settings may be meant for. */
interface Part {
  readonly section: Section;
  readonly known: readonly string[];
  readonly connections: readonly ConnectionConfig[];
  /** Whether even the known keys are unread, as at the top level if the connections have their own sections. */
  readonly isOverridden?: boolean;
}

/**
 * Applies the rule to a whole configuration.
 *
 * @returns the warnings
 * @throws ConfigException BAD_CONNECTION or BAD_OPTION
 */
export function checkUnreadSettings(
  given: Section,
  connections: readonly ConnectionConfig[],
): readonly IgnoredSetting[] {
  const root = given.filter((key) => !given.has(key) || !repeatsClients(given, key, connections));
  const nested = connections.filter(({ section }) => section.path !== '');
  const topLevel = connections.find(({ section }) => section.path === '')?.section ?? topLevelOf(root);
  const keysOf = ({ client }: ConnectionConfig): readonly string[] => (client ? ['client'] : CONNECTION_KEYS);
  rejectTlsOutsideConnections(root, connections);
  const parts: readonly Part[] = [
    { section: topLevel, known: [...ROOT_KEYS, ...CONNECTION_KEYS], connections, isOverridden: nested.length > 0 },
    { section: root.subsection('options'), known: KNOWN_OPTIONS, connections },
    ...nested.map((own) => ({ section: own.section, known: keysOf(own), connections: [own] })),
    ...credentialSections(given).map((section) => ({ section, known: CREDENTIAL_KEYS, connections })),
  ];
  for (const part of parts) rejectUnsafeSettings(part, root.subsection('options'));
  for (const part of parts) rejectMisplacedTls(part.section, part.connections);
  return [...parts.flatMap(unreadKeyWarnings), ...connections.flatMap(overriddenByUriWarnings)];
}

/**
 * A registry has metadata that the user cannot remove, such as a `prefix` or a `namespace`. So only a database, a
 * port, a `key_prefix` and a TLS setting can be refused.
 *
 * @returns warnings about keys that a URI overrides, or that may be meant as the missing port, a credential or a TLS
 *   setting
 */
export function checkDiscoveredSettings(
  connection: ConnectionConfig,
  result: Section,
  options: Section,
): readonly IgnoredSetting[] {
  const partOf = (isIncluded: (key: string) => boolean): Part => ({
    section: result.filter(isIncluded),
    known: CONNECTION_KEYS,
    connections: [connection],
  });
  const isDecisive = (key: string): boolean =>
    normalizeKey(key) === 'keyprefix' || ['db', 'port'].includes(meaningOf(key));
  rejectUnsafeSettings(partOf(isDecisive), options);
  rejectOtherPlace({ section: options, known: KNOWN_OPTIONS, connections: [connection] }, GO_DATABASE, 'db');
  rejectMisplacedTls(result, [connection]);
  const isSuspicious = (key: string): boolean =>
    (!result.has('port') && !result.has('uri') && resemblesPlace(key)) ||
    closestKey(key.replace(/^credential\./, ''), CREDENTIAL_KEYS) !== null ||
    requestsTls(result, key) ||
    clientOnlyNameOf(key) !== null;
  return [...unreadKeyWarnings(partOf(isSuspicious)), ...overriddenByUriWarnings({ ...connection, section: result })];
}

/** Our name for what a key sets. A nested `port` is not ours, because it may be that of the application's server. */
function meaningOf(key: string): string {
  const name = ownNameOf(key.replace(OWN_SECTIONS, ''));
  if (name === 'namespace') return 'key_prefix';
  return name === 'db' ? name : ownNameOf(key);
}

const resemblesPlace = (key: string): boolean => wordsOf(key).some((word) => PLACE_WORD.test(word));

/** What a connection really uses. `db` is null if discovery will decide it. */
interface InUse {
  readonly host: string | null;
  readonly port: number | null;
  readonly db: number | null;
  readonly tls: boolean;
}

function inUse({ endpoint, client, tls }: ConnectionConfig): InUse {
  if (client === undefined) {
    const { host, port } = endpoint?.target.kind === 'tcp' ? endpoint.target : { host: null, port: null };
    return { host, port, db: endpoint?.db ?? null, tls: tls !== null };
  }
  const own = readClientSettings(client.unwrap(), '');
  const hasTls = Boolean(own.tls && (!own.sentinels || own.enableTLSForSentinelMode));
  // `repeatsClients` compares the host of a client.
  return { host: null, port: Number(own.port), db: Number(own.db) || 0, tls: hasTls };
}

/** Whether a setting is in effect after all, because it names the address or the database of every connection. */
function repeatsPlace(section: Section, key: string, connections: readonly ConnectionConfig[]): boolean {
  const name = meaningOf(key.replace(/^socket\./, ''));
  const value = section.text(key);
  if (value === null || connections.length === 0) return false;
  if (isGoDatabase(section, key) && /^[1-9]\d*$/.test(value)) return true;
  return connections.every((connection) => {
    if (name === 'uri' || name === 'url') return ['uri', 'url'].some((own) => connection.section.text(own) === value);
    if (name === 'db' || name === 'port') return String(inUse(connection)[name]) === value;
    return ['host', 'hostname', 'ip'].includes(name) && inUse(connection).host === (parseHost(value) ?? value);
  });
}

/** Whether a connection setting is in effect after all, because every connection is a client that has the same one. */
function repeatsClients(root: Section, key: string, connections: readonly ConnectionConfig[]): boolean {
  if (connections.length === 0 || connections.some(({ client }) => client === undefined)) return false;
  if (KNOWN_OPTIONS.includes(key.replace(/^options\./, ''))) return false;
  const path = key.replace(CLIENT_SECTIONS, '').split('.');
  const name = path.at(-1) ?? '';
  const isPrefix = closestKey(name, ['key_prefix', 'prefix']) !== null;
  if (!isPrefix && !resemblesPlace(key) && authKeyOf(name) === null && !requestsTls(root, key)) return false;
  const valueAt = (parent: unknown, child: string): unknown => Reflect.get(Object(parent) as object, child);
  return connections.every(({ client }) => {
    const settings = client && readClientSettings(client.unwrap(), '');
    const values = [path.reduce(valueAt, settings), valueAt(settings, name), isPrefix ? settings?.keyPrefix : null];
    return values.some((value) => StringConverter.toNullableString(value)?.trim() === root.text(key));
  });
}

/** The settings inside a connection are checked as it is read, because discovery may add to them. */
function rejectTlsOutsideConnections(root: Section, connections: readonly ConnectionConfig[]): void {
  const plain = connections.find((connection) => !inUse(connection).tls);
  if (plain === undefined) return;
  const paths = new Set(connections.flatMap(({ section, client }) => (client ? [] : [section.path])));
  const isInside = (key: string): boolean => {
    const [first = '', second] = key.split('.');
    return paths.has(ROOT_KEYS.includes(first) ? first : '') || paths.has(`${first}.${second}`);
  };
  const outside = root.filter((key) => !isInside(key));
  rejectUnusedTlsSettings(outside, plain.client ? null : plain.section, ' (repeat it in every connection)');
}

function rejectUnsafeSettings(part: Part, options: Section): void {
  const { section, known, isOverridden } = part;
  // A misspelling in a credential, or in the section that stands for a client, is not an error, because rejecting it
  // would stop a program that works.
  const checksSpelling = known.includes('db') || known === KNOWN_OPTIONS;
  if (checksSpelling) rejectMalformedSettings(section);
  for (const key of section.keys().filter((candidate) => section.has(candidate))) {
    const isUnknown = !isKnown(reportedName(section, key), known);
    const name = meaningOf(key);
    const isMisspelt = isUnknown && checksSpelling;
    if (name === 'db' ? isUnknown || isOverridden : name === 'port' && isMisspelt) rejectOtherPlace(part, key, name);
    if (isUnknown || isOverridden) rejectUnusedCertificate(part, key);
    if (!isMisspelt) continue;
    rejectMisspeltOption(part, key, options);
    rejectMisspeltConnections(part, key);
  }
}

/** Matches the other settings whose names are close to `connections`, such as `connectionId`. */
const SIMILAR_SETTING = /^(?:connection.{2}|connector|collection)/;

/** Without another connection, `open` fails anyway. */
function rejectMisspeltConnections({ section, connections }: Part, key: string): void {
  const [name = ''] = key.split('.');
  if (section.path !== '' || connections.length === 0) return;
  if (nearMiss(name, ['connections']) === null || SIMILAR_SETTING.test(normalizeKey(name))) return;
  throw configError(name, `is not a known setting. ${safeAdvice('connections', 'use connections')}`);
}

/** Matches the settings of a TLS section without which a connection would accept other servers, or be refused. */
const CERTIFICATE_OR_POLICY = /^(?:tls|ssl)\.(?:ca|crl|cert|key|m(?:in|ax)Version|ciphers)(?:\.|$)/;

/** A client has its own copy of these settings. */
function rejectUnusedCertificate({ section, connections }: Part, key: string): void {
  const isCertificate = TLS_FILE_KEYS.includes(key) || CERTIFICATE_OR_POLICY.test(key);
  if (!isCertificate || connections.length === 0 || connections.some(({ tls }) => tls === null)) return;
  const problem = 'is a TLS setting that no connection uses. Move it into each connection that needs it';
  throw configError(section.fullKey(key), problem).withCode(ErrorCode.BAD_CONNECTION);
}

/** Rejects a key that names another database or port than a connection uses. */
function rejectOtherPlace({ section, connections }: Part, key: string, name: string): void {
  const number = /^\d+$/.test(section.text(key) ?? '') ? Number(section.text(key)) : 0;
  // Shared objects often spell out the defaults, so these ask for nothing.
  if (number === 0 || (name === 'port' && number === DEFAULT_PORT)) return;
  const differs = ({ db, port }: InUse): boolean => (name === 'port' ? port : (db ?? number)) !== number;
  const connection = connections.find((own) => differs(inUse(own)));
  if (connection === undefined) return;
  const own = connection.section;
  const hasUri = own.has('uri') || own.has('url');
  const place = hasUri ? `put it in the URI of ${own.displayName}` : `use ${own.fullKey(name)}`;
  const remedy = connection.client ? 'set it on the client' : place;
  // The Go lock ignores a number above 15, and prefers a URI's database. It never reads `db`, so it needs `db_num`.
  const isAppliedByGo = isGoDatabase(section, key) && number < 16 && !(hasUri && inUse(connection).db);
  const byDiscovery = `let discovery return that database, or use ${own.fullKey(name)} if it returns none`;
  const sharing = own.has('discovery_key') ? byDiscovery : remedy;
  const advice = isAppliedByGo
    ? `The Go lock of Pip.Services applies it, so to share its locks, keep it, and also ${sharing}. ` +
      'Other locks ignore it, so if running processes use one of those, remove it, or stop them all first'
    : safeAdvice(name, remedy);
  throw configError(section.fullKey(key), `has no effect here. ${advice}`).withCode(ErrorCode.BAD_CONNECTION);
}

/** Rejects a key that misspells an option that affects mutual exclusion, unless it asks for nothing new. */
function rejectMisspeltOption({ section, known }: Part, key: string, options: Section): void {
  const candidates = [...known, ...(section.path === '' ? KNOWN_OPTIONS : SAFETY_OPTIONS.keys())];
  const intended = closestKey(ownNameOf(meaningOf(key).replace(/^.*\./s, '')), candidates) ?? '';
  const defaultValue = SAFETY_OPTIONS.get(intended);
  if (defaultValue === undefined || section.text(key)?.toLowerCase() === String(defaultValue)) return;
  // A program may have built its `key_prefix` from the `keyPrefix` of the settings that it also gives its client.
  if (intended === 'key_prefix' && options.raw(intended)?.includes(section.raw(key) ?? '')) return;
  const advice = safeAdvice(intended, `use options.${intended}`);
  throw configError(
    section.fullKey(key),
    `is not a known setting, and ignoring it could let two processes hold the same lock. ${advice}`,
  ).withCode(ErrorCode.BAD_OPTION);
}

/**
 * An unknown top-level section or a `natMap` is reported once, rather than for each key in it. Other keys of `tls` or
 * `socket` may be in use, so a warning must not advise removing that whole section.
 */
const reportedName = (section: Section, key: string): string =>
  clientOnlyNameOf(key) ??
  (section.path !== '' || /^(?:tls|ssl)\./.test(key) ? key : key.replace(/^((?:socket\.)?[^.]*).*/s, '$1'));

function unreadKeyWarnings(part: Part): readonly IgnoredSetting[] {
  const { section, known, connections, isOverridden } = part;
  const warnings = new Map<string, IgnoredSetting>();
  for (const key of section.keys().filter((candidate) => isOverridden || !isKnown(candidate, known))) {
    const [, joined = ''] = /^(\w+)\s*[:=]/.exec(key) ?? [];
    const isJoined = isKnown(joined, [...known, ...CONNECTION_KEYS]);
    // Skip other keys without a value. One may be the tail of a password that `ConfigParams.fromString` split at a `;`.
    if (!isJoined && !section.has(key)) continue;
    // The `database` of node-redis has been read as `db`.
    if (key === 'database' && known.includes('db') && section.text(key) === section.text('db')) continue;
    if (repeatsPlace(section, key, connections)) continue;
    const name = isKnown(reportedName(section, key), known) ? key : reportedName(section, key);
    if (!warnings.has(name))
      warnings.set(name, isJoined ? describeJoinedKey(section, joined) : describeUnreadKey(part, key, name));
  }
  return [...warnings.values()];
}

const describeJoinedKey = (section: Section, name: string): IgnoredSetting =>
  ignoredSetting(
    section.fullKey(name),
    `is ignored because it is joined to its value. To apply it, ${missingSpaceRemedy(name)}`,
  );

/** @param name the key itself, or the unknown section that contains it */
function describeUnreadKey({ section, known, connections }: Part, key: string, name: string): IgnoredSetting {
  if (isKnown(key, known)) {
    const warning = ignoredSetting(key, 'at the top level is ignored because the connections have their own sections');
    return { ...warning, isBesideConnections: true };
  }
  const hasClient = connections.some(({ client }) => client !== undefined);
  if (hasClient || clientOnlyNameOf(name) === null) return describeUnknownKey(section, name, known);
  return ignoredSetting(section.fullKey(name), `is ignored. ${PASS_THE_CLIENT}`);
}

function overriddenByUriWarnings(connection: ConnectionConfig): readonly IgnoredSetting[] {
  const { endpoint, section } = connection;
  if (!section.has('uri') && !section.has('url')) return [];
  return ['host', 'ip', 'port', ...(endpoint === null ? [] : ['db'])]
    .filter((key) => section.has(key) && !repeatsPlace(section, key, [connection]))
    .map((key) => ignoredSetting(section.fullKey(key), 'is ignored because the connection has a URI'));
}
