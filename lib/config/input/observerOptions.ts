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
type Extracted<T> = { readonly settings: ConfigSource; readonly value: T };

/**
 * Separates these options from a configuration, whose other values are all converted to strings. A value without the
 * right methods stays in the configuration, where it causes a warning.
 *
 * @param earlier stay in effect unless the configuration replaces them, or sets them to null. `ConfigParams` cannot
 *   hold objects, so Pip.Services code passes them to the constructor, and its settings to `configure`
 */
export function extractObserverOptions(source: ConfigSource, earlier?: ObserverOptions): Extracted<ObserverOptions> {
  const logger = extract(source, 'logger', earlier?.logger ?? null);
  const counters = extract(logger.settings, 'counters', earlier?.counters ?? null);
  return { settings: counters.settings, value: { logger: logger.value, counters: counters.value } };
}

/** The option may be at the top level, under a dotted key, or in the `options` section. */
function extract<T>(source: ConfigSource, name: keyof typeof METHODS, earlier: T | null): Extracted<T | null> {
  let value: T | null | undefined;
  const without = (section: ConfigSource, key: string): ConfigSource => {
    const { [key]: candidate, ...rest } = section as Settings;
    if (candidate === null) value ??= null;
    if (!METHODS[name].some((method) => typeof (candidate as Settings | null)?.[method] === 'function')) return section;
    value = candidate as T;
    return rest;
  };
  let settings = without(without(source, name), `options.${name}`);
  const { options } = settings as Settings;
  if (typeof options === 'object' && options !== null && name in options) {
    settings = { ...settings, options: without(options as ConfigSource, name) };
  }
  return { settings, value: value === undefined ? earlier : value };
}
