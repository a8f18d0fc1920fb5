/**
 * Warns of settings that the parser does not see, because it reads only own enumerable properties: the getters of a
 * class, and what an object inherits from its defaults. Applying them would move the locks away from those of running
 * processes.
 */
import { types } from 'node:util';
import { isRedisClient } from '../../contract/ConfigParams';
import { printable } from '../../contract/printable';
import { STOP_FIRST } from '../../contract/remedies';
import { ADDRESS_KEYS, type ConnectionConfig, SERVER_LIST_KEYS } from '../ConnectionConfig';
import { KNOWN_OPTIONS, type LockOptions } from '../LockOptions';
import { Section } from '../Section';

const DATABASE_NAMES = ['db', 'database'];
/** These choose the keys. The parser rejects them in the wrong section, unless they repeat what is in use. */
const KEY_SPACE_NAMES = [...DATABASE_NAMES, 'key_prefix', 'keyPrefix'];
const PLACE_NAMES = [...KEY_SPACE_NAMES, ...ADDRESS_KEYS, ...SERVER_LIST_KEYS, 'discovery_key', 'path'];

/** No other getter is called, because it belongs to the application. A missing password causes an error of its own. */
const NAMES = new Set([...PLACE_NAMES, ...KNOWN_OPTIONS, 'tls', 'ssl']);

const SECTION_KEY = /^(?:options|socket|connections|(?:connection|connections\.[^.]+)(?:\.socket)?)$/;

const MOVES_LOCKS =
  'That would move the locks, and so would removing it if the application builds another setting from it. ' +
  STOP_FIRST;

interface Parsed {
  readonly options: LockOptions;
  readonly connections: readonly ConnectionConfig[];
}

type Setting = readonly [key: string, value: unknown];

/**
 * A setting causes a warning only if it would make a difference. A getter that returns a default or a part of the URI
 * does not, so the configuration is parsed again with each one.
 *
 * @param sources the objects that the application has passed
 * @param given what the parser has seen of them
 */
export function inheritedSettingWarnings(
  sources: readonly object[],
  given: Section,
  parse: (settings: Section) => Parsed,
): readonly string[] {
  const unseen = sources.flatMap((source) => findUnseen(source, '', given));
  if (unseen.length === 0) return [];
  const actual = parse(given);
  const seen = given.keys().map((key): Setting => [key, given.raw(key)]);
  const effectWith = (added: readonly Setting[]): string | null => {
    try {
      return effectOf(parse(Section.from(Object.fromEntries([...seen, ...added]))));
    } catch {
      return null;
    }
  };
  // Getters for `host` and `port` may repeat the address in `socket` together, although each alone would change it.
  if (effectWith(unseen) === effectOf(actual)) return [];
  const makesDifference = ([key, value]: Setting): boolean => {
    const effect = effectWith([[key, value]]);
    if (effect !== null) return effect !== effectOf(actual);
    // An invalid value, such as an HTTP `url`, is not meant for the lock.
    if (!KEY_SPACE_NAMES.includes(lastNameOf(key))) return false;
    // The application may have built its `key_prefix` from this value, and removing it would then move the locks.
    return typeof value !== 'string' || !actual.options.keyPrefix.includes(value);
  };
  const reason = 'it or its section is inherited, or is a getter of a class';
  return unseen
    .filter(makesDifference)
    .map(([key]) => `${printable(key)} is ignored because ${reason}. ${adviceFor(key)}`);
}

/** Names the section of a database or a prefix, because the parser would refuse one that stays in a wrong section. */
function adviceFor(key: string): string {
  const name = lastNameOf(key);
  const place = DATABASE_NAMES.includes(name) ? 'in each connection or its URI' : 'as options.key_prefix';
  const remedy = `To apply it, set it directly in a plain object${KEY_SPACE_NAMES.includes(name) ? `, ${place}` : ''}`;
  return SECTION_KEY.test(key) || PLACE_NAMES.includes(name) ? `${remedy}. ${MOVES_LOCKS}` : remedy;
}

