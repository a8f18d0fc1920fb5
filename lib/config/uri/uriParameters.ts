/**
 * Parses the query string of a Redis URI. There is no standard for it, so the names are those of other clients, which
 * lets services in several languages share one URI. Errors quote neither names nor values, because an unencoded `?` in
 * a password makes the rest of the password look like a query string.
 */
import { configError } from '../../contract/configErrors';

/** The settings that a query string gives, under the keys that a connection section uses for them. */
export interface UriParameters {
  /** Keys of the `tls` section. */
  readonly tls: ReadonlyMap<string, string>;
  /** `sentinel_username` and `sentinel_password`. */
  readonly sentinel: ReadonlyMap<string, string>;
}

interface Parameter {
  /** The group and the key of the setting that the parameter stands for; null if the parameter has no effect. */
  readonly setting: readonly [group: keyof UriParameters, key: string] | null;
  /** Maps each allowed value to the value of the setting. Without it, any value is allowed and is used as it is. */
  readonly values?: ReadonlyMap<string, string>;
}

const choices = (values: Readonly<Record<string, string>>): ReadonlyMap<string, string> =>
  new Map(Object.entries(values));

const PARAMETERS = new Map<string, Parameter>([
  // From redis-py. Celery spells the values CERT_NONE and CERT_REQUIRED.
  [
    'ssl_cert_reqs',
    {
      setting: ['tls', 'reject_unauthorized'],
      values: choices({ none: 'false', required: 'true', cert_none: 'false', cert_required: 'true' }),
    },
  ],
  ['ssl_ca_certs', { setting: ['tls', 'ca'] }],
  ['ssl_certfile', { setting: ['tls', 'cert'] }],
  ['ssl_keyfile', { setting: ['tls', 'key'] }],
  // From go-redis.
  ['skip_verify', { setting: ['tls', 'reject_unauthorized'], values: choices({ true: 'false', false: 'true' }) }],
  // From the Python packages that introduced `redis+sentinel://`.
  ['sentinel_username', { setting: ['sentinel', 'sentinel_username'] }],
  ['sentinel_password', { setting: ['sentinel', 'sentinel_password'] }],
  // From ioredis. It is ignored, because Node.js tries both IP versions itself.
  ['family', { setting: null, values: choices({ 0: '', 4: '', 6: '' }) }],
]);

export const URI_PARAMETER_NAMES: readonly string[] = [...PARAMETERS.keys()];

const REQUIRED_SCHEMES: Readonly<Record<keyof UriParameters, string>> = {
  tls: 'a TLS scheme, such as rediss://',
  sentinel: 'a Sentinel scheme, such as redis+sentinel://',
};

/**
 * @param key the setting that holds the URI, for messages
 * @param pairs the decoded names and values
 * @param isAllowed which groups of parameters the URI's scheme allows
 * @throws ConfigException BAD_CONNECTION. An unknown parameter is never ignored, because it may select a database or
 * ask for TLS.
 */
export function readUriParameters(
  key: string,
  pairs: readonly (readonly [name: string, value: string])[],
  isAllowed: Readonly<Record<keyof UriParameters, boolean>>,
): UriParameters {
  const result = { tls: new Map<string, string>(), sentinel: new Map<string, string>() };
  const invalid = (problem: string): Error => configError(key, `has a query string ${problem}`);
  for (const [name, text] of pairs) {
    const parameter = PARAMETERS.get(name);
    if (parameter === undefined) {
      const supported = URI_PARAMETER_NAMES.join(', ');
      throw invalid(
        `with an unknown parameter. Use only ${supported}, and select a database with redis://host:port/db`,
      );
    }
    const { setting, values } = parameter;
    const value = values === undefined ? text : values.get(text.toLowerCase());
    if (value === undefined) throw invalid(`in which ${name} must be one of ${[...(values?.keys() ?? [])].join(', ')}`);
    if (setting === null) continue;
    const [group, settingKey] = setting;
    if (!isAllowed[group]) throw invalid(`with ${name}, which needs ${REQUIRED_SCHEMES[group]}`);
    if ((result[group].get(settingKey) ?? value) !== value)
      throw invalid(`in which ${name} contradicts an earlier parameter. Remove one of them`);
    result[group].set(settingKey, value);
  }
  return result;
}
