/** Reads the known settings as JavaScript does: also the getters of a class, and what an object inherits. */
import { types } from 'node:util';
import { isRedisClient } from '../contract/ConfigParams';
import { CONNECTION_KEYS } from './ConnectionConfig';
import { AUTH_KEYS, CREDENTIAL_KEYS } from './credentials';
import { KNOWN_OPTIONS } from './LockOptions';
import { TLS_KEYS } from './tls/tls';

const SECTIONS = ['connections', 'connection', 'credentials', 'credential', 'options', 'tls', 'ssl'];
const SHARED = [...SECTIONS, ...AUTH_KEYS, 'options.key_prefix', 'key_prefix', 'keyPrefix'];
const CONNECTION = [...CONNECTION_KEYS, 'database', 'path', 'socket', 'key_prefix', 'keyPrefix'];
const TLS = TLS_KEYS.map((key) => key.replace(/^\w+\./, ''));

/** The names that each kind of section is asked for. Other getters belong to the application, and are not called. */
const NAMES = new Map<string, readonly string[]>([
  ['', [...SHARED, ...CONNECTION]],
  ['connections', []],
  ['connection', CONNECTION],
  ['credentials', []],
  ['credential', CREDENTIAL_KEYS],
  ['options', [...KNOWN_OPTIONS, 'keyPrefix']],
  ['socket', ['host', 'port', 'path', ...TLS]],
  ['tls', TLS],
  ['ssl', TLS],
]);

/** Returns a copy in which those settings are own properties, or the same section if it has none. */
export function withInherited<T>(section: T, kind: string, depth = 0): T {
  // A proxy may throw for an unknown name, as that of `envalid` does.
  if (typeof section !== 'object' || section === null || types.isProxy(section)) return section;
  if ('href' in section || isRedisClient(section)) return section;
  const names = kind === '' && ('connections' in section || 'connection' in section) ? SHARED : NAMES.get(kind);
  if (names === undefined || depth > 4) return section;
  const own = Object.keys(section);
  let differs = false as boolean;
  const entries = [...new Set([...own, ...names.filter((name) => name in section)])].flatMap((name) => {
    const value = Reflect.get(section, name) as unknown;
    if (!own.includes(name) && (value === undefined || typeof value === 'function')) return [];
    const copy = withInherited(value, names.length === 0 ? kind.slice(0, -1) : name, depth + 1);
    differs ||= !own.includes(name) || !Object.is(copy, value);
    return [[name, copy]];
  });
  return differs ? (Object.fromEntries(entries) as T) : section;
}
