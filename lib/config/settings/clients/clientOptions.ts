/** Lets an application pass the options that it has for `ioredis` or `redis` (node-redis) as a connection. */
import { resolve } from 'node:path';
import { SERVER_LIST_KEYS } from '../ConnectionConfig';
import { Section } from '../../Section';
import { isKnown } from '../../unread/spelling';
import { TLS_KEYS } from '../tls/tls';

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
