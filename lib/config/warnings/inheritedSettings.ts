/**
 * Warns of settings that the parser does not see, because it reads only own enumerable properties: the getters of a
 * class, and what an object inherits from its defaults. Applying them would move the locks away from those of running
 * processes. No getter is called here, because it may open a connection, throw, or end the process.
 */
import { types } from 'node:util';
import { printable } from '../../contract/printable';
import { STOP_FIRST } from '../../contract/remedies';
import type { ConnectionConfig } from '../ConnectionConfig';
import { KNOWN_OPTIONS } from '../LockOptions';
import type { Section } from '../Section';
import { isDisabled } from '../tls/tls';

/** It names the section of a prefix, because the parser would refuse one that stays in a wrong section. */
const ADVICE =
  'To apply it, set it directly in a plain object, and a prefix as options.key_prefix. A new address, database or ' +
  'prefix would move the locks, and so would removing it if the application builds another setting from it. ' +
  STOP_FIRST;

/** @param given what the parser has seen of the application's `settings` and its separate `options` */
export function inheritedSettingWarnings(
  settings: object,
  options: unknown,
  given: Section,
  connections: readonly ConnectionConfig[],
): readonly string[] {
  const paths = ['', 'options.', ...connections.map(({ section }) => section.fullKey(''))];
  const keys = new Set([
    ...['connection', 'connections', 'options', ...KNOWN_OPTIONS.map((name) => `options.${name}`)],
    ...connections.flatMap((connection) => unsetKeysOf(connection, settings)),
    // The application may have built its `key_prefix` from one of these.
    ...(given.has('options.key_prefix') ? [] : paths.flatMap((path) => [`${path}key_prefix`, `${path}keyPrefix`])),
  ]);
  // The parser does see an inherited section that contains a logger or a client, unless separate options replace it.
  const isSeen = (key: string): boolean =>
    (key !== 'options' || options === null) && given.keys().some((seen) => `${seen}.`.startsWith(`${key}.`));
  return [...keys]
    .filter((key) => (findInherited(settings, key) || findInherited({ options }, key)) && !isSeen(key))
    .map((key) => `${printable(key)} is ignored because it is inherited, or is a getter of a class. ${ADVICE}`);
}

/** The names of the options that `{ ...options }` lacks. */
export const inheritedOptionNames = (options: object): readonly string[] =>
  [...KNOWN_OPTIONS, 'keyPrefix'].filter((name) => findInherited(options, name));

/** The settings for which a connection uses a default. A missing host or password causes an error of its own. */
function unsetKeysOf({ section, endpoint, tls, client }: ConnectionConfig, settings: object): readonly string[] {
  if (client !== undefined) return [];
  // Beside a URI, getters usually just return its parts. But a value that asks for TLS contradicts a plain URI.
  const hasUri = section.has('uri') || section.has('url');
  const mayWantTls = (name: string): boolean =>
    !hasUri || (endpoint?.target.kind !== 'memory' && isTurnedOn(findInherited(settings, section.fullKey(name))));
  return [
    ...(endpoint?.db || section.has('db') ? [] : ['db', 'database']),
    ...(hasUri || section.has('port') ? [] : ['port', 'socket.port']),
    ...(tls !== null ? [] : ['tls', 'ssl', 'socket.tls'].filter(mayWantTls)),
  ].map((name) => section.fullKey(name));
}

/** Whether a flag or a section is known to be on. The value of a getter is unknown. */
function isTurnedOn(property: PropertyDescriptor | null): boolean {
  const value: unknown = (findProperty(property?.value, 'enabled') ?? property)?.value;
  return typeof value === 'string' ? !isDisabled(value) : Boolean(value);
}

/** Finds the getter or value under a dotted key, unless it is an own enumerable property or a method. */
export function findInherited(object: unknown, key: string): PropertyDescriptor | null {
  const property = findProperty(object, key);
  if (property?.enumerable === false) return typeof property.value === 'function' ? null : property;
  const [name = '', ...rest] = key.split('.');
  return rest.length > 0 ? findInherited(findProperty(object, name)?.value, rest.join('.')) : null;
}

/** An inherited property counts as not enumerable. A proxy is skipped, because it may throw for an unknown name. */
function findProperty(object: unknown, name: string, isOwn = true): PropertyDescriptor | null {
  if (typeof object !== 'object' || object === null || types.isProxy(object)) return null;
  const property = Object.getOwnPropertyDescriptor(object, name);
  if (property === undefined) return findProperty(Object.getPrototypeOf(object), name, false);
  return isOwn ? property : { ...property, enumerable: false };
}
