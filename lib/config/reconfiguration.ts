/** A further call of `configure` replaces all settings, whereas other Pip.Services components add to them. */
import { isDeepStrictEqual } from 'node:util';
import { configError } from '../contract/configErrors';
import { STOP_FIRST } from '../contract/remedies';
import type { LockConfig } from './LockConfig';
import { isOptionSet, SAFETY_DEFAULTS } from './LockOptions';
import type { Section } from './Section';

/** The options that affect mutual exclusion, and their fields in the parsed options. */
const SAFETY_FIELDS = [
  ['key_prefix', 'keyPrefix'],
  ['quorum', 'quorum'],
  ['restart_guard', 'restartGuardMs'],
  ['drift_factor', 'driftFactor'],
] as const;

/** @throws ConfigException BAD_OPTION if the later configuration leaves out an option that affects mutual exclusion */
export function rejectDroppedSafetyOptions(earlier: LockConfig, later: LockConfig): void {
  for (const [name, field] of SAFETY_FIELDS) {
    const isRepeated = isOptionSet(later.optionsSection, name) || later.optionsSection.raw(name) !== null;
    if (isRepeated || !isOptionSet(earlier.optionsSection, name)) continue;
    // The earlier value may be the default, or a prefix that a client supplies from now on.
    if (earlier.options[field] === later.options[field]) continue;
    const caution = name === 'key_prefix' ? `. Either can move the locks. ${STOP_FIRST}` : '';
    throw configError(
      `options.${name}`,
      'was set earlier, but is missing here, and configure() replaces all settings. Repeat it, or set it to ' +
        `${JSON.stringify(SAFETY_DEFAULTS[name])} to drop it${caution}`,
    );
  }
}

/** Loggers and credential functions are not compared, because a reload usually creates equivalent ones. */
export function haveSameSettings(first: LockConfig, second: LockConfig): boolean {
  const valuesOf = (section: Section | null): unknown =>
    section && new Map(section.keys().map((key) => [key, section.raw(key)]));
  const settingsOf = ({ options, connections, credentials }: LockConfig): unknown => [
    options,
    connections.flatMap(({ section, tls }) => [section, tls]).map(valuesOf),
    credentials.map(valuesOf),
  ];
  return (
    isDeepStrictEqual(settingsOf(first), settingsOf(second)) &&
    first.connections.every(({ client }, index) => client?.unwrap() === second.connections[index]?.client?.unwrap())
  );
}
