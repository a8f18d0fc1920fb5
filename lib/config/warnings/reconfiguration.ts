/**
 * What a further call of `configure` fails to do. Other Pip.Services components add its settings to the earlier ones,
 * but this one replaces them. Merging them would move the locks of a service that has always run without its prefix.
 */
import { isDeepStrictEqual } from 'node:util';
import type { LockConfig } from '../LockConfig';
import { type LockOptions, OPTION_ALIASES, readOptions, SAFETY_DEFAULTS } from '../LockOptions';
import type { Section } from '../Section';

/** Follows the configurations of one lock, to tell which options the latest one has dropped. */
export class EarlierOptions {
  /** For each option, the parsed values in which its last mention differs from the defaults. */
  readonly #effects = new Map<string, readonly [field: string, value: unknown][]>();

  /** @returns a warning if the configuration leaves out options that an earlier one has set */
  replaceWith({ optionsSection, options, connections }: LockConfig): readonly string[] {
    const dropped: string[] = [];
    for (const [name, aliases] of Object.entries(OPTION_ALIASES)) {
      const mention = optionsSection.filter((key) => [name, ...aliases].includes(key));
      if (mention.keys().length > 0) {
        // A reload may remove an option on purpose, which deserves a warning only if it can give a lock two holders.
        // A configuration without connections is the first of two steps, so all of its options were meant to stay.
        this.#effects.set(name, name in SAFETY_DEFAULTS || connections.length === 0 ? effectsOf(mention) : []);
      } else if (this.#effects.get(name)?.some(differsFrom(options))) {
        dropped.push(`options.${name}`);
      }
    }
    return dropped.length === 0 ? [] : [describeDroppedOptions(dropped)];
  }
}

const differsFrom =
  (options: LockOptions) =>
  ([field, value]: [string, unknown]): boolean =>
    options[field as keyof LockOptions] !== value;

function effectsOf(mention: Section): [string, unknown][] {
  const defaults = readOptions(mention.filter(() => false));
  return Object.entries(readOptions(mention)).filter(differsFrom(defaults));
}

function describeDroppedOptions(names: readonly string[]): string {
  const caution = names.includes('options.key_prefix')
    ? '. If running processes have dropped the prefix too, stop them first, because it moves the locks away from theirs'
    : '';
  return (
    `configure() replaces all earlier settings, and its last call has dropped ${names.join(', ')}. ` +
    `If that was not intended, pass all settings in one call${caution}`
  );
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
