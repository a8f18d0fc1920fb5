/**
 * What `settings.options` means for a `Redlock`. The library's parser reads the values. Where an option is not set, the
 * class has defaults of its own, which come closer to the behavior of the `redlock` package.
 */
import { isUint8Array } from 'node:util/types';
import { findCriticalSetting } from '../config/criticalSettings';
import { DROP_IN, isOptionSet, KNOWN_OPTIONS, type LockOptions, readOptions } from '../config/LockOptions';
import type { RedisLockOptions } from '../config/RedisLockConfig';
import { Section } from '../config/Section';
import { isSchemeKey, isTlsFlag } from '../config/tls';
import { configError } from '../contract/configErrors';
import { plainObjectKeys } from '../contract/Context';
import type { RedlockSettings } from './redlockTypes';

const DEFAULT_SETTINGS: RedlockSettings = {
  driftFactor: 0.01,
  retryCount: 10,
  retryDelay: 200,
  retryJitter: 100,
  automaticExtensionThreshold: 500,
};

/** How long a call waits for a single client's stalled server. See `stalls.ts`. */
const DEFAULT_STALL_TIMEOUT_MS = 15_000;

/**
 * The default `node_timeout` for a single server. No other master can vote in its place, so a short timeout would gain
 * nothing, and would drop the connection at every stall. Sentinel and cluster clients keep the usual default, because it
 * also limits how long a failover goes unnoticed.
 */
const SINGLE_SERVER_TIMEOUT_MS = 5_000;

/** Whether a setting, or a section such as `redisOptions`, may decide where locks are stored, the credentials, or TLS. */
function isConnectionSetting([name, value]: readonly [string, unknown]): boolean {
  // `name` is left out. It may differ for each instance, and the instances would then not share their connections.
  if (name in DEFAULT_SETTINGS || name === 'options' || name === 'name') return false;
  if (isSchemeKey(name)) return typeof value === 'string';
  return (
    /tls|ssl/i.test(name) || isTlsFlag(name) || [name, `${name}.db`].some((key) => findCriticalSetting(key) !== null)
  );
}

/** Clients nest their settings less deeply than this. The limit ends a cycle. */
const MAX_DEPTH = 5;

/**
 * Flattens a setting. A client's options may contain functions and objects, such as `retryStrategy`, which a
 * configuration may not. They become text, except where they stand for credentials or an address.
 */
function flatten([key, value]: readonly [string, unknown], depth = 0): (readonly [string, unknown])[] {
  const isSection = Array.isArray(value) || plainObjectKeys(value).length > 0;
  if (isSection && depth < MAX_DEPTH)
    return Object.entries(value as object).flatMap(([name, inner]) => flatten([`${key}.${name}`, inner], depth + 1));
  if (Object(value) !== value || isUint8Array(value) || findCriticalSetting(key) !== null) return [[key, value]];
  return [[key, typeof value === 'function' ? String(value) : {}]];
}

export class DropInOptions {
  /** `redlock` ignores unknown settings. One such as `db` or `password` goes to `RedisLock`, which applies or rejects it. */
  readonly connectionSettings: Readonly<Record<string, unknown>>;
  /** The options as the program passed them. */
  readonly given: RedisLockOptions;
  readonly #section: Section;
  readonly #parsed: LockOptions;

  /** @throws ConfigException BAD_OPTION or BAD_CONNECTION */
  constructor(settings: { readonly options?: RedisLockOptions | undefined }) {
    const options = settings.options ?? {};
    if (typeof options !== 'object') throw configError('options', 'must be an object, such as { node_timeout: 1000 }');
    const critical = Object.entries(settings).filter(isConnectionSetting);
    // The clients take the place of these two in the configuration, so `RedisLock` could not reject them.
    const [clash] = critical.find(([name, value]) => /^connections?(?:\.|$)/.test(name) && Boolean(value)) ?? [];
    if (clash !== undefined)
      throw configError(clash, 'is not a setting of Redlock, which uses the clients in its first argument. Remove it');
    this.connectionSettings = Object.fromEntries(critical.flatMap((setting) => flatten(setting)));
    this.given = { ...options };
    // `RedisLock` deals with the rest: objects such as the logger, and misspelled names.
    const known = Object.entries(options).filter(([name]) => KNOWN_OPTIONS.includes(name));
    this.#section = Section.from(Object.fromEntries(known), 'options');
    this.#parsed = readOptions(this.#section);
  }

  /** Fills in the settings that the program has left out. Four options mean the same as settings, and serve as defaults. */
  completeSettings(settings: Partial<RedlockSettings>): RedlockSettings {
    const { driftFactor, retries, retryTimeoutMs, retryJitterMs } = this.#parsed;
    const own = Object.entries(settings).filter(
      ([name, value]) => name in DEFAULT_SETTINGS && typeof value === 'number',
    );
    return {
      ...DEFAULT_SETTINGS,
      ...(isOptionSet(this.#section, 'drift_factor') && { driftFactor }),
      ...(isOptionSet(this.#section, 'retries') && { retryCount: retries }),
      ...(isOptionSet(this.#section, 'retry_timeout') && { retryDelay: retryTimeoutMs }),
      ...(isOptionSet(this.#section, 'retry_jitter') && { retryJitter: retryJitterMs }),
      ...Object.fromEntries(own),
    };
  }

  /** How long a call waits for a stalled server. A user who sets a timeout expects calls to fail after it. */
  stallTimeoutMs(clientCount: number): number {
    if (clientCount > 1) return 0;
    const { nodeTimeoutMs, outageTimeoutMs } = this.#parsed;
    const timeoutMs = isOptionSet(this.#section, 'node_timeout') ? nodeTimeoutMs : DEFAULT_STALL_TIMEOUT_MS;
    return Math.min(timeoutMs, outageTimeoutMs);
  }

  /** The options of the `RedisLock` behind the class. */
  forRedisLock(isSingleServer: boolean): RedisLockOptions & { readonly [DROP_IN]: true } {
    return {
      ...this.given,
      ...(isSingleServer && !isOptionSet(this.#section, 'node_timeout') && { node_timeout: SINGLE_SERVER_TIMEOUT_MS }),
      // `redlock` leaves locks in place when its clients close. Programs rely on that, for example to run a job once an hour.
      ...(!isOptionSet(this.#section, 'release_on_close') && { release_on_close: false }),
      [DROP_IN]: true,
    };
  }
}
