/** Parses Redis URIs and `host:port` addresses. Errors never quote a URI, because any part of it may be a password. */
import { isIPv6 } from 'node:net';
import {
  IN_QUOTES,
  configError,
  invalidValueError,
  REMOVE_QUOTES,
  USE_REDIS_URI,
} from '../../../contract/configErrors';
import {
  clusterTarget,
  formatHostAndPort,
  type HostAndPort,
  type Credentials,
  type RedisTarget,
  type SentinelGroup,
} from '../../MasterEndpoint';
import { Secret } from '../../Secret';
import { readUriParameters, type UriParameters } from './uriParameters';

export const DEFAULT_PORT = 6379;
export const DEFAULT_SENTINEL_PORT = 26379;
/** The expected value in an error about a port. */
export const EXPECTED_PORT = 'a port from 1 to 65535';
/** The expected value in an error about a host. A connection with several hosts would have only one vote. */
const EXPECTED_HOST = 'one host name or address (use a separate connection for each master)';
export const REMOVE_EMPTY_ENTRY = 'Look for an extra comma, a blank list item or an unset variable';

/** The parts of a URI. A part that the URI omits is null. */
export interface RedisUri {
  readonly target: RedisTarget;
  /** Whether the URI names one server without its port, so that `target` has the default one. */
  readonly omitsPort: boolean;
  readonly db: number | null;
  readonly credentials: Credentials;
  readonly tls: boolean;
  readonly parameters: UriParameters;
}

/** Matches a string that begins like a URI, whether or not the rest is valid. */
export const URI_SCHEME_PATTERN = /^[a-z][a-z0-9+.-]*:\/\//i;
const SUPPORTED_SCHEME_PATTERN = /^(?:(?:redis|valkey)s?(?:-cluster|\+sentinel)?|unix|memory):/i;
/** These also match the schemes of other clients, such as `redis+cluster://` and `redis-sentinel://`. */
const ANY_CLUSTER_SCHEME_PATTERN = /^[a-z+-]*cluster[a-z+-]*:\/\//i;
const ANY_SENTINEL_SCHEME_PATTERN = /^[a-z+-]*sentinel[a-z+-]*:\/\//i;
const TLS_SCHEME_PATTERN = /^(?:redis|valkey)s/i;

