/** Describes known settings that are overridden, and passwords with stray characters, for the log. */
import { labelOf, type MasterEndpoint } from '../MasterEndpoint';
import type { Section } from '../Section';
import { type IgnoredSetting, ignoredSetting } from '../unread/spelling';

/** Returns a warning for each whole connection or credential that has no effect. */
export function ignoredSectionWarnings(
  root: Section,
  connections: readonly Section[],
  credentials: readonly Section[],
): readonly IgnoredSetting[] {
  const names = new Set(connections.map((section) => section.name));
  const unmatched = credentials.length < 2 ? [] : credentials.filter((section) => !names.has(section.name));
  const singular = ['connection', 'credential'].filter(
    (key) => root.hasValueAtOrBelow(key) && root.hasValueAtOrBelow(`${key}s`),
  );
  return [
    ...unmatched.map(({ path }) =>
      ignoredSetting(path, 'is ignored because no connection has the same name. Rename or remove it'),
    ),
    ...singular.map((key) => ignoredSetting(key, `is ignored because ${key}s is set. Remove ${key}`)),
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
