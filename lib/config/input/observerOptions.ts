/** Handles `logger` and `counters`, which are the only options whose values are objects. */
import type { ConfigSource } from '../../contract/ConfigParams';
import type { PlainLogger } from '../../observe/logging';
import type { PlainCounters } from '../../observe/metrics';
import type { ObserverOptions } from '../../observe/Observer';

/** A value counts as the option if it has one of these methods. */
const METHODS = {
  logger: ['warn', 'warning'],
  counters: ['increment', 'incrementOne', 'last', 'stats'],
} satisfies { logger: (keyof PlainLogger)[]; counters: (keyof PlainCounters)[] };

type Settings = Readonly<Record<string, unknown>>;

/**
 * Separates these options from a configuration, whose other values are all converted to strings. A value without the
 * right methods stays in the configuration, where it causes a warning.
 */
export function extractObserverOptions(source: ConfigSource): { settings: ConfigSource; observers: ObserverOptions } {
  const logger = extract<PlainLogger>(source, 'logger');
  const counters = extract<PlainCounters>(logger.settings, 'counters');
  return { settings: counters.settings, observers: { logger: logger.value, counters: counters.value } };
}

/** The option may be at the top level, under a dotted key, or in the `options` section. */
function extract<T>(source: ConfigSource, name: keyof typeof METHODS): { settings: ConfigSource; value: T | null } {
  let value: T | null = null;
  const without = (section: ConfigSource, key: string): ConfigSource => {
    const { [key]: candidate, ...rest } = section as Settings;
    if (!METHODS[name].some((method) => typeof (candidate as Settings | null)?.[method] === 'function')) return section;
    value = candidate as T;
    return rest;
  };
  let settings = without(without(source, name), `options.${name}`);
  const { options } = settings as Settings;
  if (typeof options === 'object' && options !== null && name in options) {
    settings = { ...settings, options: without(options as ConfigSource, name) };
  }
  return { settings, value };
}
