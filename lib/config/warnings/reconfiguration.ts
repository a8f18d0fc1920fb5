/** A further call of `configure` replaces all settings, whereas other Pip.Services components add to the earlier ones. */
import { isDeepStrictEqual } from 'node:util';
import { configError } from '../../contract/configErrors';
import type { LockConfig } from '../LockConfig';
import { isOptionSet, SAFETY_DEFAULTS } from '../LockOptions';
import { safeAdvice } from '../malformedSettings';
import type { Section } from '../Section';

/** @throws ConfigException BAD_OPTION if the later configuration leaves out an option that affects mutual exclusion */
export function rejectDroppedOptions(
  { optionsSection: earlier }: LockConfig,
  { optionsSection: later }: LockConfig,
): void {
  for (const name of Object.keys(SAFETY_DEFAULTS) as (keyof typeof SAFETY_DEFAULTS)[]) {
    if (!isOptionSet(earlier, name) || earlier.text(name) === String(SAFETY_DEFAULTS[name])) continue;
    if (isOptionSet(later, name) || later.raw(name) !== null) continue;
    throw configError(
      `options.${name}`,
      `was set earlier, but is missing now, and configure() replaces all settings. ${safeAdvice(name, 'repeat it')}`,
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
