/** Describes known settings that are overridden, ambiguous or empty, or that contain stray characters, for the log. */
import { StringConverter } from 'pip-services4-commons-node';
import { IN_QUOTES } from '../../contract/configErrors';
import { type ConfigSource, flattenSettings } from '../../contract/ConfigParams';
import { printable } from '../../contract/printable';
import { STOP_FIRST } from '../../contract/remedies';
import { SAFETY_DEFAULTS } from '../LockOptions';
import { labelOf, type MasterEndpoint } from '../MasterEndpoint';
import type { Section } from '../Section';

/** Returns a warning for each whole connection or credential that has no effect. */
export function ignoredSectionWarnings(
  root: Section,
  connections: readonly Section[],
  credentials: readonly Section[],
): readonly string[] {
  const names = new Set(connections.map((section) => section.name));
  const unmatched = credentials.length < 2 ? [] : credentials.filter((section) => !names.has(section.name));
  const singular = ['connection', 'credential'].filter(
    (key) => root.hasValueAtOrBelow(key) && root.hasValueAtOrBelow(`${key}s`),
  );
  return [
    ...unmatched.map(({ path }) => `${path} is ignored because no connection has the same name. Rename or remove it`),
    ...singular.map((key) => `${key} is ignored because ${key}s is set. Remove ${key}`),
  ];
}

/**
 * Warns if a safety setting is an empty section or list, which is how YAML reads `key_prefix: {}`. Such a value counts
 * as absent. Unlike a section with content, it is not rejected, because that would stop a program that works.
 */
export function emptySectionWarnings(settings: ConfigSource, connections: readonly Section[]): readonly string[] {
  // A Section has already converted these values to blank strings, so read the original ones.
  const values = flattenSettings(settings);
  const keys = [
    ...Object.keys(SAFETY_DEFAULTS).map((key) => `options.${key}`),
    ...connections.flatMap((section) => ['port', 'db'].map((key) => section.fullKey(key))),
  ];
  return keys
    .filter((key) => Array.isArray(values[key]) || StringConverter.toNullableString(values[key]) === '[object Object]')
    .map(
      (key) =>
        `${printable(key)} is an empty section or list, so its default applies, and this process may not exclude ` +
        'processes that set it. ' +
        `Remove the setting, or set a single value. A new key_prefix, db or port moves the locks. ${STOP_FIRST}`,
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
      `processes that use the plain prefix. If that is not intended, remove them. ${STOP_FIRST}`,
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
