/** Takes the code out of a client's options, such as `retryStrategy`, so that they can be flattened to text. */
import type { ConfigSource } from '../../contract/ConfigParams';
import { plainObjectKeys } from '../../contract/Context';
import { KNOWN_OPTIONS } from '../LockOptions';
import { CONNECTION_KEYS } from '../settings/ConnectionConfig';
import { CREDENTIAL_KEYS } from '../settings/credentials';
import { isKnown } from '../unread/spelling';

/** Matches the path of a section that may hold the options of a client. */
const OPTIONS_PATH = /^(?:(?:options|connection|connections(?:\.[^.]+)?)\.)?(?:(?:socket|redis|\w+Options)\.)?$/;

/**
 * The sections that give a client further commands or reply types. They hold functions, none of which the lock needs.
 */
const CODE_SECTIONS: readonly string[] = ['scripts', 'modules', 'functions', 'typeMapping'];

/** The code that was taken out of a configuration, by its full key. */
export type UnreadFunctions = ReadonlyMap<string, unknown>;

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