/** The names of the options that `{ ...options }` lacks. */
export const inheritedOptionNames = (options: object): readonly string[] =>
  [...NAMES].filter((name) => name in options && !isVisible(options, name));

const lastNameOf = (key: string): string => key.slice(key.lastIndexOf('.') + 1);

const isVisible = (section: object, name: string): boolean => Object.prototype.propertyIsEnumerable.call(section, name);

function effectOf({ options, connections }: Parsed): string {
  const places = connections.map(({ endpoint, section }) =>
    endpoint ? [endpoint.target, endpoint.db] : ['discovery_key', 'port', 'db'].map((key) => section.text(key) ?? '0'),
  );
  return JSON.stringify([options, places, connections.map(({ tls }) => tls !== null)]);
}

/** @param isSeen whether the parser reads the own properties of this section */
function findUnseen(section: unknown, prefix: string, given: Section, isSeen = true): readonly Setting[] {
  if (typeof section !== 'object' || section === null || isRedisClient(section)) return [];
  return [...new Set(propertyNames(section))].flatMap((name): readonly Setting[] => {
    const key = prefix + name;
    // An inherited `db: 3` is probably meant for the lock even beside the connections, and reading it runs no code.
    if (belongsToApplication(key, given) && !isPlainValue(section, name)) return [];
    const isRead = isSeen && isVisible(section, name);
    const isSection = SECTION_KEY.test(key);
    // Inherited options are tried one by one. An inherited connection is tried whole, as its parts are invalid alone.
    if (isSection && (isRead || key === 'options')) return findUnseen(valueOf(section, name), `${key}.`, given, isRead);
    // The parser does see an inherited section that contains a logger or a client.
    if (isRead || !(isSection || NAMES.has(lastNameOf(key))) || given.hasValueAtOrBelow(key)) return [];
    const value = valueOf(section, name);
    // A `db` that is an object may be an ORM, whose getters the parser would call.
    const isForeign = typeof value === 'object' && KEY_SPACE_NAMES.includes(lastNameOf(key));
    return value === null || isForeign ? [] : [[key, value]];
  });
}

/**
 * Beside a section of connections, a top-level database, socket or cluster is that of the application. Its getter may
 * connect on first use, which would keep a script from exiting.
 */
function belongsToApplication(key: string, given: Section): boolean {
  return (
    [...DATABASE_NAMES, 'socket', 'cluster'].includes(key) &&
    ['connection', 'connections'].some((name) => given.hasValueAtOrBelow(name))
  );
}

/** Whether a property is a number or a string, as far as that can be told without calling a getter. */
function isPlainValue(object: object | null, name: string): boolean {
  if (object === null) return false;
  const descriptor = Object.getOwnPropertyDescriptor(object, name);
  if (descriptor === undefined) return isPlainValue(Object.getPrototypeOf(object) as object | null, name);
  return ['number', 'string'].includes(typeof descriptor.value);
}

/** Includes the names of all prototypes except `Object.prototype`, which may be that of another realm. */
function propertyNames(object: object | null): readonly string[] {
  if (object === null || Object.hasOwn(object, 'isPrototypeOf')) return [];
  if (Array.isArray(object)) return Object.keys(object);
  return [...Object.getOwnPropertyNames(object), ...propertyNames(Object.getPrototypeOf(object) as object | null)];
}

/** Returns null for a method, and for a getter that throws, as one for an unset variable may. */
function valueOf(section: object, name: string): unknown {
  try {
    const value: unknown = Reflect.get(section, name);
    // Nobody else may be waiting for a getter's promise, so its rejection would end the process.
    if (types.isPromise(value)) value.catch(() => {});
    return typeof value === 'function' ? null : (value ?? null);
  } catch {
    return null;
  }
}