const USER_INFO = /(?:([^:/?#@\s]*)(?::([^/?#@\s]*))?@)?/.source;
/** White space may follow a comma between hosts. */
const HOSTS = /((?:[^/?#@\s]|(?<=,)\s)+)/.source;
/**
 * A `?` that comes before an `@` is part of a password, not the start of a query. A comma is excluded so that the rest
 * of a malformed list of URIs cannot become part of a value.
 */
const QUERY = /(?:\?([^#@,\s]*))?/.source;
const DATABASE = /(?:\/(?:(\d+)\/?)?)?/.source;
/** Captures the scheme, username, password, hosts, database and query. */
const SERVER_URI = new RegExp(`^((?:redis|valkey)s?(?:-cluster)?)://${USER_INFO}${HOSTS}${DATABASE}${QUERY}$`, 'i');
/** Captures the same parts. The fourth has the master's name after the hosts, as in `a,b/name`. */
const SENTINEL_URI = new RegExp(
  `^((?:redis|valkey)s?\\+sentinel)://${USER_INFO}((?:[^/?#@\\s]|(?<=,)\\s)+/[^/?#@,\\s]+)${DATABASE}${QUERY}$`,
  'i',
);
const SOCKET_URI = new RegExp(`^(unix)://${USER_INFO}(/[^?#@\\s]+)(?:\\?(?:db=(\\d+))?)?$`, 'i');
const MEMORY_URI = /^memory:\/\/(.*)$/is;
const ENCODE_PASSWORD = 'In a password, write /, ?, #, @ and % as %2F, %3F, %23, %40 and %25';
/** The expected value in an error about a malformed URI. */
const EXPECTED_URI =
  'a URI such as redis://user:password@host:port/db (rediss:// for TLS) or unix://user:password@/path?db=n';
const EXPECTED_CLUSTER_URI =
  'a URI such as redis-cluster://user:password@host:port,host:port (rediss-cluster:// for TLS)';
const EXPECTED_SENTINEL_URI =
  'a URI such as redis+sentinel://user:password@host:port,host:port/master-name/db (rediss+sentinel:// for TLS)';
const EXPECTED_MEMORY_URI = 'memory:// followed by a name of letters, digits and . _ -, such as memory://orders';

const HOST_AND_PORT = /^(\[[^\]]*\]|[^:]*)(?::(.*))?$/s;

/**
 * Splits a list of URIs at commas and line breaks. A cluster or Sentinel URI has commas of its own, so it extends up to
 * the next entry that begins with a scheme.
 */
export function splitUris(list: string): readonly string[] {
  const uris: string[][] = [];
  let hasSeveralHosts = false;
  for (const entry of lineBreaksToCommas(list).split(',')) {
    const text = entry.trim();
    if (!hasSeveralHosts || URI_SCHEME_PATTERN.test(text)) {
      hasSeveralHosts = ANY_CLUSTER_SCHEME_PATTERN.test(text) || ANY_SENTINEL_SCHEME_PATTERN.test(text);
      uris.push([]);
    }
    uris.at(-1)?.push(entry);
  }
  return uris.map((entries) => entries.join(','));
}

/**
 * A line break separates URIs only before a scheme, because any other may be the end of a password. A blank line
 * becomes an empty entry, which is an error: if it comes from an unset variable, skipping it would change the quorum.
 */
function lineBreaksToCommas(list: string): string {
  return list.replace(/(?<=[^\s,])\s+(?=[a-z][a-z+-]*:\/\/)/gi, (space) => space.replace(/\r\n?|\n/g, ','));
}

/**
 * Parses the URI of a master, a Sentinel group or a cluster. The built-in `URL` class is not used, because it treats
 * several hosts as one and does not allow credentials before a socket path.
 *
 * @param key the setting that holds the URI, for messages
 * @throws ConfigException BAD_CONNECTION
 */
export function parseUri(key: string, uri: string): RedisUri {
  if (/^https?:\/\//i.test(uri)) throw configError(key, `is an HTTP URL. ${USE_REDIS_URI}`);
  const invalid = (expected: string): Error => invalidUriError(key, uri, expected);

  const [, name] = MEMORY_URI.exec(uri) ?? [];
  if (name !== undefined) {
    if (!/^[\w.-]+$/.test(name)) throw invalid(EXPECTED_MEMORY_URI);
    const credentials = { username: null, password: null };
    const parameters = { tls: new Map(), sentinel: new Map() };
    return { target: { kind: 'memory', name }, omitsPort: false, db: null, credentials, tls: false, parameters };
  }

  const parts = SERVER_URI.exec(uri) ?? SENTINEL_URI.exec(uri) ?? SOCKET_URI.exec(uri);
  if (parts === null) throw invalid(EXPECTED_URI);
  return fromUriParts(key, parts, invalid);
}

/** Builds the result from a match of one of the URI patterns, which all capture the same parts. */
function fromUriParts(key: string, parts: RegExpExecArray, invalid: (expected: string) => Error): RedisUri {
  const [uri, scheme = '', user = '', password = '', location = '', db = '', query] = parts;
  const decode = (text: string): string => {
    try {
      return decodeURIComponent(text);
    } catch {
      throw invalid(EXPECTED_URI);
    }
  };
  const toAddress = (text: string): HostAndPort => parseAddress(text.trim(), DEFAULT_PORT, invalid);
  const parseTarget = (): RedisTarget => {
    if (ANY_CLUSTER_SCHEME_PATTERN.test(uri)) return clusterTarget(location.split(',').map(toAddress));
    if (ANY_SENTINEL_SCHEME_PATTERN.test(uri)) {
      const [hosts = '', masterName = ''] = location.split('/');
      return sentinelTarget(key, hosts, decode(masterName), invalid);
    }
    if (scheme.toLowerCase() === 'unix') return { kind: 'unix', path: decode(location) };
    return { kind: 'tcp', ...toAddress(location) };
  };
  // URLSearchParams is not used, because it would turn a + in a password or in base64 into a space.
  const toPair = (text: string): [string, string] => {
    const [name = '', ...value] = text.split('=');
    return [name, decode(value.join('='))];
  };
  const target = parseTarget();
  const tls = TLS_SCHEME_PATTERN.test(scheme);
  const pairs = query ? query.split('&').map(toPair) : [];
  const base = { tls, sentinel: target.kind === 'sentinel', db: db === '' ? null : Number(db) };
  const { db: database, ...parameters } = readUriParameters(key, pairs, base);
  return {
    target,
    omitsPort: target.kind === 'tcp' && HOST_AND_PORT.exec(location)?.[2] === undefined,
    db: database,
    credentials: Object.freeze({
      username: user === '' ? null : decode(user),
      password: password === '' ? null : new Secret(decode(password)),
    }),
    tls,
    parameters,
  };
}

function sentinelTarget(
  key: string,
  hosts: string,
  masterName: string,
  invalid: (expected: string) => Error,
): SentinelGroup {
  // The name appears in the status and in errors. Sentinel itself allows no white space or control characters in it.
  if (/[\s\p{Cc}]|:\/\//u.test(masterName)) throw invalid(EXPECTED_URI);
  const sentinels = hosts.split(',').map((text) => parseAddress(text.trim(), DEFAULT_SENTINEL_PORT, invalid));
  if (new Set(sentinels.map(formatHostAndPort)).size < sentinels.length)
    throw configError(key, 'contains the same Sentinel twice. Remove the duplicate');
  return { kind: 'sentinel', masterName, sentinels: Object.freeze(sentinels) };
}

function invalidUriError(key: string, uri: string, expected: string): Error {
  const isAddressError = expected === EXPECTED_PORT || expected === EXPECTED_HOST;
  // If a URI with credentials cannot even be split into its parts, the usual cause is an unencoded password.
  const mayNeedEncoding = !isAddressError && uri.includes('@');
  const advice = diagnoseUri(uri) ?? (mayNeedEncoding ? ENCODE_PASSWORD : '');
  if (ANY_CLUSTER_SCHEME_PATTERN.test(uri)) return invalidValueError(key, '***', EXPECTED_CLUSTER_URI, advice);
  if (ANY_SENTINEL_SCHEME_PATTERN.test(uri)) return invalidValueError(key, '***', EXPECTED_SENTINEL_URI, advice);
  return invalidValueError(key, '***', isAddressError ? `a URI with ${expected}` : expected, advice);
}

/** Names the most likely reason why a URI is invalid, without quoting any part of it. */
function diagnoseUri(uri: string): string | null {
  if (IN_QUOTES.test(uri)) return REMOVE_QUOTES;
  // The advice below would mislead for another client's syntax, such as `redis-sentinel://host/db#name`.
  if (URI_SCHEME_PATTERN.test(uri) && !SUPPORTED_SCHEME_PATTERN.test(uri))
    return 'Its scheme is not supported. Rewrite it in this form, and check the order of its parts';
  if (lineBreaksToCommas(uri) !== uri) return 'To name several masters, use connections';
  if (/[\r\n]/.test(uri)) return 'The URI contains a line break. Check whether the password ends in a newline';
  if (/,\s*(?:,|$)/.test(uri)) return `The list of hosts has an empty entry. ${REMOVE_EMPTY_ENTRY}`;
  if (/:\/\/.*:\/\//.test(uri)) return 'To name several masters, use connections and separate the URIs with commas';
  if (/^[^?]*\?.*,/.test(uri.slice(uri.lastIndexOf('@') + 1))) return 'In a query string, write a comma as %2C';
  if (/(?<!,)\s/.test(uri)) return 'The URI contains white space. Remove it, or write a space in a password as %20';
  return null;
}

/** Returns the host in lower case and without IPv6 brackets, or null if the string is not exactly one host. */
export function parseHost(host: string): string | null {
  const bare = /^\[.*\]$/s.test(host) ? host.slice(1, -1) : host;
  // `isIPv6` comes second, because its first calls take several ms.
  return /^[^\s,;:/@?#\\[\]"'\u2018\u2019\u201c\u201d]+$/.test(host) || isIPv6(bare) ? bare.toLowerCase() : null;
}

/**
 * Parses `host` or `host:port`.
 *
 * @param invalid creates the error to throw, given a description of the expected value
 */
export function parseAddress(address: string, defaultPort: number, invalid: (expected: string) => Error): HostAndPort {
  const [, hostText = '', portText = String(defaultPort)] = HOST_AND_PORT.exec(address) ?? [];
  const host = parseHost(hostText);
  if (host === null || /[,;]/.test(portText)) throw invalid(EXPECTED_HOST);
  const port = /^\d+$/.test(portText) ? Number(portText) : 0;
  if (port < 1 || port > 65535) throw invalid(EXPECTED_PORT);
  return { host, port };
}
