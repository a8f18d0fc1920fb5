/** Lets an application pass the options that it has for `ioredis` or `redis` (node-redis) as a connection. */
import { resolve } from 'node:path';
import type { ConfigSource } from '../../../contract/ConfigParams';
import { plainObjectKeys } from '../../../contract/Context';
import { CONNECTION_KEYS, SERVER_LIST_KEYS } from '../ConnectionConfig';
import { CREDENTIAL_KEYS } from '../credentials';
import { KNOWN_OPTIONS } from '../../LockOptions';
import { Section } from '../../Section';
import { isKnown } from '../../unread/spelling';
import { TLS_KEYS } from '../tls/tls';

/** Matches the path of a section that may hold the options of a client. */
const OPTIONS_PATH = /^(?:(?:options|connection|connections(?:\.[^.]+)?)\.)?(?:(?:socket|redis|\w+Options)\.)?$/;

/**
 * The sections that give a client further commands or reply types. They hold functions, none of which the lock needs.
 */
const CODE_SECTIONS: readonly string[] = ['scripts', 'modules', 'functions', 'typeMapping'];

/** The code that was taken out of a configuration, by its full key. */
export type UnreadFunctions = ReadonlyMap<string, unknown>;

/**
 * Gives the settings of a connection this library's names. A client's name counts only if the connection has no such
 * setting under our name. Reversing that order would move the locks away from those of running processes.
 */
export function withOwnNames(section: Section): Section {
  const addressKeys = ['host', 'ip', 'uri', 'url', 'discovery_key', ...SERVER_LIST_KEYS];
  const own = new Map<string, string>();
  const taken = new Set<string>();
  const take = (key: string, name: string, convert = (value: string): string => value): void => {
    if (!section.has(key)) return;
    own.set(name, convert(section.raw(key) ?? ''));
    taken.add(key);
  };
  if (section.hasValueAtOrBelow('sentinels') && !section.has('master_name')) take('name', 'master_name');
  // `database` stays in the section, so that it is rejected if the URI names another one.
  if (!section.has('db') && /^[1-9]\d*$/.test(section.text('database') ?? ''))
    own.set('db', section.raw('database') ?? '');
  if (!addressKeys.some((key) => section.hasValueAtOrBelow(key))) {
    for (const key of ['host', 'port']) take(`socket.${key}`, key);
    for (const key of ['path', 'socket.path']) take(key, 'uri', socketUri);
    for (const key of section.text('socket.tls') === 'true' ? section.subsection('socket').keys() : []) {
      const name = key === 'tls' ? key : `tls.${key}`;
      if (isKnown(name, TLS_KEYS)) take(`socket.${key}`, name);
    }
  }
  return own.size === 0 ? section : section.filter((key) => !taken.has(key)).overlaidWith(new Section('', own));
}

const socketUri = (path: string): string => `unix://${resolve(path).split('/').map(encodeURIComponent).join('/')}`;

/**
 * Replaces the code under unknown keys, such as `retryStrategy` or `scripts`, with text, so that it is ignored like any
 * other unknown setting. A function under a known key stays, and is rejected when the configuration is flattened.
 *
 * @returns the remaining settings, and what was replaced
 */
export function extractUnreadFunctions(given: ConfigSource): { settings: ConfigSource; functions: UnreadFunctions } {
  const functions = new Map<string, unknown>();
  const replace = (key: string, value: unknown, path: string): unknown => {
    const inner = `${path}${key}.`;
    const isSection = plainObjectKeys(value).length > 0;
    if (OPTIONS_PATH.test(inner))
      return isSection || Array.isArray(value) ? replaceIn(value as ConfigSource, inner) : value;
    const isCode = typeof value === 'function' || (isSection && CODE_SECTIONS.includes(key));
    if (!isCode || isReserved(key)) return value;
    functions.set(path + key, value);
    return 'a function';
  };
  const replaceIn = (source: ConfigSource, path: string): ConfigSource => {
    const countBefore = functions.size;
    const entries = Object.entries(source).map(([key, value]): [string, unknown] => [key, replace(key, value, path)]);
    return functions.size > countBefore ? Object.fromEntries(entries) : source;
  };
  return { settings: replaceIn(given, ''), functions };
}

/** `then` marks a promise, and a dotted key may be in any section. */
const isReserved = (key: string): boolean =>
  /^(?:logger|counters|then)$|\./.test(key) || isKnown(key, [...CONNECTION_KEYS, ...CREDENTIAL_KEYS, ...KNOWN_OPTIONS]);
