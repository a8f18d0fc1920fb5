/** Reads the known settings as JavaScript does: also the getters of a class, and what an object inherits. */
import { isRedisClient } from '../../contract/ConfigParams';
import { CONNECTION_KEYS, SERVER_LIST_KEYS } from '../settings/ConnectionConfig';
import { AUTH_KEYS, CREDENTIAL_KEYS } from '../settings/credentials';
import { KNOWN_OPTIONS } from '../LockOptions';
import { normalizeKey } from '../Section';
import { FOREIGN_NAMES } from '../unread/spelling';
import { TLS_FILE_KEYS, TLS_KEYS } from '../settings/tls/tls';

const ANYWHERE = ['tls', 'ssl', ...TLS_FILE_KEYS, 'key_prefix', 'keyPrefix'];
const OBSERVERS = ['logger', 'counters'];
const SECTIONS = ['connections', 'connection', 'credentials', 'credential', 'options'];
const SHARED = [...SECTIONS, ...OBSERVERS, ...ANYWHERE, ...AUTH_KEYS, ...KNOWN_OPTIONS.map((key) => `options.${key}`)];
/** These have no effect beside a host. They are read so that they can be refused. */
const MISPLACED_TLS = ['ca', 'crl', 'cert', 'servername'];
const CONNECTION = [...CONNECTION_KEYS, ...ANYWHERE, ...MISPLACED_TLS, 'database', 'path', 'socket'];
const TLS = [...TLS_KEYS.map((key) => key.replace(/^\w+\./, '')), 'checkServerIdentity', 'secureContext', 'pfx'];

/** The names that each kind of section is asked for. Other getters belong to the application, and are not called. */
const NAMES = new Map<string, readonly string[]>([
  ['', [...SHARED, ...CONNECTION]],
  ['connections', []],
  ['connection', CONNECTION],
  ['credentials', []],
  ['credential', [...CREDENTIAL_KEYS, 'tls', 'ssl', ...TLS_FILE_KEYS]],
  ['options', [...KNOWN_OPTIONS, ...OBSERVERS, ...ANYWHERE]],
  ['socket', ['host', 'port', 'path', ...TLS]],
  ['tls', TLS],
  ['ssl', TLS],
  ...['server', ...SERVER_LIST_KEYS].map((kind) => [kind, ['host', 'port']] as const),
]);

/** The kinds of section in which another spelling, such as `useTls` or `db_num`, is applied or refused. */
const CHECKED_KINDS = ['', 'connection', 'options'];
const TLS_REQUEST = /^(?:use|enable)?(?:tls|ssl)(?:enabled)?$/;

/** The kind of the entries of each list. In other sections, the name of a setting is its kind. */
const ENTRY_KINDS = new Map([
  ['connections', 'connection'],
  ['credentials', 'credential'],
  ...SERVER_LIST_KEYS.map((kind) => [kind, 'server'] as const),
]);

/** The settings that have no effect beside one of the listed ones, so that their getters need not be called. */
const OVERRIDDEN_BY = new Map<string, readonly string[]>([
  ...['host', 'ip', 'port'].map((name) => [name, ['uri', 'url']] as const),
  ['path', ['uri', 'url', 'host', 'ip', 'discovery_key', ...SERVER_LIST_KEYS]],
  ['database', ['db']],
  ['connection', ['connections']],
  ['credential', ['credentials']],
]);

/** No known setting is nested deeper, and a section may contain itself. */
const MAX_DEPTH = 4;

/**
 * Returns a copy in which those settings are own properties, or the same section if it has none.
 *
 * @param kind the name of the section, or an empty string for a whole configuration
 */
export function withInherited<T>(section: T, kind: string, depth = 0): T {
  if (typeof section !== 'object' || section === null || !NAMES.has(kind) || depth > MAX_DEPTH) return section;
  // A proxy may throw for a name that it lacks, as that of `envalid` does, so it is asked only for those that it lists.
  const ownNames = new Set(Object.getOwnPropertyNames(section));
  const prototype = (Object.getPrototypeOf(section) ?? {}) as object;
  const has = (name: string): boolean => ownNames.has(name) || name in prototype;
  if (has('href') || isRedisClient(section)) return section;
  const read = (name: string): unknown => (has(name) ? Reflect.get(section, name) : undefined);
  const isOverridden = (name: string): boolean => (OVERRIDDEN_BY.get(name) ?? []).some((other) => Boolean(read(other)));
  const own = Object.keys(section);
  const hasConnections = kind === '' && [...own, ...SECTIONS.filter(has)].some(isConnections);
  const known = hasConnections ? SHARED : (NAMES.get(kind) ?? []);
  const otherSpellings = CHECKED_KINDS.includes(kind) ? namesOf(prototype).filter(isOtherSpelling) : [];
  const inherited = [...new Set([...known, ...otherSpellings])]
    .filter((name) => has(name) && !own.includes(name) && !isMethod(section, name) && !isOverridden(name))
    .map((name) => [name, read(name)] as const)
    .filter(([, value]) => value !== undefined);
  const given = [...Object.entries(section), ...inherited];
  const copies = given.map(([name, value]): [string, unknown] => [
    name,
    withInherited(value, ENTRY_KINDS.get(kind) ?? name, depth + 1),
  ]);
  const isSame = inherited.length === 0 && copies.every(([, copy], index) => Object.is(copy, given[index]?.[1]));
  return isSame ? section : (Object.fromEntries(copies) as T);
}

/** A `database` beside the connections is more likely to be the application's. */
function isOtherSpelling(name: string): boolean {
  const spelling = normalizeKey(name);
  return TLS_REQUEST.test(spelling) || name === 'namespace' || (FOREIGN_NAMES.has(spelling) && name !== 'database');
}

function namesOf(prototype: object | null): readonly string[] {
  if (prototype === null || prototype === Object.prototype) return [];
  return [...Object.getOwnPropertyNames(prototype), ...namesOf(Object.getPrototypeOf(prototype) as object | null)];
}

const isConnections = (key: string): boolean => /^connections?(?:\.|$)/.test(key);

/** A method of a class, such as `password()`, needs its object, and is no setting. */
function isMethod(object: object | null, name: string): boolean {
  if (object === null) return false;
  const property = Object.getOwnPropertyDescriptor(object, name);
  if (property === undefined) return isMethod(Object.getPrototypeOf(object) as object | null, name);
  return typeof property.value === 'function' && property.enumerable === false;
}
