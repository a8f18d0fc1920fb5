/** The errors for settings that affect mutual exclusion, and so must not be ignored with only a warning. */
import { configError } from '../../contract/configErrors';
import { ErrorCode } from '../../contract/ErrorCode';
import { SAFETY_DEFAULTS } from '../LockOptions';
import { normalizeKey, type Section } from '../Section';
import { FOREIGN_NAMES } from './spelling';

/**
 * Returns the advice for an error about a setting, given the way to apply it. Running processes may be ignoring the
 * setting. Applying a database, a port or a prefix in a rolling update would then give a key two holders.
 */
export function safeAdvice(name: string, remedy: string): string {
  if (!['connections', 'db', 'port', 'key_prefix'].includes(name)) return `To apply it, ${remedy}`;
  return (
    'If running processes have this setting too, ' +
    'remove it, because applying it would move the locks away from theirs. ' +
    `To apply it, stop all processes first, and ${remedy}`
  );
}

export const missingSpaceRemedy = (name: string): string =>
  `separate them with a colon and a space, as in "${name}: value"`;

/**
 * Rejects a setting that affects mutual exclusion if it was not parsed as a single value. YAML reads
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
    const isSection = separator === '.';
    const word = FOREIGN_NAMES.get(normalizeKey(name)) ?? name.toLowerCase();
    const connectionKeys = hasAddress ? ['db', 'port'] : isSection ? [] : ['db'];
    const option = Object.keys(SAFETY_DEFAULTS).find((candidate) => normalizeKey(candidate) === normalizeKey(word));
    if (option === undefined && !connectionKeys.includes(section.path === '' && isSection ? name : word)) continue;
    const [problem, remedy] = isSection
      ? ['must be a single value, but is a section or a list', 'put quotes around a YAML value that begins with { or [']
      : ['is joined to its value', missingSpaceRemedy(name)];
    throw configError(section.fullKey(name), `${problem}. ${safeAdvice(option ?? word, remedy)}`).withCode(
      option === undefined ? ErrorCode.BAD_CONNECTION : ErrorCode.BAD_OPTION,
    );
  }
}
