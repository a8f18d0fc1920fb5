/** Finds the whole sections that another one overrides, or that belong to no connection. */
import type { Section } from '../Section';
import { type IgnoredSetting, ignoredSetting } from './spelling';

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
