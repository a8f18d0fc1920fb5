/**
 * The timeouts of the specs. With the library's defaults, a server or a test process that stalls on a busy machine makes
 * a healthy master look unresponsive. A timeout may therefore expire only in a spec that is about it, and names it.
 */
import { toSettings } from '../../lib/config/input/configArguments';
import { ConfigParams, type ConfigSource } from '../../lib/contract/ConfigParams';

/** Timeouts that no stall reaches. `useLocks` supplies them, so only instances that are created otherwise name them. */
export const GENEROUS_TIMEOUTS = { node_timeout: 30_000, connect_timeout: 60_000 } as const;

/**
 * For an `open` that fails with a permanent error. It waits `node_timeout` for the masters that cannot be admitted
 * without a quorum, so that the error describes them all. This value keeps that wait short, and still outlasts a stall.
 */
export const FAILING_OPEN = { node_timeout: 1_500 } as const;

/** Adds each of {@link GENEROUS_TIMEOUTS} that the configuration does not name. */
export function withGenerousTimeouts(config: ConfigSource): ConfigSource {
  if (config instanceof ConfigParams) {
    return config.setDefaults(ConfigParams.fromValue({ options: GENEROUS_TIMEOUTS }));
  }
  const settings = toSettings(config) as Readonly<Record<string, unknown>>;
  const missing = Object.entries(GENEROUS_TIMEOUTS).filter(([name]) => !(`options.${name}` in settings));
  return { ...settings, options: { ...Object.fromEntries(missing), ...(settings['options'] as object) } };
}
