/** Finds settings that are unknown, have no effect or contain stray characters, and describes them for the log. */
import { StringConverter } from 'pip-services4-commons-node';
import { IN_QUOTES, configError } from '../contract/configErrors';
import { type ConfigSource, flattenSettings } from '../contract/ConfigParams';
import { ErrorCode } from '../contract/ErrorCode';
import { printable } from '../contract/printable';
import { authKeyOf, CREDENTIAL_KEYS } from './credentials';
import { findCriticalSetting } from './criticalSettings';
import { SAFETY_DEFAULTS, OPTION_KEYS } from './LockOptions';
import { labelOf, type MasterEndpoint } from './MasterEndpoint';
import { DEFAULT_PORT } from './redisUri';
import { type Section, letterDistance, normalizeKey } from './Section';
import { isTlsFlag } from './tls';

/**
 * Matches a key inside a list-valued setting, such as `cluster.0.host` or `tls.ca.1`, and captures the setting's name.
 * Invalid entries are reported when the list is read.
 */
const LIST_ENTRY = /^(?:(cluster|sentinels)(?:\.\d+)?(?:\.host|\.port)?|((?:tls|ssl)\.(?:ca|cert|key))\..*)$/;

/** What is wrong with a value for `logger` or `counters` that is still in the configuration once it has been flattened. */
const MISUSED_OBJECTS = new Map([
  [
    'logger',
    'it is not a logger. For logging, set options.logger to console, a pino or winston logger, or another object with a warn method',
  ],
  [
    'counters',
    'it has none of the methods increment, last and stats. For metrics, set options.counters to an object with them',
  ],
]);

export function isKnown(key: string, known: readonly string[]): boolean {
  if (known.includes(authKeyOf(key) ?? key.replace(LIST_ENTRY, '$1$2'))) return true;
  return known.includes('tls') && isTlsFlag(key);
}

/**
 * Returns a warning for each unknown key in a section. The values are omitted, because they may be passwords.
 *
 * @param options option names to suggest, because users often put an option outside the `options` section
 * @throws ConfigException if ignoring a key could break mutual exclusion
 */
export function unknownKeyWarnings(
  section: Section,
  known: readonly string[],
  options: readonly string[] = [],
): readonly string[] {
  if (known !== CREDENTIAL_KEYS) rejectMalformedSettings(section);
  // Report an unknown top-level section once, rather than each key in it.
  const reportedName = (key: string): string =>
    section.path !== '' || /^(?:tls|ssl)\./.test(key) ? key : (key.split('.')[0] ?? key);
  // Skip keys without a value. One may be the tail of a password that `ConfigParams.fromString` split at a `;`.
  const filled = section.keys().filter((key) => section.has(key));
  const ignored = filled.filter((key) => !isKnown(reportedName(key), known));
  if (known !== CREDENTIAL_KEYS) for (const key of ignored) rejectMisspeltOption(section, key, [...known, ...options]);
  return [...new Set(ignored.map(reportedName))].map((name) => {
    const [first = name] = name.split('.');
    const problem = MISUSED_OBJECTS.get(first);
    if (problem !== undefined) return `${section.fullKey(first)} is ignored because ${problem}`;
    const option = options.find((candidate) => normalizeKey(candidate) === normalizeKey(name));
    const suggestion = option === undefined ? closestKey(name, known) : `options.${option}`;
    const generalAdvice =
      section.path === 'options'
        ? `. The options are ${OPTION_KEYS.join(', ')}, logger, counters`
        : '. Check its spelling, or remove it';
    const hint = suggestion === null ? generalAdvice : `: did you mean \`${section.fullKey(suggestion)}\`?`;
    return `${printable(section.fullKey(name))} is not a known setting and is ignored${hint}`;
  });
}

