/** Takes the application's credential and password functions out of a configuration. */
import { configError } from '../../contract/configErrors';
import type { ConfigSource } from '../../contract/ConfigParams';
import { isPlainObject } from '../../contract/isPlainObject';

/**
 * A credential function. It is called on every `open`, and again before reconnecting, because a token may have expired.
 */
export type CredentialProvider = () => Promise<ConfigSource>;

/**
 * Matches the keys whose value may be a function: a whole credential, or its password. Captures the credential's path.
 */
const PROVIDER_KEY = /^(credential|credentials\.[^.]+)(?:\.(?:password|pass))?$/;

/** An instance of a class does not count, because its password function may be that of another component. */
function isCredentialSection(key: string, value: unknown): value is object {
  if (!/^credentials?(?:\.[^.]+)?$/.test(key) || typeof value !== 'object' || value === null) return false;
  return isPlainObject(value) || Array.isArray(value);
}

/**
 * Takes the credential and password functions out of a configuration. Each is replaced by a `store_key` that holds the
 * credential's path, so it is later resolved like a stored credential. A function under any other key is left in place,
 * and is rejected when the configuration is flattened.
 */
export function extractProviders(source: ConfigSource) {
  const providers = new Map<string, CredentialProvider>();
  const extract = (section: object, path: string): object => {
    const entries = Object.entries(section).map(([key, inner]): [string, unknown] => {
      const fullKey = `${path}${key}`;
      const credential = PROVIDER_KEY.exec(fullKey)?.[1];
      if (typeof inner !== 'function' || credential === undefined) {
        return [key, isCredentialSection(fullKey, inner) ? extract(inner, `${fullKey}.`) : inner];
      }
      providers.set(credential, () => callProvider(fullKey, inner as () => unknown));
      return [`${credential}.store_key`.slice(path.length), credential];
    });
    // Unlike an assignment, Object.fromEntries preserves a section named `__proto__`.
    return Object.fromEntries(entries);
  };
  const copy = extract(source, '') as ConfigSource;
  // A configuration without a function stays as it is, because a copy would not be recognized as, say, a promise.
  return { settings: providers.size > 0 ? copy : source, providers };
}

/** Calls a credential function. A string result is a password, even if the function stands for a whole credential. */
async function callProvider(path: string, provide: () => unknown): Promise<ConfigSource> {
  const result = await provide();
  if (typeof result === 'string' && result !== '') return { password: result };
  if (typeof result === 'object' && result !== null) return result as ConfigSource;
  throw configError(path, 'is a function that returned no credential. Return a password or { username, password }');
}