/** Returns a warning for each known setting that has no effect because another setting overrides it. */
export function ignoredKeyWarnings(
  root: Section,
  connections: readonly Section[],
  credentials: readonly Section[],
  known: readonly string[],
): readonly string[] {
  const hasNestedConnections = connections.some(({ path }) => path !== '');
  const unusedAtTopLevel = root.keys().filter((key) => hasNestedConnections && root.has(key) && isKnown(key, known));
  const overriddenByUri = connections
    .filter((section) => section.has('uri') || section.has('url'))
    .flatMap((section) => ['host', 'ip', 'port'].filter((key) => section.has(key)).map((key) => section.fullKey(key)));
  const names = new Set(connections.map((section) => section.name));
  const unmatched = credentials.length < 2 ? [] : credentials.filter((section) => !names.has(section.name));
  const singular = ['connection', 'credential'].filter(
    (key) => root.hasValueAtOrBelow(key) && root.hasValueAtOrBelow(`${key}s`),
  );
  return [
    ...unusedAtTopLevel.map(
      (key) =>
        `${key} at the top level is ignored because the connections have their own sections. Set it in each connection`,
    ),
    ...overriddenByUri.map(
      (key) => `${key} is ignored because the connection has a URI. Remove it, or put its value in the URI`,
    ),
    ...unmatched.map(
      (section) => `${section.path} is ignored because no connection has the same name. Rename or remove it`,
    ),
    ...singular.map((key) => `${key} is ignored because ${key}s is set. Remove one of them`),
  ];
}

/** The options and connection settings that affect mutual exclusion, with their defaults. */
const SAFETY_OPTIONS = new Map<string, string | number>(Object.entries(SAFETY_DEFAULTS));
const SAFETY_CONNECTION_KEYS = new Map<string, string | number>(Object.entries({ port: DEFAULT_PORT, db: 0 }));

/** What other libraries call these settings, in normalized spelling. */
const FOREIGN_NAMES: ReadonlyMap<string, string> = new Map([
  ['prefix', 'key_prefix'],
  ['lockprefix', 'key_prefix'],
  ['redisprefix', 'key_prefix'],
  ['database', 'db'],
]);

/**
 * Rejects a setting that affects mutual exclusion, authentication or TLS if it was not parsed as a single value. YAML reads
 * `key_prefix: {billing}` as a section, and `{ db:2 }` as a key without a value. The default would silently apply in
 * both cases, and this process would not exclude those that have the intended value.
 *
 * @throws ConfigException BAD_OPTION or BAD_CONNECTION
 */
export function rejectMalformedSettings(section: Section): void {
  // Without a top-level address, a top-level `db` or `database` section belongs to another part of the application.
  const hasAddress =
    section.path !== '' || ['host', 'ip', 'uri', 'url', 'discovery_key'].some((key) => section.has(key));
  for (const key of section.keys()) {
    const [, name = '', separator] = /^([\w-]+)\s*([.:=])/.exec(key) ?? [];
    const word = FOREIGN_NAMES.get(normalizeKey(name)) ?? name;
    const isConnectionKey =
      separator === '.'
        ? hasAddress && SAFETY_CONNECTION_KEYS.has(section.path === '' ? name : word.toLowerCase())
        : isTlsFlag(name) || !['key_prefix', undefined].includes(findCriticalSetting(name)?.name);
    if (!isConnectionKey && ![...SAFETY_OPTIONS.keys()].some((option) => normalizeKey(option) === normalizeKey(word)))
      continue;
    const problem =
      separator === '.'
        ? 'must be a single value, but is a section or a list. In YAML, put quotes around a value that begins with { or ['
        : describeMissingSpace(name);
    throw configError(section.fullKey(name), problem).withCode(
      isConnectionKey ? ErrorCode.BAD_CONNECTION : ErrorCode.BAD_OPTION,
    );
  }
}

export function describeMissingSpace(name: string): string {
  return `is joined to its value. Separate them with a colon and a space, as in "${name}: value"`;
}

/**
 * Warns if a safety setting is an empty section or list, which is how YAML reads `key_prefix: {}`. Such a value counts
 * as absent. Unlike a section with content, it is not rejected, because earlier releases deliberately treat it as
 * blank.
 */
export function emptySectionWarnings(settings: ConfigSource, connections: readonly Section[]): readonly string[] {
  // A Section has already converted these values to blank strings, so read the original ones.
  const values = flattenSettings(settings);
  const keys = [
    ...[...SAFETY_OPTIONS.keys()].map((key) => `options.${key}`),
    ...connections.flatMap((section) => [...SAFETY_CONNECTION_KEYS.keys()].map((key) => section.fullKey(key))),
  ];
  return keys
    .filter((key) => Array.isArray(values[key]) || StringConverter.toNullableString(values[key]) === '[object Object]')
    .map(
      (key) =>
        `${printable(key)} is an empty section or list, so its default applies, and this process may not exclude processes that set it. Set a single value, or remove the setting`,
    );
}

/**
 * Warns of characters that a file or an environment variable has probably added to a key prefix. The prefix is still
 * used as given, because running processes may already hold locks under it.
 */
export function strayCharacterWarnings(setting: string, prefix: string): readonly string[] {
  const causes: readonly (readonly [RegExp, string])[] = [
    [/[\r\n]/, 'contains a line break'],
    [IN_QUOTES, 'includes quotes, perhaps left over from an env file'],
    [/^\u00a0|\u00a0$/, 'begins or ends with a non-breaking space'],
    [/^\s|\s$/, 'begins or ends with white space'],
  ];
  const [, cause] = causes.find(([pattern]) => pattern.test(prefix)) ?? [];
  if (cause === undefined) return [];
  return [
    `${setting} ${cause}. These characters become part of every key, so this process does not share locks with ` +
      'processes that use the plain prefix. If that is not intended, remove them in all processes at the same time',
  ];
}

/**
 * Warns of characters that a secret file or an env file has probably added to a password. Redis would only report a
 * wrong password. The password is still sent as given, because it may really contain them.
 */
export function strayPasswordWarnings(master: MasterEndpoint): readonly string[] {
  const passwords = { password: master.password, 'Sentinel password': master.sentinelCredentials?.password };
  return Object.entries(passwords).flatMap(([title, secret]) => {
    const password = secret?.reveal() ?? '';
    const subject = `The ${title} for ${master.target.kind === 'slot' ? 'the cluster' : labelOf(master)}`;
    if (/[\r\n]$/.test(password))
      return [
        `${subject} ends in a newline, which Redis treats as part of it. If authentication fails, trim the password`,
      ];
    if (/^(["']).*\1$/.test(password))
      return [`${subject} is in quotes, which Redis treats as part of it. If authentication fails, remove them`];
    return [];
  });
}

/**
 * Rejects an unknown key that looks like a misspelt safety option, unless its value is the default anyway. Ignoring it
 * could let two services hold the same lock. Correcting it would be unsafe too, because during a rolling update the
 * older processes would still ignore it.
 *
 * @param known the other valid keys, one of which may be a closer match
 * @throws ConfigException BAD_OPTION
 */
function rejectMisspeltOption(section: Section, key: string, known: readonly string[]): void {
  const name = normalizeKey(key.slice(key.lastIndexOf('.') + 1));
  const intended = closestKey(FOREIGN_NAMES.get(name) ?? name, [...known, ...SAFETY_OPTIONS.keys()]) ?? '';
  const defaultValue = SAFETY_OPTIONS.get(intended);
  if (defaultValue === undefined || section.text(key)?.toLowerCase() === String(defaultValue)) return;
  throw configError(
    section.fullKey(key),
    `is not a known setting, and ignoring it could let two processes hold the same lock. Use options.${intended}`,
  ).withCode(ErrorCode.BAD_OPTION);
}

/** Returns the known key that is most similar to `key`, or null if more than about a quarter of the letters differ. */
function closestKey(key: string, known: readonly string[]): string | null {
  const spelling = normalizeKey(key);
  const maxDistance = spelling.length < 3 ? 0 : Math.max(1, Math.floor(spelling.length / 4));
  const distances = known.map((name) => letterDistance(spelling, normalizeKey(name)));
  const minDistance = Math.min(...distances);
  return minDistance <= maxDistance ? (known[distances.indexOf(minDistance)] ?? null) : null;
}
